//! A standby's request to the primary. It is sent on each new attempt of the standby's link, and again after growing pauses.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::replication::links::send;
use base::Mono;
use bytes::Bytes;
use std::time::Duration;
use wire::region::RegionFrame;

const RESEND_MIN: Duration = Duration::from_millis(500);
const RESEND_MAX: Duration = Duration::from_secs(8);
/// A large request may still be on its way, so its pause is longer by the time that it takes at this rate.
const BYTES_PER_MS: u64 = 100;

#[derive(Debug)]
pub(super) struct RepeatedRequest {
    pub(super) since: Mono,
    /// The attempt of the link that has carried it, and when it is sent again.
    sent: Option<(u64, Mono)>,
}

impl RepeatedRequest {
    pub(super) fn new(now: Mono) -> Self {
        Self { since: now, sent: None }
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
        if self.sent.is_none_or(|(used, resend_at)| used != link || resend_at <= now) {
            let payload = payload();
            let transfer = Duration::from_millis(payload.len() as u64 / BYTES_PER_MS);
            self.sent = Some((link, now + now.since(self.since).clamp(RESEND_MIN, RESEND_MAX) + transfer));
            send(env.out, to, RegionFrame::AckSync { link, payload });
        }
    }
}
