//! Turns a static quorum into a dynamic one, by raising `kraft.version` from 0 to 1.
//!
//! The voters stay the same, and gain the directory ids that their fetches named. See
//! docs/internals/design/replication.md#voters.

use ottla_config::BrokerConfig;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::features::{FeatureUpdate, UpgradeType, decide_update_features};
use ottla_metadata::image::features::KRAFT_VERSION;
use ottla_quorum::{ReplicaKey, Voter, Voters};
use ottla_vocabulary::Now;
use ottla_wire::ErrorCode;

use crate::{Controller, Replied};

impl Controller {
    /// Changes feature levels, or only validates the changes. Returns `None` unless this node is the leader.
    pub fn update_features(
        &mut self,
        config: &BrokerConfig,
        updates: &[FeatureUpdate],
        validate_only: bool,
        now: Now,
    ) -> Option<Replied<()>> {
        let ids = Vec::from_iter(self.voters.latest().voters.iter().map(|voter| voter.key.id));
        let decision =
            self.decide(config, |cluster, _| decide_update_features(cluster, &ids, updates, validate_only))?;
        let level = self.voters.latest().kraft_version;
        if decision.reply.is_ok() && updates.iter().any(|update| update.name == KRAFT_VERSION && level < update.level) {
            match self.decide_dynamic_voters() {
                Err(refusal) => return Some((Err(refusal), self.commit_point())),
                Ok(_) if validate_only => {}
                Ok(voters) => self.append_voters(config, &voters, now),
            }
            if let Err(code) = self.commit_point() {
                return Some((Ok(()), Err(code)));
            }
        }
        Some((decision.reply, self.append(&decision.records, now)))
    }

    /// Records the directory of a static voter that fetches from this leader. Raises the level as soon as possible if
    /// the configuration has bootstrap servers in addition to the static voters.
    pub(crate) fn on_replica_seen(&mut self, config: &BrokerConfig, replica: ReplicaKey, now: Now) {
        let electorate = self.voters.latest();
        if 0 < electorate.kraft_version || replica.directory.is_zero() || !electorate.voters.contains(&replica) {
            return;
        }
        let Some(leading) = &mut self.leading else { return };
        leading.static_voters.insert(replica.id, replica);
        if !config.quorum.bootstrap_servers.is_empty() {
            let update = FeatureUpdate { name: KRAFT_VERSION.to_owned(), level: 1, upgrade: UpgradeType::Upgrade };
            // After a refusal, the next fetch tries again.
            self.update_features(config, &[update], false, now);
        }
    }

    /// Returns the static voters with their directory ids.
    fn decide_dynamic_voters(&self) -> Result<Voters, Refusal> {
        let refuse = |why: &str| {
            let message = format!("Invalid update version 1 for feature {KRAFT_VERSION}. {why}");
            Refusal::new(ErrorCode::InvalidUpdateVersion, message)
        };
        // As for every change of the voters, the leader must have committed a record of its own epoch.
        let leading = self.leading.as_ref().filter(|_| self.quorum.reported_high_watermark().is_some());
        let leading = leading.ok_or_else(|| refuse("The active controller was just elected. Try again soon."))?;
        let own = self.quorum.own_key();
        let voters = self.voters.latest().voters.iter().map(|voter| {
            let id = voter.key.id;
            let key = if id == own.id { Some(&own) } else { leading.static_voters.get(&id) };
            let unknown = || refuse(&format!("The directory id of voter {id} is unknown. Start it, and try again."));
            Ok(Voter { key: *key.ok_or_else(unknown)?, ..voter.clone() })
        });
        Ok(Voters::new(voters.collect::<Result<Vec<_>, Refusal>>()?, self.log.end_offset()))
    }
}
