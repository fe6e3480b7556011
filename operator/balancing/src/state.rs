//! The states of a KafkaRebalance, its annotations, and what the two ask for together. The names are Strimzi's.

use ottla_crds::raw::KafkaRebalance;
use ottla_crds::rebalance::KafkaRebalanceStatus;
use ottla_crds::{Condition, Status};
use ottla_model::names;

/// Annotation that users set on a KafkaRebalance: `approve`, `stop` or `refresh`. It is removed once it is obeyed.
pub const ANNOTATION: &str = "strimzi.io/rebalance";
/// Annotation that users set on a KafkaRebalance: `true` approves every proposal.
pub const AUTO_APPROVAL: &str = "strimzi.io/rebalance-auto-approval";
/// Annotation that users set on a KafkaRebalance: with `true` it only holds settings for automatic rebalances.
pub const TEMPLATE: &str = "strimzi.io/rebalance-template";

/// The reason of `NotReady` for a spec that is invalid, or does not fit the cluster.
pub(crate) const INVALID: &str = "InvalidResourceException";
/// The reason of `NotReady` for a cluster that does not exist.
pub(crate) const NO_CLUSTER: &str = "NoSuchResourceException";

/// The state of a KafkaRebalance. It is the type of a condition, of which the status has exactly one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The cluster cannot be observed yet.
    PendingProposal,
    /// The proposal waits for approval.
    ProposalReady,
    /// The proposal is approved, and runs or waits for its turn.
    Rebalancing,
    /// All moves have finished.
    Ready,
    /// A user has stopped it, and none of its moves are in flight.
    Stopped,
    /// It is invalid, or has failed.
    NotReady,
    /// An annotation has paused it.
    ReconciliationPaused,
}

/// What a KafkaRebalance asks for now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Intent {
    /// Nothing, because it is a template.
    Template,
    /// To be left alone.
    Pause,
    /// To stay in this state.
    Keep(State),
    /// A new proposal, once its moves have ended.
    Propose,
    /// To be approved.
    Approve,
    /// To run.
    Run,
    /// To be stopped, once its moves have ended.
    Stop,
}

/// What becomes of the annotation [`ANNOTATION`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// There is none, or it applies to a later state.
    None,
    /// It is removed once the intent is fulfilled.
    Obeyed,
    /// It stays, with this warning.
    Invalid(String),
}

impl State {
    const ALL: [State; 7] = {
        use State::*;
        [PendingProposal, ProposalReady, Rebalancing, Ready, Stopped, NotReady, ReconciliationPaused]
    };

    /// Returns the state of a resource, or `None` for a new one.
    pub fn of(resource: &KafkaRebalance) -> Option<State> {
        State::in_status(&resource.status).map(|(state, _)| state)
    }

    /// Returns the type of the condition.
    pub const fn name(self) -> &'static str {
        match self {
            State::PendingProposal => "PendingProposal",
            State::ProposalReady => "ProposalReady",
            State::Rebalancing => "Rebalancing",
            State::Ready => "Ready",
            State::Stopped => "Stopped",
            State::NotReady => "NotReady",
            State::ReconciliationPaused => "ReconciliationPaused",
        }
    }

    /// Returns the state in a status, with its condition.
    pub(crate) fn in_status(status: &KafkaRebalanceStatus) -> Option<(State, &Condition)> {
        status.conditions().iter().find_map(|condition| {
            Some((State::ALL.into_iter().find(|state| condition.kind() == state.name())?, condition))
        })
    }

    fn annotations(self) -> &'static str {
        match self {
            State::PendingProposal | State::Rebalancing => "stop or refresh",
            State::ProposalReady => "approve or refresh",
            State::Ready | State::Stopped | State::NotReady | State::ReconciliationPaused => "refresh",
        }
    }
}

/// Returns whether a resource is a template.
pub fn is_template(resource: &KafkaRebalance) -> bool {
    is_true(resource, TEMPLATE)
}

/// Returns whether the proposals of a resource need no approval.
pub fn is_auto_approved(resource: &KafkaRebalance) -> bool {
    is_true(resource, AUTO_APPROVAL)
}

/// Returns whether a resource waits for a proposal, for its moves, or for their end.
pub fn is_active(resource: &KafkaRebalance) -> bool {
    let is_retried = State::of(resource) == Some(State::NotReady) && resource.annotation(ANNOTATION).is_none();
    match decide_intent(resource).0 {
        _ if resource.metadata.deletion_timestamp.is_some() => false,
        Intent::Template | Intent::Pause | Intent::Keep(_) => false,
        Intent::Propose if is_retried => resource.status.observed_generation != resource.metadata.generation,
        Intent::Propose | Intent::Approve | Intent::Run | Intent::Stop => true,
    }
}

/// Returns whether a resource is being deleted, and only needs the operator's finalizer to be removed.
pub fn awaits_release(resource: &KafkaRebalance) -> bool {
    let mut finalizers = resource.metadata.finalizers.iter().flatten();
    resource.metadata.deletion_timestamp.is_some() && finalizers.any(|one| one == crate::automatic::FINALIZER)
}

fn is_true(resource: &KafkaRebalance, annotation: &str) -> bool {
    resource.annotation(annotation).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

/// Decides what a resource asks for, from its state, its generation and its annotations.
pub(crate) fn decide_intent(resource: &KafkaRebalance) -> (Intent, Reply) {
    use State::*;
    if is_template(resource) {
        return (Intent::Template, Reply::None);
    }
    if is_true(resource, names::PAUSE) {
        return (Intent::Pause, Reply::None);
    }
    let annotation = resource.annotation(ANNOTATION);
    let obeyed_if = |is_obeyed: bool| if is_obeyed { Reply::Obeyed } else { Reply::None };
    let Some((state, condition)) = State::in_status(&resource.status) else {
        return (Intent::Propose, obeyed_if(annotation == Some("refresh")));
    };
    let is_changed = resource.status.observed_generation != resource.metadata.generation;
    let usual = match state {
        PendingProposal | ReconciliationPaused => Intent::Propose,
        // These checks are cheap, and what they find may be corrected outside of this resource.
        NotReady if condition.reason() == INVALID || condition.reason() == NO_CLUSTER => Intent::Propose,
        ProposalReady if is_auto_approved(resource) => Intent::Approve,
        Rebalancing => Intent::Run,
        ProposalReady | Ready | Stopped | NotReady => Intent::Keep(state),
    };
    match (state, annotation) {
        (PendingProposal | Rebalancing, Some("stop")) => (Intent::Stop, Reply::Obeyed),
        // An approval is for the proposal that the user has seen, so a changed spec withdraws it.
        _ if is_changed || state == ReconciliationPaused => (Intent::Propose, obeyed_if(annotation.is_some())),
        (_, None) => (usual, Reply::None),
        (_, Some("refresh")) => (Intent::Propose, Reply::Obeyed),
        (ProposalReady, Some("approve")) => (Intent::Approve, Reply::Obeyed),
        // The operator may have stopped between writing the status and removing the annotation.
        (Rebalancing, Some("approve")) | (Stopped, Some("stop")) => (usual, Reply::Obeyed),
        (_, Some(other)) => {
            let message = format!(
                "the annotation {ANNOTATION} must be {} in state {} (got \"{other}\"); it has no effect now, so \
                 correct or remove it",
                state.annotations(),
                state.name()
            );
            // Whoever asks for a stop does not want an automatic approval.
            let usual = if usual == Intent::Approve && other == "stop" { Intent::Keep(state) } else { usual };
            (usual, Reply::Invalid(message))
        }
    }
}
