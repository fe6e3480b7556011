//! Deleting versions, subjects and contexts. A soft delete hides a version, but its id still resolves. A permanent delete
//! needs a soft delete first. Neither is allowed while another schema needs the version.

use ottla_schema_log::{Record, Registration, subject};

use crate::decide::{Exchange, Reply};
use crate::request::context_name;
use crate::response::{Code, Failure, Response};
use crate::scope::Numbered;

pub(crate) fn version(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let subject = exchange.subject();
    exchange.guard.write(&subject)?;
    let (wanted, permanent) = (exchange.call.version()?, exchange.call.flag("permanent"));
    let Some((number, version)) = exchange.version(&subject, wanted, true) else {
        return Err(exchange.missing(&subject, true, Failure::no_version(wanted.unwrap_or(-1))));
    };
    if version.deleted && !permanent {
        return Err(Code::VersionSoftDeleted.because(format!(
            "Subject '{subject}' Version {number} was soft deleted. Set permanent=true to delete permanently"
        )));
    }
    exchange.check_writable(&subject)?;
    check_unreferenced(exchange, &subject, number, permanent, |_| false)?;
    if permanent && !version.deleted {
        return Err(Code::VersionNotSoftDeleted.because(format!(
            "Subject '{subject}' Version {number} was not deleted first before being permanently deleted"
        )));
    }
    let records = if permanent {
        purge(exchange, &subject, &[number])
    } else {
        let schema = version.schema.as_ref().clone();
        let registration = Registration { id: version.id, guid: version.guid, schema, deleted: true };
        vec![Record::Version { subject, version: number, registration: Some(Box::new(registration)) }]
    };
    Ok(Reply::json(&number).after(records))
}

pub(crate) fn subject(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let subject = exchange.subject();
    exchange.guard.write(&subject)?;
    let permanent = exchange.call.flag("permanent");
    let (highest, _) = exchange.index.versions(&subject).next_back().ok_or_else(|| Failure::no_subject(&subject))?;
    let versions: Vec<Numbered<'_>> = exchange.versions(&subject, permanent).collect();
    if versions.is_empty() {
        let message = format!("Subject '{subject}' was soft deleted.Set permanent=true to delete permanently");
        return Err(Code::SubjectSoftDeleted.because(message));
    }
    exchange.check_writable(&subject)?;
    for (number, version) in &versions {
        check_unreferenced(exchange, &subject, *number, permanent, |referrer| referrer == subject)?;
        if permanent && !version.deleted {
            let message = format!("Subject '{subject}' was not deleted first before being permanently deleted");
            return Err(Code::SubjectNotSoftDeleted.because(message));
        }
    }
    let numbers: Vec<i32> = versions.iter().map(|(number, _)| *number).collect();
    let records = if permanent {
        purge(exchange, &subject, &numbers)
    } else {
        // Compaction keeps only the subject's last such record, so it must also cover the versions deleted earlier.
        vec![Record::DeleteSubject { subject, version: Some(highest) }]
    };
    Ok(Reply::json(&numbers).after(records))
}

pub(crate) fn context(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    exchange.guard.administer("Deleting a context")?;
    let context = context_name(exchange.call.parameter("context").expect("the route has a context"))?;
    if let Some(subject) = exchange.index.subjects_in(&subject::qualify(&context, "")).next() {
        return Err(Code::ContextNotEmpty.because(format!(
            "Context {context} is not empty: it has the subject '{subject}'. Delete its subjects permanently first"
        )));
    }
    let exists = exchange.state.has_context(&context);
    Ok(Reply::from(Response::empty()).after(exists.then_some(Record::Context { context, exists: false })))
}

/// Fails if a version is needed by a version of a subject that is not `ignored`. A soft-deleted schema can still be
/// fetched by its id, so it keeps its references from being deleted permanently.
pub(crate) fn check_unreferenced(
    exchange: &Exchange<'_>,
    subject: &str,
    number: i32,
    permanent: bool,
    ignored: impl Fn(&str) -> bool,
) -> Result<(), Failure> {
    let deleted = permanent && !exchange.settings.legacy_api;
    let mut referrers = exchange.state.referrers(subject, number);
    if referrers.any(|(other, number)| !ignored(other) && exchange.version(other, Some(number), deleted).is_some()) {
        return Err(Code::Referenced.because(format!(
            "One or more references exist to the schema: version {number} of '{subject}'. First delete the schemas that \
             GET /subjects/{subject}/versions/{number}/referencedby?deleted={deleted} lists"
        )));
    }
    Ok(())
}

/// Returns the tombstones for some versions of a subject and, if it has no others, for its configuration and mode.
fn purge(exchange: &Exchange<'_>, subject: &str, numbers: &[i32]) -> Vec<Record> {
    let tombstone = |&version: &i32| Record::Version { subject: subject.to_owned(), version, registration: None };
    // A version can only refer to earlier versions of its subject, so this order leaves no dangling reference.
    let mut records: Vec<Record> = numbers.iter().rev().map(tombstone).collect();
    if exchange.index.versions(subject).count() == numbers.len() {
        if exchange.state.modes().contains_key(subject) {
            records.push(Record::Mode { scope: subject.to_owned(), mode: None });
        }
        if exchange.state.configs().contains_key(subject) {
            records.push(Record::Config { scope: subject.to_owned(), config: None });
        }
    }
    records
}
