//! The layout and the faults that a seed chooses for a cluster. Each seed enables only some of the faults (swarm
//! testing), because with all of them at once few writes would be acknowledged.

use super::{Layout, THREE, Voting};
use crate::random::Random;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// A process is killed.
    Kill,
    /// A machine loses power, and with it some unsynced sectors.
    PowerLoss,
    /// The network between two nodes is blocked in one or both directions.
    Cut,
    /// A node is cut off from all others.
    Isolation,
    /// A process is paused or resumed.
    Freeze,
    /// Messages are lost.
    LostMessages,
    /// Requests arrive up to a minute late.
    HeldMessages,
    /// Requests arrive again, up to a minute later.
    RepeatedMessages,
    /// Syncs of a disk hang, until all is healed or the process ends.
    HangingSyncs,
    /// Syncs of a disk fail.
    FailingSyncs,
    /// A log directory hangs on the work that requests wait for, until all is healed or the process ends.
    HangingDirectory,
    /// A log directory fails all writes until the process ends.
    BrokenDirectory,
    /// A broker is killed, and gets an empty disk.
    ReplacedDisk,
    /// A disk is full.
    FullDisk,
    /// The wall clock of a node jumps, back by minutes or forward by hours.
    ClockJump,
    /// A controller is added to or removed from the voters.
    VoterChange,
}

impl Trouble {
    /// The faults that any layout survives. A controller must not lose its disk.
    const GENERAL: [Trouble; 15] = [
        Trouble::Kill,
        Trouble::PowerLoss,
        Trouble::Cut,
        Trouble::Isolation,
        Trouble::Freeze,
        Trouble::LostMessages,
        Trouble::HeldMessages,
        Trouble::RepeatedMessages,
        Trouble::HangingSyncs,
        Trouble::FailingSyncs,
        Trouble::HangingDirectory,
        Trouble::BrokenDirectory,
        Trouble::FullDisk,
        Trouble::ClockJump,
        Trouble::VoterChange,
    ];
}

/// The parameters of a cluster run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scenario {
    /// Its nodes.
    pub layout: Layout,
    /// Whether replicas sync records before they acknowledge them. If not, a power loss may lose records, so the
    /// simulation causes one only while another replica has them.
    pub syncs: bool,
    /// Steps before everything is healed.
    pub steps: u32,
    /// The enabled faults.
    pub troubles: Vec<Trouble>,
    /// The feature levels that differ from the defaults.
    pub features: Vec<(&'static str, i16)>,
}

/// The levels that decide elections: with eligible leader replicas, without them, before they existed, and without directory ids.
const ELECTIONS: [&[(&str, i16)]; 4] =
    [&[], &[("eligible.leader.replicas.version", 0)], &[("metadata.version", 21)], &[("metadata.version", 14)]];

impl Scenario {
    /// Returns whether a request between nodes can arrive long after it was sent.
    pub fn delays_requests(&self) -> bool {
        self.troubles.iter().any(|trouble| matches!(trouble, Trouble::HeldMessages | Trouble::RepeatedMessages))
    }

    /// Draws a scenario.
    pub fn of(random: &mut Random) -> Scenario {
        let layout = match random.below(6) {
            0 => Layout { voting: Voting::Static, ..THREE },
            1 => Layout { controllers: 3, brokers: 2, is_combined: false, voting: Voting::Named },
            2 => Layout { voting: Voting::Joining, ..THREE },
            3 => Layout { controllers: 5, brokers: 3, is_combined: true, voting: Voting::Named },
            4 => Layout { controllers: 1, brokers: 4, is_combined: false, voting: Voting::Named },
            _ => THREE,
        };
        let syncs = random.percent(30);
        let known = Trouble::GENERAL.into_iter().filter(|_| random.percent(30));
        let mut troubles: Vec<Trouble> = known.collect();
        if troubles.is_empty() {
            troubles.push(Trouble::Kill);
        }
        Scenario { layout, syncs, steps: 120, troubles, features: Vec::new() }
    }

    /// Draws a scenario in which disks are lost, fill up and are replaced. Any 24 successive turns cover all combinations of the
    /// features that change elections, offsets and transactions.
    pub fn of_disks(random: &mut Random, turn: u64) -> Scenario {
        let (controllers, brokers) = [(1, 3), (1, 4), (3, 2)][random.index(3)];
        let layout = Layout { controllers, brokers, is_combined: false, voting: Voting::Static };
        let mut troubles = vec![Trouble::ReplacedDisk, Trouble::Kill];
        troubles.extend([Trouble::FullDisk, Trouble::BrokenDirectory].into_iter().filter(|_| random.percent(50)));
        troubles.extend(Trouble::GENERAL.into_iter().filter(|_| random.percent(10)));
        let mut features = ELECTIONS[(turn % 4) as usize].to_vec();
        features.extend([("group.version", (turn / 4 % 2) as i16), ("transaction.version", (turn / 8 % 3) as i16)]);
        Scenario { layout, syncs: false, steps: 80, troubles, features }
    }
}
