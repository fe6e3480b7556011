//! Installs the client libraries into the cache with their own package managers. They are reinstalled when the files
//! that pin their versions change.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use anyhow::{Context, Result, ensure};
use ottla_harness::cache;

/// Makes Go compile faster: no debug information and no inlining. The clients and the programs of Kubernetes share these flags, so
/// that the standard library is compiled once.
pub const GO_COMPILER_FLAGS: &str = "-gcflags=all=-dwarf=false -l";

/// The path and version of this machine's Python. An environment works only with the interpreter that made it.
static PYTHON: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let output = Command::new("python3").args(["-c", "import sys; print(sys.base_prefix, sys.version)"]).output();
    output.map(|output| output.stdout).unwrap_or_default()
});

/// The folder of the programs in the source tree.
pub fn sources() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The Python interpreter of an environment that holds the libraries of `python/requirements.txt`.
///
/// # Errors
/// When Python, its venv module or a package cannot be installed.
pub fn python() -> Result<PathBuf> {
    python_with("python", &sources().join("python/requirements.txt"))
}

/// The Python interpreter of an environment that holds Spark, which is too large to share the other one.
///
/// # Errors
/// When Python, its venv module or the package cannot be installed.
pub fn spark() -> Result<PathBuf> {
    python_with("spark", &sources().join("python/spark-requirements.txt"))
}

/// The program of schemathesis, in an environment of its own.
///
/// # Errors
/// When Python, its venv module or the package cannot be installed.
pub fn schemathesis() -> Result<PathBuf> {
    Ok(python_with("schemathesis", &sources().join("python/schemathesis-requirements.txt"))?
        .with_file_name("schemathesis"))
}

/// The Python interpreter of the environment `name`, which holds the packages of the file `pins`.
///
/// # Errors
/// When Python, its venv module or a package cannot be installed.
pub fn python_with(name: &str, pins: &Path) -> Result<PathBuf> {
    let folder = installed(name, &PYTHON, &[pins.to_owned()], |folder| {
        run(
            Command::new("python3").args(["-m", "venv"]).arg(folder),
            "make a Python environment; apt-get install python3-venv",
        )?;
        run(
            // Python compiles the few modules that are used when it first loads them.
            Command::new(folder.join("bin/pip")).args(["install", "--quiet", "--no-compile", "-r"]).arg(pins),
            &format!("install the packages of {}", pins.display()),
        )
    })?;
    Ok(folder.join("bin/python"))
}

/// A folder whose `node_modules` holds the libraries of `javascript/package.json`.
///
/// # Errors
/// When npm or a package cannot be installed.
pub fn javascript() -> Result<PathBuf> {
    let files = ["package.json", "package-lock.json"];
    let pins = files.map(|file| sources().join("javascript").join(file));
    installed("javascript", &[], &pins, |folder| {
        std::fs::create_dir_all(folder)?;
        for (file, source) in files.iter().zip(&pins) {
            std::fs::copy(source, folder.join(file))?;
        }
        let mut npm = Command::new("npm");
        npm.args(["ci", "--no-audit", "--no-fund", "--ignore-scripts"]).current_dir(folder);
        run(&mut npm, "install the JavaScript clients; apt-get install npm")
    })
}

/// The folder of the Go clients' binaries: `franz`, `serializer`, `sarama`, and `follow`, which is sarama too.
///
/// # Errors
/// When Go or a module cannot be installed.
pub fn go() -> Result<PathBuf> {
    let module = sources().join("go");
    let files = [
        "go.mod",
        "go.sum",
        "record/record.go",
        "franz/main.go",
        "franz/share.go",
        "franz/stream.go",
        "sarama/main.go",
        "sarama/copy.go",
        "follow/main.go",
        "serializer/main.go",
    ]
    .map(|file| module.join(file));
    installed("go", &[], &files, |folder| {
        std::fs::create_dir_all(folder)?;
        let mut go = Command::new("go");
        go.args(["build", "-trimpath", GO_COMPILER_FLAGS, "-o"]).env("GOGC", "300");
        go.arg(folder).args(["./franz", "./sarama", "./follow", "./serializer"]).current_dir(&module);
        run(&mut go, "build the Go clients; apt-get install golang")
    })
}

/// The load generator of the benchmarks. Unlike the other Go clients, it is fully optimized.
///
/// # Errors
/// When Go or a module cannot be installed.
pub fn load_generator() -> Result<PathBuf> {
    let package = sources().join("go/load");
    let files = ["../go.mod", "../go.sum", "main.go", "prepare.go", "produce.go", "consume.go", "measure.go"];
    let folder = installed("go-load", &[], &files.map(|file| package.join(file)), |folder| {
        std::fs::create_dir_all(folder)?;
        let mut go = Command::new("go");
        go.args(["build", "-buildvcs=false", "-o"]).arg(folder).current_dir(&package);
        run(&mut go, "build the load generator; apt-get install golang")
    })?;
    Ok(folder.join("load"))
}

/// The program that uses rust-rdkafka. Building it compiles librdkafka, which takes minutes.
///
/// # Errors
/// When a crate cannot be downloaded, or make or a C compiler is missing.
pub fn rust() -> Result<PathBuf> {
    rust_program("rust", "rdkafka-client")
}

/// The program that uses `schema_registry_converter`. Building it takes minutes.
///
/// # Errors
/// When a crate cannot be downloaded.
pub fn rust_serializer() -> Result<PathBuf> {
    rust_program("rust-serializer", "serializer")
}

fn rust_program(name: &str, program: &str) -> Result<PathBuf> {
    let package = sources().join(name);
    let files = ["Cargo.toml", "Cargo.lock", "src/main.rs"].map(|file| package.join(file));
    let folder = installed(name, &[], &files, |folder| {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["build", "--locked", "--target-dir"]).arg(folder).current_dir(&package);
        run(&mut cargo, &format!("build {program}; apt-get install build-essential"))
    })?;
    Ok(folder.join("debug").join(program))
}

/// Returns the cache folder `clients/<name>`. `make` rebuilds it unless it was built for the same runtime, from the same files.
fn installed(name: &str, runtime: &[u8], files: &[PathBuf], make: impl Fn(&Path) -> Result<()>) -> Result<PathBuf> {
    let mut inputs = runtime.to_vec();
    for file in files {
        inputs.extend(std::fs::read(file).with_context(|| format!("read {}", file.display()))?);
    }
    cache::made_from(cache::folder("clients")?.join(name), &inputs, make)
}

fn run(command: &mut Command, what: &str) -> Result<()> {
    let output = command.output().with_context(|| format!("{what}: {command:?}"))?;
    let said = || [output.stdout.as_slice(), &output.stderr].map(String::from_utf8_lossy).concat();
    ensure!(output.status.success(), "{what}: {command:?} ended with {}:\n{}", output.status, said());
    Ok(())
}
