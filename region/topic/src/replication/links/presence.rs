//! The replicas of a topic tell each other whether they are in use, so that they are evicted together (ADR 0074).
//!
//! **States**  A replica: in use ⇄ idle → evicted. An evicted one leaves the links to it half open. Their senders then evict their own
//! replica, or open the link again, which loads it.
//!
//! **Invariants**
//! - I1  two regions get the same seal only from the same loads of their replicas, and of the primary's if they are exact copies.
//! - I2  an exact copy is evicted only after its primary, which knows that it has everything. So equal seals mean equal logs.
//! - I3  a replica that is in use, or has something to send, keeps the others loaded.
//!
//! **Tests**  `region/broker/src/topic_tests/eviction/replicated.rs`.

use crate::log::TopicLog;
use crate::replication::links::{Links, OutLink, send};
use base::{Now, RegionName, Rng};
use context::BrokerContext;
use context::outbox::Outbox;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;
use wire::region::RegionFrame;

/// First byte of an `AckSyncReply` frame that carries a [`Presence`]. Older versions ignore it, and so count as in use.
const MARKER: u8 = 0x73;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Activity {
    #[default]
    InUse,
    Idle,
    Evicted,
}

/// What the receiver of a link reports about its replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    /// A random number that changes with each load.
    load: u64,
    activity: Activity,
}

impl Presence {
    pub(super) fn of_new_load(log: &TopicLog, now: Now) -> Self {
        let random = log.fork_rng("presence").next_u64();
        Self { load: Rng::new(random ^ now.wall_ms).next_u64(), activity: Activity::InUse }
    }

    /// `None` for other contents of an `AckSyncReply` frame.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes.strip_prefix(&[MARKER])?).ok()
    }

    fn encode(&self) -> Vec<u8> {
        // Numbers always serialise.
        [vec![MARKER], serde_json::to_vec(self).unwrap_or_default()].concat()
    }
}

impl OutLink {
    /// The region's report on the attempt that is streaming.
    fn presence(&self) -> Option<Presence> {
        let (link, presence) = self.reported_presence?;
        (self.sender.as_ref()?.streaming_link() == Some(link)).then_some(presence)
    }

    fn activity(&self) -> Activity {
        self.presence().map_or(Activity::InUse, |presence| presence.activity)
    }
}

impl Links {
    /// Tells the other regions if the activity of this replica has changed.
    pub(crate) fn set_activity(&mut self, activity: Activity, out: &mut Outbox) {
        if std::mem::replace(&mut self.presence.activity, activity) != activity {
            self.send_presence(|_| true, out);
        }
    }

    /// Called when a region's link is accepted. That region assumes that this replica is in use.
    pub(super) fn report_presence(&self, to: &RegionName, out: &mut Outbox) {
        if self.presence.activity != Activity::InUse {
            self.send_presence(|region| region == to, out);
        }
    }

    fn send_presence(&self, wanted: impl Fn(&RegionName) -> bool, out: &mut Outbox) {
        for ((region, _), receiver) in self.incoming.iter().filter(|((region, _), _)| wanted(region)) {
            let payload = self.presence.encode().into();
            send(out, region, RegionFrame::AckSyncReply { link: receiver.link(), payload });
        }
    }

    /// Ends the incoming links without the refusal that would make their senders open them again.
    pub(crate) fn report_eviction(&mut self, out: &mut Outbox) {
        self.set_activity(Activity::Evicted, out);
        self.incoming.clear();
    }

    /// Records a report, which may overtake the response that opens its link, or an earlier report.
    pub(crate) fn handle_presence(&mut self, from: &RegionName, link: u64, presence: Presence) {
        let is_own = self.sender_phase(from, link).is_some();
        let Some(out) = self.out.get_mut(from).filter(|_| is_own) else { return };
        let is_outdated = |(known, earlier): (u64, Presence)| {
            known > link || (known == link && earlier.activity == Activity::Evicted)
        };
        if !out.reported_presence.is_some_and(is_outdated) {
            out.reported_presence = Some((link, presence));
        }
    }

    /// The regions whose links are half open.
    pub(crate) fn evicted_regions(&self) -> impl Iterator<Item = &RegionName> {
        self.out.iter().filter(|(_, link)| link.activity() == Activity::Evicted).map(|(region, _)| region)
    }

    /// Whether the other regions allow this replica's eviction (I2, I3). One that is not connected has no say.
    pub(crate) fn allow_eviction(&self, log: &TopicLog, core: &BrokerContext) -> bool {
        let regions = &log.settings().remote_regions;
        let activity = |region: &RegionName| self.out.get(region).map_or(Activity::InUse, OutLink::activity);
        let mut connected = regions.iter().filter(|region| core.is_region_up(region)).peekable();
        let is_alone = connected.peek().is_none();
        let has_followed = primary_of(log, core).is_none_or(|primary| activity(primary) == Activity::Evicted);
        is_alone || (has_followed && connected.all(|region| activity(region) != Activity::InUse))
    }

    /// Names the state that this replica shares with a region's (I1); `None` if that region has not reported on the current link.
    pub fn seal_with(&self, region: &RegionName, log: &TopicLog, core: &BrokerContext) -> Option<NonZeroU64> {
        let load_in = |region: &RegionName| Some(self.out.get(region)?.presence()?.load);
        let of_primary = match primary_of(log, core) {
            Some(primary) if primary != region => load_in(primary)?,
            _ => 0,
        };
        NonZeroU64::new(self.presence.load ^ load_in(region)? ^ of_primary)
    }
}

/// The primary region, if this replica is an exact copy of its log.
fn primary_of<'a>(log: &TopicLog, core: &'a BrokerContext) -> Option<&'a RegionName> {
    core.region_names.get(&log.copy_role().filter(|role| !role.is_primary)?.primary)
}
