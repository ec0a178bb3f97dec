//! Exchanges the layout of a topic's offsets with other regions, and translates their offsets (`link::cursors::OffsetMap`).
//!
//! A report is an `AckSyncReply` frame, whose unknown contents older versions ignore. It replaces the previous one, and is repeated
//! on every new link. Only topics that track origin offsets report.
//!
//! **Tests**  `chaos/live/python/kafka/regions.py`, `chaos/live/python/amqp/stream_regions.py`.

use crate::TopicEnv;
use crate::log::{TopicLog, origin_offset};
use crate::replication::links::{Links, send};
use api::leader_epoch::{self, LeaderEpochs};
use base::lazy_box::LazyBox;
use base::{Mono, Position, RegionId, RegionName};
use context::BrokerContext;
use context::primary::Routing;
use link::cursors::OffsetLayout;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::time::Duration;
use wire::region::RegionFrame;

const MARKER: u8 = 0x70;
const INTERVAL: Duration = Duration::from_secs(1);
const SWITCHOVER_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Serialize, Deserialize)]
struct Report<'a> {
    layout: Cow<'a, OffsetLayout>,
    /// The last entry that the reporting region has of the receiving one.
    watermark: Option<Position>,
}

/// Decides when to report.
#[derive(Debug, Default)]
pub(crate) struct OffsetSync(LazyBox<State>);

#[derive(Debug, Default)]
struct State {
    /// The end of the log, the links and the leader epoch of the last report.
    end: u64,
    links: Vec<u64>,
    epoch: i32,
    sent_at: Mono,
    /// Each change is reported twice: the receiver can use the watermark only once its own link has caught up.
    repeats: bool,
    due: Option<Mono>,
}

base::untouched!(State);

impl OffsetSync {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.0.due
    }

    pub(crate) fn settle(&mut self, log: &mut TopicLog, links: &Links, env: &mut TopicEnv<'_>) {
        if !needs_map(log, env.core) {
            return self.0 = LazyBox::default();
        }
        let (state, end) = (self.0.or_default(), log.track_offsets().layout().end());
        let epoch = leader_epoch::current(env.core.directory.primary(log.name().namespace()));
        let numbers = || links.incoming.values().map(|receiver| receiver.link());
        let is_urgent = epoch != state.epoch || !numbers().eq(state.links.iter().copied());
        let has_changed = is_urgent || end != state.end;
        let interval = match env.core.producer_routing(log.name().namespace()) {
            _ if is_urgent => Duration::ZERO,
            Routing::Switchover(..) => SWITCHOVER_INTERVAL,
            _ => INTERVAL,
        };
        state.due = (has_changed || state.repeats).then(|| state.sent_at + interval);
        let Some(map) = log.state().offsets.as_ref().filter(|_| state.due.is_some_and(|due| due <= env.now.mono))
        else {
            return;
        };
        let (sent_at, due) = (env.now.mono, has_changed.then(|| env.now.mono + INTERVAL));
        *state = State { end, links: numbers().collect(), epoch, sent_at, repeats: has_changed, due };
        for ((region, origin), receiver) in links.incoming.iter() {
            if env.core.region_number(region) == Some(*origin) {
                let report =
                    Report { layout: Cow::Borrowed(map.layout()), watermark: log.state().origins.durable(*origin) };
                let payload = [vec![MARKER], serde_json::to_vec(&report).unwrap_or_default()].concat().into();
                send(env.out, region, RegionFrame::AckSyncReply { link: receiver.link(), payload });
            }
        }
    }
}

fn needs_map(log: &TopicLog, core: &BrokerContext) -> bool {
    !log.settings().remote_regions.is_empty() && origin_offset::is_tracked(log, core)
}

/// Returns false if the payload is no report.
pub(crate) fn handle_report(
    from: &RegionName,
    payload: &[u8],
    log: &mut TopicLog,
    links: &Links,
    core: &BrokerContext,
) -> bool {
    let Some(Ok(report)) = payload.strip_prefix(&[MARKER]).map(serde_json::from_slice::<Report<'_>>) else {
        return false;
    };
    let sent = links.out.get(from).and_then(|link| Some(link.sender.as_ref()?.resume()));
    let complete = sent.filter(|sent| sent.last_forwarded <= report.watermark).map_or(0, |sent| sent.messages_done);
    // A new standby may not know yet that the topic is a stream. If that is empty, only the report has its end.
    if origin_offset::has_one_writer(log, core) {
        log.track_offsets();
    }
    if let Some(region) = core.region_number(from) {
        log.record_remote_offsets(region, report.layout.into_owned(), complete);
    }
    true
}

pub(crate) fn leader_epochs(log: &TopicLog, core: &BrokerContext) -> LeaderEpochs {
    LeaderEpochs {
        current: leader_epoch::current(core.directory.primary(log.name().namespace())),
        region: core.options.region,
        sync_points: log.state().offsets.as_ref().map(|map| map.layout().sync_points().to_vec()).unwrap_or_default(),
    }
}

/// The offset beyond which a consumer with this leader epoch must go back, if it has come from another region.
pub(crate) fn epoch_end(epoch: i32, start: u64, log: &TopicLog, core: &BrokerContext) -> Option<u64> {
    let map = log.state().offsets.as_ref();
    if map.is_none() && !needs_map(log, core) {
        return None;
    }
    // A request that has waited for the topic to load comes before its map. All of its records may then be new to the consumer.
    let end = |(region, points): (RegionId, usize)| map.map_or(start, |map| map.divergence(region, points, start));
    match leader_epoch::source(epoch) {
        Some(source) => (source.0 != core.options.region).then(|| end(source)),
        // It last read before the namespace had a primary region, and after a failover it may be from anywhere.
        None if epoch == 0 && core.directory.primary(log.name().namespace())?.term > 0 => {
            log.settings().remote_regions.iter().filter_map(|name| Some(end((core.region_number(name)?, 0)))).min()
        }
        None => None,
    }
}
