//! Regions that do not want a topic any more.
//!
//! **What**  A region that deleted the topic refuses its link for good. Then the link ends here, and with it its cursor: nothing is
//! kept for that region. When the topic is there again the region opens a link of its own, by which this one knows; where regions
//! replicate one way only, it is asked again now and then.
//!
//! **Not here**  Why a region refuses (`deleted`).

use crate::io::BrokerEffect;
use crate::rare::untouched;
use crate::stats::{ReplicatorHealth, ReplicatorStats, ReplicatorWatch};
use crate::topic::{Topic, TopicEnv};
use base::{Mono, RegionName};
use parity::{Lag, TopicLink};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a region is left alone that said no.
const LEFT_ALONE: Duration = Duration::from_secs(600);

/// Why a region said no, and when it is asked again.
#[derive(Debug)]
struct Refusal {
    reason: String,
    ask_at: Mono,
    /// Its answer is not known yet.
    is_asked: bool,
}

/// Those regions.
#[derive(Debug, Default)]
pub(crate) struct Unwanted {
    by_region: BTreeMap<RegionName, Refusal>,
}

untouched!(Unwanted);

impl Unwanted {
    pub(crate) fn contains(&self, region: &RegionName) -> bool {
        self.by_region.get(region).is_some_and(|refusal| !refusal.is_asked)
    }

    /// Policies changed: perhaps the regions want it now.
    pub(crate) fn ask_again(&mut self) {
        self.by_region.values_mut().for_each(|refusal| refusal.is_asked = true);
    }

    fn left_alone(&self) -> impl Iterator<Item = (&RegionName, &Refusal)> {
        self.by_region.iter().filter(|(_, refusal)| !refusal.is_asked)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.left_alone().map(|(_, refusal)| refusal.ask_at).min()
    }

    /// What surveys say of these regions: nothing waits for them.
    pub(crate) fn links(&self) -> impl Iterator<Item = TopicLink> + '_ {
        self.left_alone().map(|(region, _)| TopicLink {
            region: region.clone(),
            lag: Lag::default(),
            trouble: None,
            progress_ms: None,
            is_deleted_there: true,
            is_diverged: false,
            holds: false,
        })
    }

    /// What Pulsar's stats say of them.
    pub(crate) fn stats(&self) -> impl Iterator<Item = (String, ReplicatorStats)> + '_ {
        self.left_alone().map(|(region, refusal)| {
            let health = ReplicatorHealth { healthy: true, message: Some(refusal.reason.clone()) };
            let watch = ReplicatorWatch {
                replicator_state: Some("TERMINATED".to_owned()),
                producer_state: Some("TERMINATED".to_owned()),
                replicator_health: Some(health),
                ..ReplicatorWatch::default()
            };
            (region.to_string(), ReplicatorStats { watch: Some(watch), ..ReplicatorStats::default() })
        })
    }
}

impl Topic {
    /// A region refuses the topic for good.
    pub(super) fn handle_unwanted(&mut self, region: &RegionName, reason: String, env: &mut TopicEnv<'_>) {
        let text = format!("topic {} is no longer replicated to region {region}: {reason}", self.name);
        let refusal = Refusal { reason, ask_at: env.now.mono + LEFT_ALONE, is_asked: false };
        if self.links.unwanted.by_region.insert(region.clone(), refusal).is_none() {
            env.out.effect(BrokerEffect::Alarm { text });
        }
        self.drop_link(region, env);
        self.reconcile_carried(env);
    }

    /// A region has the topic, whatever it said before.
    pub(super) fn note_wanted(&mut self, region: &RegionName, env: &mut TopicEnv<'_>) {
        if self.links.unwanted.if_used().is_some_and(|unwanted| unwanted.by_region.remove(region).is_some()) {
            self.reconcile_links(env);
        }
    }

    pub(super) fn on_unwanted_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.links.unwanted.next_deadline().is_some_and(|at| at <= env.now.mono) {
            let refusals = self.links.unwanted.by_region.values_mut();
            refusals.for_each(|refusal| refusal.is_asked |= refusal.ask_at <= env.now.mono);
            self.reconcile_links(env);
        }
    }
}
