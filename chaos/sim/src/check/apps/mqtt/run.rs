//! What the checks can conclude from a history: which responses are binding, and which messages a subscription must get.

use crate::history::apps::mqtt::{Confirmation, Message, Moment, MqttHistory, Request, Subscription, matches};
use crate::history::operations::{Action, Operations};
use crate::queue::{SECOND, Time};
use std::collections::BTreeMap;

/// SUBSCRIBE and UNSUBSCRIBE wait for earlier messages for 5 s, on a clock that may run twice as fast.
const ORDERED_WITHIN: Time = 2 * SECOND;

pub(super) struct Run<'a> {
    pub(super) history: &'a MqttHistory,
    pub(super) operations: &'a Operations,
    /// The index of the first delivery, by session and message.
    first_deliveries: BTreeMap<(usize, usize), usize>,
}

/// Whether a SUBSCRIBE or UNSUBSCRIBE certainly took effect after all earlier messages.
pub(super) fn is_ordered(request: &Request) -> bool {
    !request.was_repeated && request.confirmed.is_some_and(|done| done.at.time < request.sent.time + ORDERED_WITHIN)
}

impl<'a> Run<'a> {
    pub(super) fn new(history: &'a MqttHistory, operations: &'a Operations) -> Self {
        let mut first_deliveries = BTreeMap::new();
        for (index, delivery) in history.deliveries.iter().enumerate() {
            first_deliveries.entry((delivery.session, delivery.message)).or_insert(index);
        }
        Self { history, operations, first_deliveries }
    }

    pub(super) fn first_delivery(&self, session: usize, message: usize) -> Option<usize> {
        self.first_deliveries.get(&(session, message)).copied()
    }

    pub(super) fn client_id(&self, session: usize) -> &str {
        &self.history.sessions[session].client_id
    }

    /// Whether the known faults that need a disturbed node or topic are accepted at this step.
    pub(super) fn accepts_known_faults(&self, step: u64) -> bool {
        let is_disturbed = self.operations.first_node_fault_step.is_some_and(|first| first <= step)
            || self.operations.between(0, step).any(|action| !action.is_move());
        is_disturbed && !self.history.is_strict
    }

    /// Whether the clients of two regions share their sessions.
    pub(super) fn is_same_service(&self, region: usize, other: usize) -> bool {
        self.history.has_primary || region == other
    }

    /// Whether all regions had a confirmed change by this step.
    pub(super) fn is_replicated(&self, change: Confirmation, step: u64) -> bool {
        self.history.replication_checks.iter().any(|check| {
            change.at <= check.sent
                && check.confirmed.is_some_and(|done| done.region == change.region && done.at.step <= step)
        })
    }

    /// The confirmation of a request, unless a failover may have undone its effect.
    pub(super) fn durable(&self, request: &Request) -> Option<Confirmation> {
        let confirmed = request.confirmed?;
        let may_be_undone = self.operations.list.iter().any(|operation| {
            matches!(operation.action, Action::Failover { to } if to != confirmed.region)
                && operation.end_step.is_none_or(|end| confirmed.opened_step <= end)
                && !self.is_replicated(confirmed, operation.start_step)
        });
        (!may_be_undone || self.operations.is_lossless).then_some(confirmed)
    }

    pub(super) fn is_durable_by(&self, request: &Request, moment: Moment) -> bool {
        self.durable(request).is_some_and(|confirmed| confirmed.at <= moment)
    }

    /// Whether a message was certainly routed while the subscription existed, and matched it.
    pub(super) fn must_match(&self, subscription: &Subscription, message: &Message) -> bool {
        let is_excluded = subscription.no_local && message.session == Some(subscription.session);
        if is_excluded || !matches(&subscription.filter, &message.topic) {
            return false;
        }
        let Some(stored) = self.durable(&message.publish) else { return false };
        let follows_message = |unsubscribe: Request| {
            stored.at <= unsubscribe.sent
                && is_ordered(&unsubscribe)
                && self.durable(&unsubscribe).is_some_and(|done| self.is_same_service(done.region, stored.region))
        };
        self.is_durable_by(&subscription.subscribe, message.publish.sent)
            && subscription.unsubscribe.is_none_or(follows_message)
    }

    /// The messages that a subscription must get at least once while its session lasts.
    pub(super) fn owed(&self, subscription: &Subscription) -> impl Iterator<Item = (usize, &Message)> {
        self.history.messages.iter().enumerate().filter(move |(_, message)| {
            subscription.qos > 0
                && message.payload_bytes > 0
                && message.expiry_s.is_none()
                && self.must_match(subscription, message)
        })
    }

    /// The sessions that divide the messages of a subscription.
    pub(super) fn members(&self, subscription: &Subscription) -> Vec<usize> {
        if !subscription.is_shared {
            return vec![subscription.session];
        }
        let region = |one: &Subscription| self.history.sessions[one.session].region;
        let is_member = |other: &&Subscription| {
            other.is_shared
                && other.filter == subscription.filter
                && self.is_same_service(region(other), region(subscription))
        };
        self.history.subscriptions.iter().filter(is_member).map(|member| member.session).collect()
    }
}
