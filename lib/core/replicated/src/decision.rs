//! The result of deciding a request: records to append, and the reply to send once they are committed.

/// Records that are appended atomically, and a reply.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a decision does nothing until its records are appended and its reply is sent"]
pub struct Decision<Record, Reply> {
    /// The records, appended in this order as one unit.
    pub records: Vec<Record>,
    /// The reply, which is valid once the log is committed up to the end of these records. This applies even without
    /// records, because the decision saw the whole log, some of which may be uncommitted. For example, "topic exists"
    /// must not be reported for a topic that a new leader might not have.
    pub reply: Reply,
}

impl<Record, Reply> Decision<Record, Reply> {
    /// Creates a decision whose reply depends on these records.
    pub fn new(records: Vec<Record>, reply: Reply) -> Decision<Record, Reply> {
        Decision { records, reply }
    }

    /// Creates a decision without records: a refusal, or a request that is already satisfied.
    pub fn reply(reply: Reply) -> Decision<Record, Reply> {
        Decision { records: Vec::new(), reply }
    }

    /// Transforms the reply and keeps the records.
    pub fn map<Other>(self, form: impl FnOnce(Reply) -> Other) -> Decision<Record, Other> {
        Decision { records: self.records, reply: form(self.reply) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mapping_a_reply_keeps_the_records() {
        assert_eq!(Decision::new(vec![1], 2).map(|reply| reply + 1), Decision::new(vec![1], 3));
    }
}
