//! Confirms that this node has not been replaced, for the responses that the outbox holds (ADR 0040).
//!
//! Another node takes a bundle only after its owner was declared down, which deletes the owner's liveness record. So one
//! linearizable read of that record confirms all bundles.
//!
//! **Tests**  `tests/replaced.rs`.

use api::io::BrokerEffect;
use base::{Mono, RequestId};
use context::BrokerContext;
use context::outbox::Outbox;
use context::owners::Component;
use meta_api::{MetaEvent, MetaRequest, MetaResponse};
use std::time::Duration;
use tenancy::keys;

const RETRY_DELAY: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(crate) struct Confirmations {
    /// The version of this process's liveness record. It comes from the watch, so the view has every earlier change of owners.
    liveness: Option<u64>,
    /// The held responses must be discarded.
    is_lost: bool,
    /// When to repeat a read that failed.
    retry_at: Option<Mono>,
}

impl Confirmations {
    /// Follows this node's liveness record; call it after the view has applied the change.
    pub(crate) fn handle_change(&mut self, event: &MetaEvent, core: &BrokerContext) {
        let me = core.options.node.node();
        if !core.options.shared || !event.key.starts_with(keys::ALIVE) || event.key != keys::alive_key(me) {
            return;
        }
        let alive = core.cluster.view().and_then(|view| view.alive(me));
        let is_this_process = alive.is_some_and(|(incarnation, _)| incarnation == core.options.incarnation);
        let liveness = (is_this_process && event.value.is_some()).then_some(event.revision);
        self.is_lost |= std::mem::replace(&mut self.liveness, liveness) != liveness;
    }

    /// Records that a bundle was taken from this node.
    pub(crate) fn record_loss(&mut self) {
        self.is_lost = true;
    }

    /// Whether the held responses must be discarded; true once for each loss.
    pub(crate) fn take_loss(&mut self) -> bool {
        std::mem::take(&mut self.is_lost)
    }

    /// Sends a read if responses wait for one. A node that is down or isolated serves no topic, and so holds nothing.
    pub(crate) fn settle(&mut self, core: &BrokerContext, out: &mut Outbox) {
        let serves = self.liveness.is_some() && core.cluster.view().is_some_and(|view| !view.is_isolated());
        out.set_confirming(serves && !base::seeded::is_active("PausedOwnerResponds"));
        if let Some(round) = out.begin_confirmation() {
            self.retry_at = None;
            read(round, core, out);
        }
    }

    pub(crate) fn handle_meta(&mut self, now: Mono, id: RequestId, response: &MetaResponse, out: &mut Outbox) {
        if out.current_confirmation() != Some(id.seq) {
            return;
        }
        match response {
            MetaResponse::Value(Some(record)) if Some(record.version) == self.liveness => out.release_confirmed(),
            MetaResponse::Value(_) => self.is_lost = true,
            _ => self.retry_at = Some(now + RETRY_DELAY),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.retry_at
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        if self.retry_at.take_if(|at| *at <= now).is_some()
            && let Some(round) = out.current_confirmation()
        {
            read(round, core, out);
        }
    }
}

fn read(round: u64, core: &BrokerContext, out: &mut Outbox) {
    let request = MetaRequest::Get { key: keys::alive_key(core.options.node.node()) };
    out.effect(BrokerEffect::Meta { id: RequestId::new(Component::Confirmations.id(), round), request });
}
