//! `ottla check`: says what the operator would refuse or ignore in manifests. `ottla_local::check` finds that out.

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Args;
use ottla_local::check::check;
use ottla_local::manifests::{Level, Remark, Sources, parse_namespace, survey};
use ottla_plan::Settings;
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, count};
use crate::print::{print_error, print_line};

pub(crate) const EXAMPLES: Examples = &[
    ("Check a file and a folder", "ottla check kafka.yaml topics/"),
    ("Fail for warnings too, and read standard input", "ottla check --strict - < kafka.yaml"),
    ("Print the objects that the operator would create", "ottla check --objects kafka.yaml"),
];

/// Options of `ottla check`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Manifests, or folders of them; `-` is standard input.
    #[arg(value_name = "FILE", required_unless_present = "named")]
    files: Vec<PathBuf>,
    /// The same, as for `ottla up` and kubectl.
    #[arg(long = "filename", short = 'f', num_args = 1.., value_name = "FILE")]
    named: Vec<PathBuf>,
    /// The namespace of the resources that name none.
    #[arg(long, short, value_parser = parse_namespace)]
    namespace: Option<String>,
    /// Fail for warnings too.
    #[arg(long)]
    strict: bool,
    /// Print the Kubernetes objects that would be created, and the findings on standard error.
    #[arg(long)]
    objects: bool,
    #[command(flatten)]
    output: Output,
}

/// Checks manifests.
///
/// # Errors
/// If something would be refused, if there is a warning and `--strict` is given, or if there is nothing to check.
pub(crate) fn run(Arguments { files, named, namespace, strict, objects, output }: &Arguments) -> Result<()> {
    let manifests = survey(&Sources::new(&[&files[..], named].concat(), namespace.as_deref()));
    let checked = check(&manifests, &Settings::default())?;
    let planned = checked.plans.iter().flat_map(|planned| &planned.plan.objects).chain(&checked.secrets);
    let planned = planned.map(ottla_model::Object::shown);
    match (objects, output.is_json()) {
        (false, false) => checked.remarks.iter().for_each(|remark| print_line(&line(remark))),
        (false, true) => print_line(&format!("{:#}", json!(checked.remarks))),
        (true, false) => planned.for_each(|object| print_line(&format!("---\n{}", crate::get::yaml(&object)))),
        (true, true) => print_line(&format!("{:#}", crate::get::list(planned.collect()))),
    }
    checked.remarks.iter().filter(|_| *objects).for_each(|remark| print_error(&line(remark)));
    let number = |level: Level| checked.remarks.iter().filter(|remark| remark.level == level).count();
    let (errors, warnings) = (number(Level::Error), number(Level::Warning));
    let summary = format!("{} and {}", count(errors, "error"), count(warnings, "warning"));
    if 0 < errors || (*strict && 0 < warnings) {
        bail!("the manifests have {summary}");
    }
    if manifests.count() == 0 {
        bail!("the files have no resource of Strimzi or Ottla, so nothing was checked");
    }
    output.remark(&format!("checked {}: {summary}", count(manifests.count(), "resource")));
    Ok(())
}

/// Formats a remark as compilers do, so that editors and CI systems link it to its line.
fn line(remark: &Remark) -> String {
    let level = match remark.level {
        Level::Note => "note",
        Level::Warning => "warning",
        Level::Error => "error",
    };
    format!("{}: {level}: {}", remark.place(), remark.statement())
}
