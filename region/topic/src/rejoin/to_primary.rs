//! A standby's request to the primary. It is sent on each new attempt of the standby's link, and again after growing pauses.
//!
//! The request or its response is large, so it waits for room among the shard's bulk transfers.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::replication::links::send_in;
use base::Mono;
use bytes::Bytes;
use std::time::Duration;
use wire::region::RegionFrame;

const RESEND_MIN: Duration = Duration::from_millis(500);
const RESEND_MAX: Duration = Duration::from_secs(8);
/// A large request may still be on its way, so its pause is longer by the time that it takes at this rate.
const BYTES_PER_MS: u64 = 100;
const ROOM_RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct RepeatedRequest {
    pub(super) since: Mono,
    /// The size that the response may have, if that is large.
    response_bytes: u64,
    /// The attempt of the link that has carried it or is to carry it, and when it is sent next.
    sent: Option<(u64, Mono)>,
}

impl RepeatedRequest {
    pub(super) fn new(now: Mono, response_bytes: u64) -> Self {
        Self { since: now, response_bytes, sent: None }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.sent.map(|(_, resend_at)| resend_at)
    }

    pub(super) fn send_if_due(&mut self, payload: impl FnOnce() -> Bytes, path: &DataPath, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let primary = path.log.copy_role().and_then(|role| env.core.region_names.get(&role.primary));
        let streaming = |to| Some((to, path.replication.links.out.get(to)?.sender.as_ref()?.streaming_link()?));
        let Some((to, link)) = primary.and_then(streaming) else {
            self.sent = None;
            return;
        };
        if self.sent.is_some_and(|(used, resend_at)| used == link && now < resend_at) {
            return;
        }
        if !env.limits.bulk_transfers.has_room(now) {
            self.sent = Some((link, now + ROOM_RETRY_INTERVAL));
            return;
        }

        let payload = payload();
        let bytes = payload.len() as u64 + self.response_bytes;
        let transfer = Duration::from_millis(bytes / BYTES_PER_MS);
        let resend_at = now + now.since(self.since).clamp(RESEND_MIN, RESEND_MAX) + transfer;
        self.sent = Some((link, resend_at));
        env.limits.bulk_transfers.start(path.log.slot(), bytes, resend_at);
        send_in(path.replication.links.group, env.out, to, RegionFrame::AckSync { link, payload });
    }
}
