//! Runs other programs to completion. An error shows the command as it could be typed, and the last lines of its
//! output.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

/// How many of the last lines of a failed program are shown: enough for a Go compiler's errors, less than a screen.
const LINES_SHOWN: usize = 25;

/// Runs `command` and returns its standard output.
pub fn output(command: &mut Command) -> Result<String> {
    let finished = command.stdin(Stdio::null()).output().with_context(|| format!("start {}", shown(command)))?;
    if !finished.status.success() {
        let mut printed = String::from_utf8_lossy(&finished.stdout).into_owned();
        printed.push_str(&String::from_utf8_lossy(&finished.stderr));
        bail!("{} failed ({}):\n{}", shown(command), finished.status, last_lines(&printed));
    }
    Ok(String::from_utf8_lossy(&finished.stdout).into_owned())
}

/// Runs `command`, and shows its output only if it fails.
pub fn run(command: &mut Command) -> Result<()> {
    output(command).map(drop)
}

/// Runs a long `command` and returns its standard output. Passes each line of its error output to `on_line` as it arrives.
pub fn output_with_progress(command: &mut Command, mut on_line: impl FnMut(&str)) -> Result<String> {
    let started = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let mut child = started.with_context(|| format!("start {}", shown(command)))?;
    let errors = BufReader::new(child.stderr.take().expect("the error output is piped"));
    let mut said = String::new();
    let finished = std::thread::scope(|scope| {
        let waiting = scope.spawn(|| child.wait_with_output());
        for line in errors.split(b'\n').map_while(Result::ok) {
            let line = String::from_utf8_lossy(&line);
            on_line(&line);
            said.extend([&*line, "\n"]);
        }
        waiting.join().expect("waiting does not panic")
    });
    let finished = finished.with_context(|| format!("wait for {}", shown(command)))?;
    if !finished.status.success() {
        bail!("{} failed ({}):\n{}", shown(command), finished.status, last_lines(&said));
    }
    Ok(String::from_utf8_lossy(&finished.stdout).into_owned())
}

/// Runs `command` with `input` as its standard input, and returns its output.
pub fn feed(command: &mut Command, input: &str) -> Result<String> {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .with_context(|| format!("start {}", shown(command)))?;
    let mut pipe = child.stdin.take().expect("standard input is piped");
    // A program that fails early closes its input. Its own message is then more useful than the broken pipe.
    let written = pipe.write_all(input.as_bytes());
    drop(pipe);
    let finished = child.wait_with_output().with_context(|| format!("wait for {}", shown(command)))?;
    if !finished.status.success() {
        bail!(
            "{} failed ({}):\n{}",
            shown(command),
            finished.status,
            last_lines(&String::from_utf8_lossy(&finished.stderr))
        );
    }
    written.with_context(|| format!("write the input of {}", shown(command)))?;
    Ok(String::from_utf8_lossy(&finished.stdout).into_owned())
}

/// Runs a long `command`, saves its output in `log`, and passes each line to `on_line` as it arrives.
pub fn run_logged(command: &mut Command, log: &Path, mut on_line: impl FnMut(&str)) -> Result<()> {
    let mut log_file = std::fs::File::create(log).with_context(|| format!("create {}", log.display()))?;
    let (reading, writing) = std::io::pipe().context("make a pipe")?;
    let mut child = command
        .stdin(Stdio::null())
        .stdout(writing.try_clone().context("share a pipe")?)
        .stderr(writing)
        .spawn()
        .with_context(|| format!("start {}", shown(command)))?;
    // The command still holds the pipe's write ends, which would keep the reader waiting forever.
    command.stdout(Stdio::null()).stderr(Stdio::null());
    for line in BufReader::new(reading).split(b'\n') {
        let line = line.with_context(|| format!("read what {} writes", shown(command)))?;
        let line = String::from_utf8_lossy(&line);
        writeln!(log_file, "{line}").with_context(|| format!("write {}", log.display()))?;
        on_line(&line);
    }
    let status = child.wait().with_context(|| format!("wait for {}", shown(command)))?;
    if !status.success() {
        let output = std::fs::read_to_string(log).unwrap_or_default();
        bail!("{} failed ({status}), all of it is in {}:\n{}", shown(command), log.display(), last_lines(&output));
    }
    Ok(())
}

/// Looks `program` up on the path.
pub fn find(program: &str) -> Option<std::path::PathBuf> {
    let path = std::env::var_os("PATH")?;
    // An ordinary user's path lacks the directories of Debian's administration programs.
    std::env::split_paths(&path)
        .chain(["/usr/sbin", "/sbin"].map(std::path::PathBuf::from))
        .map(|directory| directory.join(program))
        .find(|candidate| candidate.is_file())
}

/// Returns the last lines of `output`, at most a screenful.
pub fn last_lines(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    lines[lines.len().saturating_sub(LINES_SHOWN)..].join("\n")
}

/// Formats `command` as it could be typed.
fn shown(command: &Command) -> String {
    let mut text = command.get_program().to_string_lossy().into_owned();
    for argument in command.get_args() {
        text.push(' ');
        text.push_str(&argument.to_string_lossy());
    }
    if text.chars().count() > 300 { text.chars().take(300).chain(" …".chars()).collect() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_names_the_command_and_its_last_words() {
        let error =
            output(Command::new("sh").args(["-c", "echo first; echo last >&2; exit 3"])).unwrap_err().to_string();
        assert!(error.starts_with("sh -c echo first"), "{error}");
        assert!(error.ends_with("first\nlast"), "{error}");
    }

    #[test]
    fn a_logged_run_hears_every_line_and_keeps_it() {
        let log = std::env::temp_dir().join(format!("ottla-xtask-{}.log", std::process::id()));
        let mut heard = Vec::new();
        run_logged(Command::new("sh").args(["-c", "echo one; echo two >&2"]), &log, |line| heard.push(line.to_owned()))
            .unwrap();
        assert_eq!(heard, ["one", "two"]);
        assert_eq!(std::fs::read_to_string(&log).unwrap(), "one\ntwo\n");
        std::fs::remove_file(log).unwrap();
    }

    #[test]
    fn progress_is_kept_apart_from_the_output() {
        let mut heard = Vec::new();
        let mut run =
            |script| output_with_progress(Command::new("sh").args(["-c", script]), |line| heard.push(line.to_owned()));
        assert_eq!(run("echo one; echo two >&2").unwrap(), "one\n");
        assert!(run("echo three >&2; exit 3").unwrap_err().to_string().ends_with(":\nthree"));
        assert_eq!(heard, ["two", "three"]);
    }

    #[test]
    fn input_reaches_the_program() {
        assert_eq!(feed(Command::new("tr").args(["a", "b"]), "banana").unwrap(), "bbnbnb");
    }
}
