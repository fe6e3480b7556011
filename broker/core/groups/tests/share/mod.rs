//! The commands and the output of scripts about share groups. A job waits until the script finishes it.

use ottla_groups::Reply;
use ottla_groups::consumer::change::{PartitionId, Partitions};
use ottla_groups::consumer::request::{self as consumer, Refusal};
use ottla_groups::share::change::Change;
use ottla_groups::share::request::{Answer, Heartbeat, Request};
use ottla_vocabulary::{GroupId, MemberId, Offset, PartitionIndex};
use ottla_wire::ErrorCode;

use crate::consumer::{self as consumers, Words, id_of, show_partition, show_refusal};
use crate::{World, list};

impl World {
    /// Runs a command that starts with `share`. Returns false for any other command.
    pub(crate) fn obey_share(&mut self, words: &Words<'_>) -> bool {
        let ["share", command, rest @ ..] = words.0 else { return false };
        let request = match *command {
            "heartbeat" => Request::Heartbeat(Heartbeat {
                member: MemberId::new(&words.get("member").unwrap()),
                epoch: words.number("epoch").unwrap(),
                rack: words.get("rack"),
                client_id: "c".to_owned(),
                client_host: "/127.0.0.1".to_owned(),
                topics: words.names("topics"),
            }),
            "describe" => Request::Describe,
            "partitions" => Request::Partitions,
            "alter" => Request::AlterOffsets([(partition(rest[0]), Offset(rest[1].parse().unwrap()))].into()),
            "delete-offsets" => Request::DeleteOffsets([id_of(rest[0])].into()),
            "delete" => Request::Delete,
            // Finishes the oldest job.
            "finish" => {
                let job = self.jobs.remove(0);
                let code = |one| match one {
                    _ if words.get("failed") == Some(show_partition(one)) => ErrorCode::CoordinatorNotAvailable,
                    _ if words.get("fenced") == Some(show_partition(one)) => ErrorCode::FencedStateEpoch,
                    _ => ErrorCode::None,
                };
                let outcome = job.partitions.keys().map(|one| (*one, code(one))).collect();
                Request::Finish(job, outcome)
            }
            "size-max" => {
                self.settings.share.size_max = rest[0].parse().unwrap();
                self.shard.set_share_config(&self.settings.share);
                return true;
            }
            other => panic!("no command {other}"),
        };
        let request = ottla_groups::Request::Share { group: GroupId::new(&words.group()), request: Box::new(request) };
        let actions = self.shard.on_request(self.now, request, (*command).to_owned());
        self.act(actions);
        true
    }

    /// Keeps and shows the job of a reply.
    pub(crate) fn take_job(&mut self, reply: Reply) {
        if let Reply::Share(Ok(Answer::Job(job) | Answer::Heartbeat(_, Some(job)))) = reply {
            let starts =
                list(&Vec::from_iter(&job.partitions), |(one, start)| format!("{}={start}", show_partition(one)));
            self.happened.push(format!("job {:?} in epoch {}: {starts}", job.kind, job.state_epoch));
            self.jobs.push(job);
        }
    }
}

fn show_partitions(partitions: &Partitions) -> String {
    format!("[{}]", consumers::show_partitions(partitions))
}

fn partition(text: &str) -> PartitionId {
    let (topic, index) = text.split_once('-').unwrap();
    (id_of(topic), PartitionIndex(index.parse().unwrap()))
}

pub(crate) fn show_answer(answer: &Result<Answer, Refusal>) -> String {
    match answer {
        Err(refusal) => show_refusal(refusal),
        Ok(Answer::Heartbeat(accepted, _)) => consumers::show_answer(&consumer::Answer::Accepted(accepted.clone())),
        Ok(Answer::Partitions(partitions)) => show_partitions(partitions),
        Ok(Answer::Job(_)) => "waits".to_owned(),
        Ok(Answer::Done(_)) => "done".to_owned(),
        Ok(Answer::Description(group)) => {
            let members =
                list(&group.members, |(id, _, one)| format!("{id}@{} {}", one.epoch, show_partitions(&one.assigned)));
            format!("{} epoch={} target={}: {members}", group.state, group.epoch, group.target_epoch)
        }
    }
}

pub(crate) fn show_change(change: &Change) -> String {
    let (key, value) = match change {
        Change::Epoch(value) => ("epoch".to_owned(), value.map(|one| one.epoch.to_string())),
        Change::TargetEpoch(value) => ("target epoch".to_owned(), value.map(|one| one.epoch.to_string())),
        Change::Member(id, value) => (format!("member {id}"), value.as_ref().map(|one| format!("{:?}", one.topics))),
        Change::Target(id, value) => (format!("target of {id}"), value.as_deref().map(show_partitions)),
        Change::Current(id, value) => {
            let value = value.as_ref().map(|one| format!("epoch={} {}", one.epoch, show_partitions(&one.assigned)));
            (format!("current of {id}"), value)
        }
        Change::Inventory(value) => {
            let value = value.as_ref().map(|one| {
                let deleting: Vec<_> = one.deleting.iter().map(|id| &one.names[id]).collect();
                let [initializing, initialized] = [&one.initializing, &one.initialized].map(show_partitions);
                format!("initializing={initializing} initialized={initialized} deleting={deleting:?}")
            });
            ("inventory".to_owned(), value)
        }
    };
    format!("{key} {}", value.as_deref().unwrap_or("forgotten"))
}
