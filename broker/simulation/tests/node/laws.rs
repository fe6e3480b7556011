//! The errors that a disk failure explains.

use std::path::PathBuf;

use ottla_commit_log::{FileError, FileFault, FileOperation};
use ottla_simulation::disk::Refusal;
use ottla_simulation::laws::Refused;
use ottla_simulation::question::{Question, Write};
use ottla_simulation::workload::Place;
use ottla_vocabulary::Instant;
use ottla_wire::ErrorCode;

const FULL: FileFault = FileFault::Full;

/// Lists the errors that one disk failure explains, for various requests during and after the failure.
fn explained(act: FileOperation, path: &str, fault: FileFault) -> Vec<String> {
    let error = FileError { act, path: PathBuf::from(path), fault };
    let refusals = vec![Refusal { at: Instant::from_millis(0), error }];
    let codes = [
        ErrorCode::KafkaStorageError,
        ErrorCode::NotController,
        ErrorCode::NotCoordinator,
        ErrorCode::CoordinatorLoadInProgress,
        ErrorCode::NotLeaderOrFollower,
        ErrorCode::OffsetOutOfRange,
        ErrorCode::UnknownTopicOrPartition,
        ErrorCode::CorruptMessage,
    ];
    let mut explained = Vec::new();
    for (before, when) in [(0, "meanwhile"), (1, "later")] {
        let refused = Refused { all: refusals.clone(), before };
        for (name, question) in questions() {
            for code in codes.iter().filter(|code| refused.explains(&question, **code, true)) {
                explained.push(format!("{when} {name}: {}", code.name()));
            }
        }
    }
    explained
}

fn questions() -> Vec<(&'static str, Question)> {
    let place = |topic: &str| Place { number: 0, topic: topic.to_owned(), index: 0, incarnation: 0 };
    let produce =
        |topic| Question::Produce { partition: place(topic), batch: 0, write: Write::New, acks: 1, bytes: Vec::new() };
    let fetch = |topic| Question::Fetch { partition: place(topic), offset: 0, wait_ms: 0, bytes_max: 1 };
    let delete = Question::DeleteTopic { name: "a".to_owned(), topic: 0, is_again: false };
    vec![
        ("write a", produce("a")),
        ("write b", produce("b")),
        ("read a", fetch("a")),
        ("read b", fetch("b")),
        ("delete", delete),
        ("id", Question::InitProducerId),
        ("group", Question::FindCoordinator),
    ]
}

#[test]
fn a_full_disk_explains_what_it_refuses_and_nothing_later() {
    assert_eq!(explained(FileOperation::Write, "/data/a-0/0.log", FULL), ["meanwhile write a: KAFKA_STORAGE_ERROR"]);
}

#[test]
fn a_failed_read_explains_nothing_about_other_logs() {
    let failed = FileFault::Io("broken".to_owned());
    let expected = [
        "meanwhile write a: KAFKA_STORAGE_ERROR",
        "meanwhile read a: KAFKA_STORAGE_ERROR",
        "later write a: KAFKA_STORAGE_ERROR",
    ];
    assert_eq!(explained(FileOperation::Read, "/data/a-0/0.log", failed), expected);
}

#[test]
fn a_failed_sync_ends_writing_to_the_whole_directory() {
    let expected = [
        "meanwhile write a: KAFKA_STORAGE_ERROR",
        "meanwhile write b: KAFKA_STORAGE_ERROR",
        "meanwhile group: NOT_COORDINATOR",
        "later write a: KAFKA_STORAGE_ERROR",
        "later write b: KAFKA_STORAGE_ERROR",
        "later group: NOT_COORDINATOR",
    ];
    assert_eq!(explained(FileOperation::Sync, "/data/a-0/0.log", FULL), expected);
}

#[test]
fn a_failed_metadata_log_ends_decisions_and_nothing_else() {
    let expected = [
        "meanwhile delete: KAFKA_STORAGE_ERROR",
        "meanwhile delete: NOT_CONTROLLER",
        "meanwhile id: COORDINATOR_LOAD_IN_PROGRESS",
        "later delete: NOT_CONTROLLER",
        "later id: COORDINATOR_LOAD_IN_PROGRESS",
    ];
    assert_eq!(explained(FileOperation::Sync, "/data/__cluster_metadata-0/0.log", FULL), expected);
}
