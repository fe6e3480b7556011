//! Finds plugin classes that no ServiceLoader manifest lists (KIP-898).
//!
//! By default a worker inspects every class on its class path and plugin path, which takes most of its start. With
//! `plugin.discovery=service_load` it reads only the manifests, but then silently misses the classes that they omit. Many
//! plugins list their connectors and forget their transforms, so this module reads the header of every class.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

const MANIFESTS: &str = "META-INF/services/org.apache.kafka.";
const MANIFEST_BYTES_MAX: u64 = 1 << 20;
/// The deepest directory and the longest chain of supertypes. Only loops are deeper.
const DEPTH_MAX: usize = 32;

/// The classes of one class loader.
#[derive(Default)]
struct Classes {
    by_name: BTreeMap<String, Class>,
    listed: BTreeSet<String>,
}

/// The header of a class file. Names have slashes between their parts.
struct Class {
    name: String,
    is_instantiable: bool,
    supertypes: Vec<String>,
}

/// Returns a plugin class that no manifest lists, among the jars and directories of one class loader.
///
/// # Errors
/// When a file cannot be read. The caller should then assume that there is such a class.
pub fn find_unlisted_class(locations: &[PathBuf]) -> Result<Option<String>> {
    let mut classes = Classes::default();
    for location in locations {
        classes.add(location, 0).with_context(|| format!("read {}", location.display()))?;
    }
    let mut ordinary = BTreeSet::new();
    let unlisted = classes.by_name.values().find(|class| {
        // Plugins often bundle Kafka's own jars, which the worker's copies hide.
        let is_candidate = class.is_instantiable && !class.name.starts_with("org/apache/kafka/");
        is_candidate && !classes.listed.contains(&class.name) && classes.is_plugin(&class.name, 0, &mut ordinary)
    });
    Ok(unlisted.map(|class| class.name.replace('/', ".")))
}

impl Classes {
    fn add(&mut self, path: &Path, depth: usize) -> Result<()> {
        ensure!(depth < DEPTH_MAX, "its directories are nested too deeply");
        if path.is_dir() {
            return fs::read_dir(path)?.try_for_each(|entry| self.add(&entry?.path(), depth + 1));
        }
        match path.extension().map(|extension| extension.to_string_lossy().to_lowercase()).as_deref() {
            Some("jar" | "zip") => self.add_archive(path),
            Some("class") => {
                let class = read_class(&mut BufReader::new(File::open(path)?))?;
                self.by_name.insert(class.name.clone(), class);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn add_archive(&mut self, path: &Path) -> Result<()> {
        let mut archive = zip::ZipArchive::new(BufReader::new(File::open(path)?))?;
        for index in 0..archive.len() {
            let entry = archive.by_index(index)?;
            let name = String::from_utf8_lossy(entry.name_raw()).into_owned();
            if name.starts_with(MANIFESTS) {
                let text = io::read_to_string(entry.take(MANIFEST_BYTES_MAX))?;
                let names = text.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
                self.listed.extend(names.map(|name| name.replace('.', "/")));
            } else if let Some(expected) = name.strip_suffix(".class").filter(|_| !name.starts_with("META-INF/")) {
                let class = read_class(&mut BufReader::with_capacity(2048, entry)).with_context(|| name.clone())?;
                // A class loader does not find a class under another path.
                if class.name == expected {
                    self.by_name.insert(class.name.clone(), class);
                }
            }
        }
        Ok(())
    }

    /// Returns whether a type is or extends one of Connect's plugin types. `ordinary` remembers the types that do not.
    fn is_plugin<'a>(&'a self, name: &'a str, depth: usize, ordinary: &mut BTreeSet<&'a str>) -> bool {
        if is_plugin_type(name) || DEPTH_MAX < depth {
            return true;
        }
        let Some(class) = self.by_name.get(name).filter(|_| ordinary.insert(name)) else { return false };
        class.supertypes.iter().any(|supertype| self.is_plugin(supertype, depth + 1, ordinary))
    }
}

/// Returns whether `name` is a plugin interface of Connect, or one of Kafka's own implementations.
fn is_plugin_type(name: &str) -> bool {
    const ENDINGS: [&str; 4] = ["Connector", "Converter", "OverridePolicy", "RestExtension"];
    match name.strip_prefix("org/apache/kafka/connect/") {
        Some(rest) if rest.starts_with("transforms/") => !rest.starts_with("transforms/util/"),
        Some(rest) => ENDINGS.iter().any(|ending| rest.ends_with(ending)),
        None => name.starts_with("org/apache/kafka/common/config/provider/"),
    }
}

/// Reads a class file up to its list of interfaces (The Java Virtual Machine Specification, 4.1).
fn read_class(file: &mut impl Read) -> Result<Class> {
    const PUBLIC: usize = 0x0001;
    const INTERFACE_OR_ABSTRACT: usize = 0x0600;
    let mut start = [0; 8];
    file.read_exact(&mut start)?;
    ensure!(start.starts_with(&[0xca, 0xfe, 0xba, 0xbe]), "not a class file");
    // The contents of all constants, and where each one starts. Constants are numbered from 1.
    let (mut pool, mut starts) = (Vec::new(), vec![0]);
    let count = read_u16(file)?;
    while starts.len() < count {
        let mut tag = [0];
        file.read_exact(&mut tag)?;
        let length = match tag[0] {
            1 => read_u16(file)?,
            7 | 8 | 16 | 19 | 20 => 2,
            15 => 3,
            3 | 4 | 9..=12 | 17 | 18 => 4,
            5 | 6 => 8,
            other => anyhow::bail!("unknown kind of constant {other}"),
        };
        let begin = pool.len();
        ensure!(begin < 16 << 20, "the constants are larger than any compiler writes them");
        pool.resize(begin + length, 0);
        file.read_exact(&mut pool[begin..])?;
        starts.push(begin);
        // Longs and doubles take two numbers.
        if matches!(tag[0], 5 | 6) {
            starts.push(pool.len());
        }
    }
    starts.push(pool.len());
    let constant = |index: usize| pool.get(*starts.get(index)?..*starts.get(index + 1)?);
    let class_name = |index: usize| {
        let text = constant(u16::from_be_bytes(constant(index)?.try_into().ok()?).into())?;
        Some(String::from_utf8_lossy(text).into_owned())
    };
    let flags = read_u16(file)?;
    let name = class_name(read_u16(file)?).context("the class has no name")?;
    let mut supertypes = Vec::from_iter(class_name(read_u16(file)?));
    for _ in 0..read_u16(file)? {
        supertypes.extend(class_name(read_u16(file)?));
    }
    Ok(Class { name, is_instantiable: flags & PUBLIC != 0 && flags & INTERFACE_OR_ABSTRACT == 0, supertypes })
}

fn read_u16(file: &mut impl Read) -> io::Result<usize> {
    let mut bytes = [0; 2];
    file.read_exact(&mut bytes)?;
    Ok(u16::from_be_bytes(bytes).into())
}
