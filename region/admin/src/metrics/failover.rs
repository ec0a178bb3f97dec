//! The metrics of automatic failovers.

use super::number;
use super::text::{Families, Labels};
use base::{NamespaceName, RegionName};
use context::BrokerContext;
use parity::Verdict;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct Failovers {
    /// For each namespace: the values of [`OF_NAMESPACE`].
    pub(super) namespaces: Vec<(NamespaceName, [u64; OF_NAMESPACE.len()])>,
    /// Whether each of their other voters is connected.
    pub(super) voters: BTreeMap<RegionName, bool>,
    /// The protected namespaces whose data this region has lost.
    pub(crate) emptied: u64,
}

const OF_NAMESPACE: [(&str, &str); 7] = [
    ("meridian_failover_paused", "1 while the automatic failover is paused."),
    ("meridian_failover_eligible_standbys", "Standbys that may be elected."),
    ("meridian_failover_barred_standbys", "Standbys that receipts do not wait for."),
    ("meridian_failover_rehearsal_failed", "1 while no majority would vote for an eligible standby."),
    ("meridian_failover_fenced", "1 while this region is the primary, and this node has no lease."),
    ("meridian_failover_blocked", "1 on a standby's gateway while the primary is silent and is not replaced."),
    ("meridian_failover_last_election_timestamp_seconds", "When a standby was last elected; 0 if none was."),
];

impl Failovers {
    pub(crate) fn add(&mut self, namespace: &NamespaceName, verdicts: &[Verdict], core: &BrokerContext) {
        let Some(auto) = core.primary_record(namespace).and_then(|record| record.auto_failover.as_deref()) else {
            return;
        };
        let values = [
            auto.is_paused().into(),
            verdicts.iter().filter(|verdict| verdict.can_take_over()).count() as u64,
            auto.standbys.values().filter(|standby| standby.is_barred() && !auto.is_paused()).count() as u64,
            verdicts.iter().any(Verdict::has_failed_rehearsal).into(),
            core.is_fenced(namespace).into(),
            core.failover.blocked.contains_key(namespace).into(),
            auto.last_election.as_ref().map_or(0, |election| election.at_ms / 1_000),
        ];
        self.namespaces.push((namespace.clone(), values));
        let others =
            auto.settings.voters.iter().filter(|voter| **voter != core.options.region_name && !auto.is_paused());
        self.voters.extend(others.map(|voter| (voter.clone(), core.is_region_up(voter))));
    }

    pub(super) fn write(&self, families: &mut Families, cluster: &Labels) {
        let help =
            "Protected namespaces that this region does not serve, because it has started on old or empty disks.";
        families.add("meridian_emptied_namespaces", help, cluster, number(self.emptied));
        for (namespace, values) in &self.namespaces {
            let labels = cluster.and("namespace", &namespace.to_string());
            OF_NAMESPACE
                .iter()
                .zip(values)
                .for_each(|((name, help), value)| families.add(name, help, &labels, number(*value)));
        }
        for (voter, is_up) in &self.voters {
            let help = "1 while this voter is connected.";
            let labels = cluster.and("voter", voter.as_str());
            families.add("meridian_failover_voter_connected", help, &labels, number(u64::from(*is_up)));
        }
    }
}
