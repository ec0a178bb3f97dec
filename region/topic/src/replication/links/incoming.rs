//! Receiving side of geo-replication.
//!
//! Connects the receiver state machines (`link`) to this topic's log: one receiver per sending region and origin region.
//!
//! **Out of scope**  Sending links (`links`, `backfill`).

use crate::TopicEnv;
use crate::call::LinkKind;
use crate::log::TopicLog;
use crate::replication::links::{Links, send, send_all};
use base::error_text::LinkRefusal;
use base::{Effects, RegionName};
use context::outbox::TopicEvent;
use link::cursors::{PositionMap, PositionMapAck};
use link::{LinkReceiver, ReceiverOptions};
use wire::region::RegionFrame;

impl Links {
    /// Handles a region's report of where it stored the entries of other regions.
    pub(crate) fn handle_remote_positions(
        &mut self,
        from: &RegionName,
        link: u64,
        positions: PositionMap,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(region) = env.core.region_number(from) else { return };
        let remote = log.record_remote_positions(region, positions);
        let payload = PositionMapAck(remote.last_local()).encode().into();
        send(env.out, from, RegionFrame::AckSyncReply { link, payload });
        self.apply_remote_positions(from, log, env);
    }

    /// Rejects a frame of a link attempt that has no receiver; the sender opens a new attempt.
    pub(crate) fn reject_attempt(&mut self, from: &RegionName, link: u64, env: &mut TopicEnv<'_>) {
        self.incoming.retain(|(sender, _), receiver| sender != from || !receiver.is_superseded_by(link));
        let reason = "this attempt has no receiver any more; open the link again".to_owned();
        send(env.out, from, RegionFrame::Refused { link, retry: true, reason });
    }

    /// Acknowledges a replicated entry that became durable to the senders of its origin's entries.
    pub(crate) fn handle_link_stored(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        for ((from, _), receiver) in &mut self.incoming {
            let mut fx = Effects::new();
            receiver.handle_persisted(log.link_watermarks(), &mut fx);
            send_all(env.out, from, fx);
        }
    }

    /// The remote sender ended its link.
    pub fn handle_link_closed(&mut self, from: &RegionName, link: u64) {
        if let Some(key) = self.incoming_key(from, link) {
            self.incoming.remove(&key);
        }
    }

    /// Handles a remote region's request to open a link for this topic; true if it is accepted.
    pub(crate) fn handle_link_open(
        &mut self,
        from: &RegionName,
        number: u64,
        kind: &LinkKind,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let mut refuse = |retry, reason| send(env.out, from, RegionFrame::Refused { link: number, retry, reason });
        let Some(sender) = env.core.region_number(from) else {
            refuse(true, format!("region {from} has no number here; run `meridian geo connect` first"));
            return false;
        };
        let region = if let LinkKind::Backfill(origin) = kind { *origin } else { sender };
        let key = (from.clone(), region);

        // A late request from an abandoned attempt gets no response. A repeated one of the current attempt gets it again.
        if self.incoming.get(&key).is_some_and(|old| !old.is_replaced_by(number) && old.link() != number) {
            return false;
        }
        if region == env.core.options.region {
            refuse(false, "this region does not accept its own entries from another region".to_owned());
            return false;
        }
        if !log.settings().replicates_with(from) {
            refuse(true, LinkRefusal::no_longer_replicated_text(log.name().namespace(), from));
            return false;
        }
        if log.must_reopen_to_replicate() {
            refuse(true, "the topic reopens to start replication".to_owned());
            return false;
        }
        if let Err(reason) = check_copy(kind, log) {
            refuse(true, reason);
            return false;
        }

        let mut fx = Effects::new();
        let incarnation = log.record().incarnation;
        let options = ReceiverOptions::standard();
        let receiver = LinkReceiver::open(number, region, incarnation, options, log.link_watermarks(), &mut fx);
        receiver.announce_formats(env.core.entry_formats(), &mut fx);
        self.incoming.insert(key, receiver);
        env.out.notify(TopicEvent::LinkAccepted {
            slot: log.slot(),
            from: from.clone(),
            link: link::link_number(number),
        });

        // The state follows `Opened`, which resets what the sender knows of this replica.
        send_all(env.out, from, fx);
        self.report_replica_state(|region| region == from, env.out, log);
        self.report_properties(|region| region == from, log, env);
        self.report_presence(from, env.out);
        true
    }
}

/// Both regions must agree on whether the standbys are exact copies, and of which primary.
fn check_copy(kind: &LinkKind, log: &TopicLog) -> Result<(), String> {
    match (kind, log.copy_role()) {
        (LinkKind::Own | LinkKind::Backfill(_), None) => Ok(()),
        (LinkKind::Copy(offer), Some(role)) if (offer.tenure, offer.primary) == (role.tenure, role.primary) => Ok(()),
        _ => Err(format!("the two regions do not agree yet on the primary region of {}", log.name().namespace())),
    }
}
