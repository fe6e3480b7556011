//! The filter of DescribeClientQuotas (KIP-546).

use std::collections::BTreeMap;

use crate::entity::{CLIENT_ID, Entity, IP, USER};

/// Selects entities.
#[derive(Debug)]
pub struct Filter {
    components: BTreeMap<String, Match>,
    /// If set, an entity must have no types other than those in the filter.
    is_strict: bool,
}

#[derive(Debug)]
enum Match {
    /// This name, or the default.
    Exactly(Option<String>),
    Any,
}

/// Why a filter is refused, with Kafka's message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FilterError {
    /// The filter contradicts itself.
    Invalid(String),
    /// The filter names an unknown entity type.
    Unsupported(String),
}

impl Filter {
    /// Builds a filter from components: an entity type, Kafka's number of the match type, and a name.
    ///
    /// # Errors
    /// The first rule that a component breaks.
    pub fn new<T: Into<String>>(
        components: impl IntoIterator<Item = (T, i8, Option<T>)>,
        is_strict: bool,
    ) -> Result<Filter, FilterError> {
        let mut filter = Filter { components: BTreeMap::new(), is_strict };
        for (entity_type, match_type, name) in components {
            filter.add(entity_type.into(), match_type, name.map(Into::into))?;
        }
        if filter.components.contains_key(IP) && 1 < filter.components.len() {
            let message = "Invalid entity filter component combination. IP filter component should not be used with user or \
                           clientId filter component.";
            return Err(FilterError::Invalid(message.to_owned()));
        }
        Ok(filter)
    }

    /// Returns whether the filter selects an entity.
    pub fn matches(&self, entity: &Entity) -> bool {
        let has = |(entity_type, wanted): (&String, &Match)| match wanted {
            Match::Exactly(name) => entity.part(entity_type) == Some(name.as_deref()),
            Match::Any => entity.part(entity_type).is_some(),
        };
        (!self.is_strict || entity.parts().len() == self.components.len()) && self.components.iter().all(has)
    }

    fn add(&mut self, entity_type: String, match_type: i8, name: Option<String>) -> Result<(), FilterError> {
        let invalid = |message: &str| Err(FilterError::Invalid(message.to_owned()));
        if entity_type.is_empty() {
            return invalid("Invalid empty entity type.");
        }
        if self.components.contains_key(&entity_type) {
            return invalid(&format!("Entity type {entity_type} cannot appear more than once in the filter."));
        }
        if ![USER, CLIENT_ID, IP].contains(&entity_type.as_str()) {
            return Err(FilterError::Unsupported(format!("Unsupported entity type {entity_type}")));
        }
        let wanted = match (match_type, name) {
            (0, name @ Some(_)) | (1, name @ None) => Match::Exactly(name),
            (2, None) => Match::Any,
            (0, None) => return invalid("Request specified MATCH_TYPE_EXACT, but set match string to null."),
            (1, Some(_)) => return invalid("Request specified MATCH_TYPE_DEFAULT, but also specified a match string."),
            (2, Some(_)) => {
                return invalid("Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.");
            }
            (unknown, _) => return invalid(&format!("Unknown match type {unknown}")),
        };
        self.components.insert(entity_type, wanted);
        Ok(())
    }
}
