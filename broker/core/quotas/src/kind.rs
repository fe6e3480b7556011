//! The five kinds of quota, and the values that each accepts.

/// What a quota limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Bytes of Produce requests per second.
    Produce,
    /// Bytes of Fetch responses per second.
    Fetch,
    /// Time spent on requests, in percent of one thread.
    Request,
    /// Partitions created or deleted per second.
    Mutation,
    /// New connections from one address per second.
    Connection,
}

impl Kind {
    /// All kinds, in the order of their discriminants.
    pub const ALL: [Kind; 5] = [Kind::Produce, Kind::Fetch, Kind::Request, Kind::Mutation, Kind::Connection];

    /// Returns the key that administrators set.
    pub fn key(self) -> &'static str {
        match self {
            Kind::Produce => "producer_byte_rate",
            Kind::Fetch => "consumer_byte_rate",
            Kind::Request => "request_percentage",
            Kind::Mutation => "controller_mutation_rate",
            Kind::Connection => "connection_creation_rate",
        }
    }

    pub(crate) fn of_key(key: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.key() == key)
    }

    /// Checks a value, with Kafka's messages.
    pub(crate) fn check(self, value: f64) -> Result<(), String> {
        let key = self.key();
        if !value.is_finite() {
            return Err(format!("Quota {key} must be a finite number"));
        }
        if value <= 0.0 {
            return Err(format!("Quota {key} must be greater than 0"));
        }
        let (max, integer) = match self {
            Kind::Request | Kind::Mutation => return Ok(()),
            Kind::Produce | Kind::Fetch => (i64::MAX as f64, "a LONG"),
            Kind::Connection => (f64::from(i32::MAX), "an INT"),
        };
        if max < value {
            return Err(format!("Proposed value for {key} is too large for {integer}."));
        }
        if 1e-6 < value.fract() {
            return Err(format!("{key} cannot be a fractional value."));
        }
        Ok(())
    }
}
