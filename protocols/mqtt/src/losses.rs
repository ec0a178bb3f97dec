//! Reports lost and repeated messages in the server's log, at a limited rate.

use crate::namespace::Namespace;
use base::Mono;
use service::Env;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(10);
const CAUSES: usize = 7;

/// The total of each cause, with what happened and the remedy.
fn totals(ns: &Namespace) -> [(u64, &'static str); CAUSES] {
    [
        (ns.queues.dropped, "were dropped at a limit of queued bytes; delete abandoned sessions, or read faster"),
        (ns.queues.lost, "of offline sessions were in a part of the state topic that was given up as lost"),
        (ns.retained.dropped, "were not retained at the limit of retained messages; delete some"),
        (ns.counters.too_large, "exceeded the Maximum Packet Size of a subscriber; raise it, or send smaller ones"),
        (ns.counters.skipped, "of other protocols were skipped; use an MQTT topic name as the key, and at most 30 MiB"),
        (ns.wills.refused, "were wills that the topic refused as too large; send smaller ones, or raise message-size"),
        (ns.log.maybe_repeated, "or more may be delivered twice after a restore or a change of the primary region"),
    ]
}

fn describe_holder(ns: &Namespace, holder: u64) -> Option<String> {
    let session = ns.sessions.get(holder).map(|session| ("client id", &session.record.client_id));
    let (kind, name) = session.or_else(|| Some(("shared subscription", &ns.groups.get(holder)?.name)))?;
    Some(format!(" (the last one of {kind} {:?})", format!("{name:.200}")))
}

#[derive(Default)]
pub(crate) struct LossLog {
    reported: [u64; CAUSES],
    quiet_until: Mono,
}

impl LossLog {
    pub(crate) fn next_deadline(&self, ns: &Namespace) -> Option<Mono> {
        (totals(ns).map(|(total, _)| total) != self.reported).then_some(self.quiet_until)
    }

    pub(crate) fn advance(&mut self, ns: &Namespace, env: &mut dyn Env) {
        if self.next_deadline(ns).is_some_and(|at| at <= env.now().mono) {
            self.flush(ns, env);
        }
    }

    pub(crate) fn flush(&mut self, ns: &Namespace, env: &mut dyn Env) {
        self.quiet_until = env.now().mono + INTERVAL;
        let mut holder = describe_holder(ns, ns.queues.last_dropped_from);
        for ((total, text), reported) in totals(ns).into_iter().zip(&mut self.reported) {
            // Only the first cause has a holder.
            let count = total - std::mem::replace(reported, total);
            let holder = holder.take().unwrap_or_default();
            if count > 0 {
                env.warn(format!("{count} messages{holder} {text}"));
            }
        }
    }
}
