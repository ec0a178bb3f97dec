//! Exchanges the layout of a topic's offsets with other regions, and translates their offsets (`link::cursors::OffsetMap`).
//!
//! A report is an `AckSyncReply` frame, whose unknown contents older versions ignore. It replaces the previous one, and is repeated
//! on every new link. Only topics that track origin offsets report. A switchover waits until its target reports the primary's end as
//! durable (`offsets::adoption`).
//!
//! **Tests**  `chaos/live/python/kafka/regions.py`, `chaos/live/python/amqp/stream_regions.py`.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::{TopicLog, origin_offset};
use crate::replication::links::replicas::Replica;
use crate::replication::links::send;
use crate::replication::sync_frames::OffsetReport;
use api::leader_epoch::{self, LeaderEpochs};
use base::lazy_box::LazyBox;
use base::{Mono, RegionId, RegionName};
use context::BrokerContext;
use context::primary::Routing;
use std::borrow::Cow;
use std::time::Duration;
use wire::region::RegionFrame;

const INTERVAL: Duration = Duration::from_secs(1);
const SWITCHOVER_INTERVAL: Duration = Duration::from_millis(5);

/// Decides when to report.
#[derive(Debug, Default)]
pub(crate) struct OffsetSync(LazyBox<State>);

#[derive(Debug, Default)]
struct State {
    /// The ends of the log, the links and the leader epoch of the last report.
    ends: (u64, Option<u64>),
    links: Vec<u64>,
    epoch: i32,
    sent_at: Mono,
    /// Each change is reported twice: the receiver can use the watermark only once its own link has caught up.
    repeats: bool,
    due: Option<Mono>,
    remote_ends: Vec<RemoteEnd>,
}

/// The durable end that a region has reported on a link.
#[derive(Debug)]
struct RemoteEnd {
    region: RegionName,
    link: u64,
    end: Option<u64>,
}

base::untouched!(State);

impl OffsetSync {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.0.due
    }

    pub(crate) fn settle(
        &mut self,
        path: &mut DataPath,
        durable_end: impl FnOnce(&TopicLog) -> Option<u64>,
        env: &mut TopicEnv<'_>,
    ) {
        let log = &mut path.log;
        let links = &path.replication.links;
        if !needs_map(log, env.core) {
            return self.0 = LazyBox::default();
        }
        let state = self.0.or_default();
        let end = log.track_offsets().layout().end();
        let durable_end = durable_end(log);
        let epoch = leader_epoch::current(env.core.directory.primary(log.name().namespace()));
        let numbers = || links.incoming.values().map(|receiver| receiver.link());
        let is_urgent = epoch != state.epoch || !numbers().eq(state.links.iter().copied());
        let has_changed = is_urgent || (end, durable_end) != state.ends;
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
        let sent_at = env.now.mono;
        let due = has_changed.then(|| env.now.mono + INTERVAL);
        let ends = (end, durable_end);
        let remote_ends = std::mem::take(&mut state.remote_ends);
        *state = State { ends, links: numbers().collect(), epoch, sent_at, repeats: has_changed, due, remote_ends };
        for ((region, origin), receiver) in links.incoming.iter() {
            if env.core.region_number(region) == Some(*origin) {
                let watermark = log.state().origins.durable(*origin);
                let report = OffsetReport { layout: Cow::Borrowed(map.layout()), watermark, durable_end };
                let payload = report.encode().into();
                send(env.out, region, RegionFrame::AckSyncReply { link: receiver.link(), payload });
            }
        }
    }

    pub(crate) fn handle_report(
        &mut self,
        from: &RegionName,
        link: u64,
        report: OffsetReport<'_>,
        path: &mut DataPath,
        core: &BrokerContext,
    ) {
        let log = &mut path.log;
        let links = &path.replication.links;
        let sent = links.out.get(from).and_then(|link| Some(link.sender.as_ref()?.resume()));
        let complete = sent.filter(|sent| sent.last_forwarded <= report.watermark).map_or(0, |sent| sent.messages_done);
        // A new standby may not know yet that the topic is a stream. If that is empty, only the report has its end.
        if origin_offset::has_one_writer(log, core) {
            log.track_offsets();
        }
        if let Some(region) = core.region_number(from) {
            log.record_remote_offsets(region, report.layout.into_owned(), complete);
        }
        let ends = &mut self.0.or_default().remote_ends;
        ends.retain(|known| known.region != *from);
        ends.reserve_exact(1);
        ends.push(RemoteEnd { region: from.clone(), link, end: report.durable_end });
    }

    /// The offsets at the end of the log that the target of a switchover would use again after a crash.
    pub(crate) fn unstored_in(&self, region: &RegionName, path: &DataPath, core: &BrokerContext) -> u64 {
        let log = &path.log;
        let links = &path.replication.links;
        let target = core.primary_record(log.name().namespace()).and_then(|record| record.to.as_ref());
        // Only a report on its own link tells the target this end.
        let is_told = links.incoming.keys().any(|(from, _)| from == region) && origin_offset::has_one_writer(log, core);
        let Some(Replica::Open { link, .. }) = links.replicas.get(region).filter(|_| target == Some(region) && is_told)
        else {
            return 0;
        };
        let there = self.0.remote_ends.iter().find(|known| known.region == *region && known.link == *link);
        let here = log.state().offsets.as_ref().map_or(0, |map| map.layout().end());
        there.and_then(|known| known.end).map_or(0, |end| here.saturating_sub(end))
    }
}

fn needs_map(log: &TopicLog, core: &BrokerContext) -> bool {
    !log.settings().remote_regions.is_empty() && origin_offset::is_tracked(log, core)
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
    let map = log.offset_map();
    // Exact copies never give one offset to two records.
    let own = match log.copy_role() {
        Some(_) => log.last_conversion().filter(|conversion| epoch < conversion.leader_epoch)?.region(),
        None => core.options.region,
    };
    if map.is_none() && !needs_map(log, core) {
        return None;
    }
    // A request that has waited for the topic to load comes before its map. All of its records may then be new to the consumer.
    let end = |(region, points): (RegionId, usize)| {
        map.map_or(start, |map| match map.divergence(region, points, start) {
            // The log may end with a gap, in which a consumer has nothing to skip.
            end if end >= map.layout().end() && log.copy_role().is_none() => end.max(log.state().next_index),
            first => first,
        })
    };
    match leader_epoch::source(epoch) {
        Some(source) => (source.0 != own).then(|| end(source)),
        // It last read before the namespace had a primary region, and after a failover it may be from anywhere.
        None if epoch == 0 && core.directory.primary(log.name().namespace())?.term > 0 => {
            log.settings().remote_regions.iter().filter_map(|name| Some(end((core.region_number(name)?, 0)))).min()
        }
        None => None,
    }
}
