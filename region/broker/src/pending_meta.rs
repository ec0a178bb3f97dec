//! A broker component's pending metadata requests and their continuations.
//!
//! Each component sends requests under its own owner id and keeps a continuation for each; the broker routes responses by that
//! id.
//!
//! **Invariants**
//! - I1  each request has a unique sequence number, and its continuation is taken once.
//! - I2  at most `max` requests are pending; a further one is not sent, and its continuation is returned.
//! - I3  the requests made for one tenant leave room for those of others.
//!
//! **Out of scope**  Timeouts and retries (`node`): each request gets exactly one response, possibly `Unavailable`.

use api::budget::TenantBudget;
use api::io::BrokerEffect;
use base::{OwnerId, RequestId, TenantName};
use context::outbox::Outbox;
use meta_api::MetaRequest;
use std::collections::BTreeMap;

/// The pending requests of one component, each with a continuation `T`.
#[derive(Debug)]
pub(crate) struct PendingMeta<T> {
    owner: OwnerId,
    max: usize,
    last: u64,
    by_seq: BTreeMap<u64, (Option<TenantName>, T)>,
    shares: TenantBudget<TenantName>,
}

impl<T> PendingMeta<T> {
    pub(crate) fn new(owner: OwnerId, max: usize) -> Self {
        Self { owner, max, last: 0, by_seq: BTreeMap::new(), shares: TenantBudget::new(max as u64 * 2 / 3) }
    }

    /// Sends a metadata request with the continuation `then`.
    ///
    /// # Errors
    /// `then` itself if too many requests are pending (I2).
    pub(crate) fn send(&mut self, request: MetaRequest, then: T, out: &mut Outbox) -> Result<(), T> {
        self.send_for(None, request, then, out)
    }

    /// Like `send`, counted towards a tenant's share.
    ///
    /// # Errors
    /// `then` itself if too many requests are pending, in total (I2) or for this tenant (I3).
    pub(crate) fn send_for(
        &mut self,
        tenant: Option<TenantName>,
        request: MetaRequest,
        then: T,
        out: &mut Outbox,
    ) -> Result<(), T> {
        if self.is_full() || tenant.as_ref().is_some_and(|tenant| !self.shares.try_take(tenant, 1)) {
            return Err(then);
        }
        self.last += 1;
        let before = self.by_seq.insert(self.last, (tenant, then));
        assert!(before.is_none(), "PendingMeta I1: request {} is new", self.last);
        out.effect(BrokerEffect::Meta { id: RequestId::new(self.owner, self.last), request });
        Ok(())
    }

    /// Takes the continuation for a response; `None` if it was cancelled.
    pub(crate) fn take(&mut self, id: RequestId) -> Option<T> {
        debug_assert_eq!(id.owner, self.owner, "the broker routes responses by owner id");
        let (tenant, then) = self.by_seq.remove(&id.seq)?;
        if let Some(tenant) = tenant {
            self.shares.release(&tenant, 1);
        }
        Some(then)
    }

    /// Whether the limit on pending requests is reached.
    pub(crate) fn is_full(&self) -> bool {
        self.by_seq.len() >= self.max
    }

    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.by_seq.values_mut().map(|(_, then)| then)
    }

    /// Cancels the continuations for which `keep` is false; their responses are ignored.
    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        let ended = self.by_seq.extract_if(.., |_, (_, then)| !keep(then));
        for tenant in ended.filter_map(|(_, (tenant, _))| tenant) {
            self.shares.release(&tenant, 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWNER: OwnerId = OwnerId(4);

    fn send(pending: &mut PendingMeta<char>, then: char) -> Result<Option<RequestId>, char> {
        let mut out = Outbox::new();
        pending.send(MetaRequest::Get { key: "/k".to_owned() }, then, &mut out)?;
        Ok(out.take_effects().into_iter().find_map(|effect| match effect {
            BrokerEffect::Meta { id, .. } => Some(id),
            _ => None,
        }))
    }

    #[test]
    fn i1_a_response_finds_its_continuation_once() {
        let mut pending = PendingMeta::new(OWNER, 10);
        let first = send(&mut pending, 'a').unwrap().unwrap();
        let second = send(&mut pending, 'b').unwrap().unwrap();
        assert_eq!((first.owner, second.owner), (OWNER, OWNER));
        assert_eq!(
            (pending.take(second), pending.take(second), pending.take(first)),
            (Some('b'), None, Some('a')),
            "I1"
        );
    }

    #[test]
    fn i3_one_tenant_cannot_fill_the_queue() {
        let mut pending = PendingMeta::new(OWNER, 30);
        let mut out = Outbox::new();
        let mut fill = |pending: &mut PendingMeta<char>, tenant: &str| {
            let tenant = TenantName::parse(tenant).ok();
            let get = MetaRequest::Get { key: "/k".to_owned() };
            (0..).take_while(|_| pending.send_for(tenant.clone(), get.clone(), 'a', &mut out).is_ok()).count()
        };
        assert_eq!((fill(&mut pending, "acme"), fill(&mut pending, "globex")), (20, 6), "I3");
        pending.take(RequestId::new(OWNER, 1));
        pending.retain(|_| false);
        assert_eq!(fill(&mut pending, "acme"), 20);
    }

    #[test]
    fn i2_a_request_over_the_limit_is_not_sent() {
        let mut pending = PendingMeta::new(OWNER, 2);
        let first = send(&mut pending, 'a').unwrap().unwrap();
        send(&mut pending, 'b').unwrap();
        assert_eq!((send(&mut pending, 'c'), pending.is_full()), (Err('c'), true), "I2");
        pending.retain(|then| *then != 'a');
        assert_eq!((pending.take(first), pending.is_full()), (None, false));
        assert!(send(&mut pending, 'c').is_ok());
    }
}
