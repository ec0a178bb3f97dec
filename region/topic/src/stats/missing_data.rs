//! Keeps a standby from being elected while its replica of the topic lacks data that replication does not bring back,
//! or that it had confirmed.
//!
//! **Invariants**
//! - I1  such a replica is reported for as long as it lacks the data, because the write of the primary record may fail.
//!
//! **Out of scope**  Replicas that only lag (`publishing::queue::geo_durability`); the standby's state (`broker::replication::failover`).
//!
//! **Tests**  `region/broker/src/topic_tests/auto_failover/verdicts.rs`.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::stats::divergence::{find_missing_data, needed_up_to, unsent_values};
use base::RegionName;
use context::BrokerContext;
use context::outbox::TopicEvent;
use link::LinkPhase;
use std::time::Duration;
use tenancy::{ServiceTopic, is_temporary_topic};

const REPORT_INTERVAL: Duration = Duration::from_secs(1);

fn lacks_data(region: &RegionName, core: &BrokerContext, path: &DataPath) -> bool {
    let is_diverged = find_missing_data(region, core, path).is_some() || unsent_values(region, path) > 0;
    // No move needs these topics.
    let is_needed = || !is_temporary_topic(path.log.name()) && !ServiceTopic::is_peers(path.log.name());
    (is_diverged || has_lost_entries(region, path)) && is_needed()
}

/// Whether an exact copy still lacks entries that it had confirmed, or has recorded the loss of needed ones.
fn has_lost_entries(region: &RegionName, path: &DataPath) -> bool {
    let links = &path.replication.links;
    let confirmed = links.replicas.confirmed_before_loss(region);
    if confirmed.is_some_and(|confirmed| !links.has_sent(region, confirmed, &path.log)) {
        return true;
    }
    // The compacted log keeps a value after its entry is gone.
    let lost = links.reported_by(region).and_then(|state| state.lost);
    lost.is_some_and(|lost| path.log.is_compacted() || !needed_up_to(Some(lost), path).is_zero())
}

/// Whether the replica lacks data, or may have been replaced since its link was last open.
pub fn may_lack_data(region: &RegionName, core: &BrokerContext, path: &DataPath) -> bool {
    let sender = path.replication.links.out.get(region).and_then(|link| link.sender.as_ref());
    let is_unknown = sender.is_some_and(|sender| !matches!(sender.phase(), LinkPhase::Streaming | LinkPhase::Closed));
    (is_unknown && !needed_up_to(None, path).is_zero()) || lacks_data(region, core, path)
}

/// Reports the standbys that lack data, if this region is the primary of an automatic failover (I1).
pub(crate) fn report_missing_data(path: &mut DataPath, env: &mut TopicEnv<'_>) {
    let now = env.now.mono;
    let due = path.replication.links.replicas.report_at;
    if due.is_some_and(|due| now < due) {
        return;
    }

    let mut next = None;
    if path.publishing.queue.has_failover() {
        for region in &path.log.settings().remote_regions {
            if lacks_data(region, env.core, path) {
                env.out.notify(TopicEvent::StandbyLacksData { topic: path.log.name().clone(), region: region.clone() });
                next = Some(now + REPORT_INTERVAL);
            }
        }
    }
    if next != due {
        path.replication.links.replicas.or_default().report_at = next;
    }
}
