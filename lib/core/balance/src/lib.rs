//! Decides where replicas and leaders belong. Everything that places or moves a replica uses this crate.
//!
//! | function | takes | returns |
//! |---|---|---|
//! | [`assess`] | a [`World`] | whether the cluster is skewed, and where |
//! | [`plan`] | a [`World`] and a [`Request`] | all moves with their reasons, the obstacles, and a [`Report`] |
//! | [`step`] | the same, and the job's [`Progress`] | the moves to start or cancel now, or the reason to wait |
//! | [`Placer`] | replica counts | the brokers of new partitions |
//!
//! Equal facts give equal results, in whatever order brokers and partitions are listed. Shells observe the cluster
//! and apply the results.
//!
//! ```
//! use ottla_balance::{Broker, Mode, Partition, Request, World, plan};
//! use ottla_vocabulary::{NodeId, TopicPartition};
//!
//! let partition = |name| Partition::new(TopicPartition::from_folder(name).unwrap(), &[NodeId(1)], 1000);
//! let brokers = vec![Broker::new(NodeId(1)), Broker::new(NodeId(2))];
//! let world = World { brokers, partitions: vec![partition("flights-0"), partition("flights-1")] };
//! let plan = plan(&world, &Request::new(Mode::Full)).unwrap();
//! assert_eq!((plan.moves.len(), plan.report.bytes), (1, 1000));
//! ```

mod world;

mod goals;
mod request;

mod moves;
mod planner;
mod report;

mod assess;
mod execute;
mod place;

mod model;
mod repair;
mod search;

pub use assess::{Assessment, FullDirectory, Skew, assess};
pub use execute::{Cancel, Cause, Event, Progress, Signals, Status, Step, Wait, plan_after, step};
pub use goals::{Dimension, Goal, Goals};
pub use moves::{Bytes, Destination, Move, MoveKind, Obstacle, Plan, Problem, Reason};
pub use place::{Candidate, Placer};
pub use planner::plan;
pub use report::{BrokerLoad, BrokerReport, Provision, Report};
pub use request::{Limits, Mode, Request, RequestError, Strategy};
pub use world::{
    Broker, BrokerState, Capacity, Directory, DirectoryState, FutureReplica, Load, Partition, Replica, ReplicaState,
    Space, World,
};
