//! `ottla dump-log`: verifies and decodes the files of a log directory, without a broker. It only reads, one batch at a time.

mod decode;
mod indexes;
mod segment;

use std::io::{BufWriter, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use indicatif::ProgressBar;
use ottla_commit_log::layout::{self, PartitionFile};
use ottla_commit_log::producer_snapshot;
use ottla_vocabulary::Offset;
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table, Unit, count, progress};
use crate::print::print_error;
use decode::{Detail, Printer};
use segment::Summary;

pub(crate) const EXAMPLES: Examples = &[
    ("Verify everything in a broker's directory", "ottla dump-log data"),
    ("Show the header of each batch", "ottla dump-log data/__cluster_metadata-0 --batches"),
    ("Decode the first records of the metadata log", "ottla dump-log data/__cluster_metadata-0 --records | head"),
];

/// The suffix of a snapshot of the metadata log, which consists of batches too.
const METADATA_SNAPSHOT: &str = ".checkpoint";

/// Options of `ottla dump-log`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Segments, folders of partitions, or whole directories. `--files A,B` works too.
    #[arg(value_name = "PATH", required_unless_present = "files")]
    paths: Vec<PathBuf>,
    #[arg(long, hide = true, value_delimiter = ',')]
    files: Vec<PathBuf>,
    /// Print the header of each batch.
    #[arg(long)]
    batches: bool,
    /// Print each record. Records of internal topics are decoded.
    #[arg(long, visible_alias = "print-data-log")]
    records: bool,
    #[command(flatten)]
    output: Output,
}

/// Verifies the files, and prints their contents or a summary of each segment.
///
/// # Errors
/// When a file cannot be read or is damaged.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let mut files = Vec::new();
    for path in arguments.paths.iter().chain(&arguments.files) {
        let found = files.len();
        collect(path, &mut files).with_context(|| format!("cannot read {}", path.display()))?;
        ensure!(
            found < files.len(),
            "{} has no segments; name a .log file, which is verified with its indexes, or a folder",
            path.display()
        );
    }
    let detail = Detail { batches: arguments.batches, records: arguments.records };
    let is_summary = !(detail.batches || detail.records);
    let mut printer = Printer::new(BufWriter::new(std::io::stdout().lock()), detail, arguments.output);
    let total = files.iter().map(|(_, bytes)| bytes).sum();
    let bar = if is_summary { progress(Some(total), Unit::Bytes) } else { ProgressBar::hidden() };
    let (mut rows, mut problems) = (Vec::new(), 0);
    let mut previous: Option<(&Path, Offset)> = None;
    for (path, bytes) in &files {
        let floor = previous.filter(|(folder, _)| Some(*folder) == path.parent()).map(|(_, last)| last);
        let summary = match inspect(path, floor, &mut printer, &bar) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(()),
            summary => summary.with_context(|| format!("cannot read {}", path.display()))?,
        };
        summary
            .problems
            .iter()
            .for_each(|problem| bar.suspend(|| print_error(&format!("{}: {problem}", path.display()))));
        problems += summary.problems.len();
        if let (PartitionFile::Log(_), Some(folder), Some((_, last))) = (kind(path), path.parent(), summary.offsets) {
            previous = Some((folder, last));
        }
        if !matches!(kind(path), PartitionFile::ProducerSnapshot(_)) || !summary.problems.is_empty() {
            let (first, last) = summary.offsets.map(|(first, last)| (first.0, last.0)).unzip();
            let state = if summary.problems.is_empty() { "ok" } else { "damaged" };
            rows.push(json!([path.display().to_string(), first, last, summary.batches, summary.records, bytes, state]));
        }
    }
    drop((bar, printer));
    if is_summary {
        arguments.output.table(&Table::new("file first-offset last-offset batches records bytes state", rows), "");
    }
    ensure!(
        problems == 0,
        "found {}. If a broker is running on these files, check again after it has stopped",
        count(problems, "problem")
    );
    if is_summary {
        arguments.output.remark(&format!("verified {}: no problems", count(files.len(), "file")));
    }
    Ok(())
}

/// Collects the verifiable files under a path, in order and with their sizes.
fn collect(path: &Path, files: &mut Vec<(PathBuf, u64)>) -> std::io::Result<()> {
    let metadata = path.metadata()?;
    if !metadata.is_dir() {
        let is_snapshot = path.to_string_lossy().ends_with(METADATA_SNAPSHOT);
        if is_snapshot || matches!(kind(path), PartitionFile::Log(_) | PartitionFile::ProducerSnapshot(_)) {
            files.push((path.to_owned(), metadata.len()));
        }
        return Ok(());
    }
    let mut entries = path.read_dir()?.collect::<Result<Vec<_>, _>>()?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        // A symbolic link could form a cycle, and only root may read lost+found.
        if !entry.file_type()?.is_symlink() && entry.file_name() != "lost+found" {
            collect(&entry.path(), files)?;
        }
    }
    Ok(())
}

fn kind(path: &Path) -> PartitionFile {
    PartitionFile::of(&path.file_name().unwrap_or_default().to_string_lossy())
}

/// Verifies one file. `floor` is the last offset of the segment before it.
fn inspect(
    path: &Path,
    floor: Option<Offset>,
    printer: &mut Printer<impl std::io::Write>,
    bar: &ProgressBar,
) -> std::io::Result<Summary> {
    match kind(path) {
        PartitionFile::ProducerSnapshot(end) => {
            let bytes = std::fs::read(path)?;
            bar.inc(bytes.len() as u64);
            let problem = producer_snapshot::parse(end, &bytes).err().map(|error| error.to_string());
            Ok(Summary { problems: problem.into_iter().collect(), ..Summary::default() })
        }
        PartitionFile::Log(base) => {
            let beside = |suffix| layout::segment_path(path.parent().unwrap_or(Path::new("")), base, suffix);
            let indexes = indexes::Indexes::read(base, beside)?;
            let first_min = floor.map_or(base, |floor| base.max(Offset(floor.0.saturating_add(1))));
            segment::walk(path, first_min, indexes, printer, bar)
        }
        _ => segment::walk(path, Offset::ZERO, indexes::Indexes::default(), printer, bar),
    }
}
