//! This node's request to stop. The I/O layer repeats it, so the state machine has no timer for it.

use super::AdminApi;
use super::effect::AdminEffect;
use crate::cluster::stopping::{StopKind, attempt_own_stop};
use crate::handler::step::Context;
use crate::{HttpId, HttpResponse};
use base::{Effects, Mono, Now};
use context::BrokerContext;
use membership::View;
use std::time::Duration;

/// The id of the task that checks whether this node may stop. Requests count up from 1.
pub(super) const OWN_STOP: HttpId = HttpId(0);
/// A node that has had no majority for this long adds nothing to its region. An election takes less time.
const ISOLATED_MAX: Duration = Duration::from_secs(10);
/// The reason for the wait is logged at most this often. It names a ledger, and so changes during a repair.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct OwnStop {
    isolated_since: Option<Mono>,
    attempted_at: Mono,
    quiet_until: Mono,
}

impl AdminApi {
    /// Emits [`AdminEffect::Stop`] if the region can do without this node. Call it again until then.
    pub fn request_stop(&mut self, now: Now, kind: StopKind, core: &BrokerContext, fx: &mut Effects<AdminEffect>) {
        let is_isolated = core.cluster.view().is_some_and(View::is_isolated);
        let stop = &mut self.own_stop;
        stop.isolated_since = is_isolated.then(|| stop.isolated_since.unwrap_or(now.mono));
        if stop.isolated_since.is_some_and(|since| since + ISOLATED_MAX <= now.mono) {
            return fx.push(AdminEffect::Stop);
        }
        if self.tasks.values().any(|task| task.http == OWN_STOP) {
            return;
        }

        self.own_stop.attempted_at = now.mono;
        let context = Context { now, core };
        let number = self.next_number();
        self.advance(&context, number, OWN_STOP, attempt_own_stop(&context, kind), fx);
    }
}

impl OwnStop {
    pub(super) fn handle_result(&mut self, response: &HttpResponse, fx: &mut Effects<AdminEffect>) {
        if response.status < 300 {
            return fx.push(AdminEffect::Stop);
        }
        if self.attempted_at >= self.quiet_until {
            self.quiet_until = self.attempted_at + LOG_INTERVAL;
            let body: serde_json::Value = serde_json::from_slice(response.body.whole()).unwrap_or_default();
            let reason = body["reason"].as_str().unwrap_or_default();
            fx.push(AdminEffect::Warn { text: format!("the shutdown waits: {reason}") });
        }
    }
}
