//! Carries messages between transaction coordinators and topics to the node that owns their destination.
//!
//! A message is dropped if its destination has no owner or has moved. Its sender repeats it. The messages of transaction logs go
//! to other regions too (ADR 0065).

use crate::broker_message::BrokerMessage;
use crate::router::TopicRouter;
use api::commit_log::CommitSignal;
use api::confirmation::producer_outcome_needs_confirmation;
use api::event::ClientEvent;
use api::io::{BrokerEffect, ConnId};
use api::producer_txn::ProducerTxnResponse;
use api::txn::{Signal, TxnMessage};
use api::txn_log::LogSignal;
use base::{NodeId, RegionName, TopicName};
use context::BrokerContext;
use context::outbox::Outbox;
use membership::Owner;
use std::collections::BTreeMap;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;
use wire::region::RegionMessage;

/// Messages in one frame between nodes.
const FRAME_MESSAGES_MAX: usize = 256;

/// The messages for other nodes that arose in the current step.
#[derive(Debug, Default)]
pub(crate) struct TxnRouting {
    outgoing: BTreeMap<NodeId, Vec<TxnMessage>>,
}

impl TxnRouting {
    pub(crate) fn route(&mut self, message: TxnMessage, router: &mut TopicRouter<'_>) {
        match message.signal {
            Signal::Response(to, _) if to.node == router.core.options.node => return deliver(message, router),
            Signal::Response(to, ref outcome) if producer_outcome_needs_confirmation(outcome) => {
                return router.out.effect_if_confirmed(frame_for(to.node, vec![message]));
            }
            Signal::Response(to, _) => return self.outgoing.entry(to.node).or_default().push(message),
            _ => (),
        }
        let Some(to) = message.destination() else { return };
        let Some(region) = region_of(&message, &to, router.core) else { return };
        if *region != router.core.options.region_name {
            // Names and numbers always serialise.
            let message =
                RegionMessage::Transaction { message: serde_json::to_vec(&message).unwrap_or_default().into() };
            return router.out.send_message(region.clone(), router.core.options.region, message);
        }
        if router.core.directory.namespace(to.namespace()).is_none() {
            let reason = format!("namespace {} does not exist", to.namespace());
            return TopicCall::Txn(Box::new(message)).reject(api::event::ErrorCode::TopicNotFound, &reason, router.out);
        }
        match router.core.owner_of(&to) {
            Owner::Local { .. } => deliver(message, router),
            Owner::Remote(node) if message.signal.may_be_large() => router.out.effect(frame_for(node, vec![message])),
            Owner::Remote(node) if router.core.is_format_6_enabled() => {
                self.outgoing.entry(node).or_default().push(message)
            }
            Owner::Remote(_) => (),
            Owner::Unowned => {
                if let Some(bundle) = router.core.bundle_of(&to) {
                    router.with_bundles(|bundles, env| bundles.assign(&bundle, env));
                }
                // A request that one coordinator passes to another would otherwise wait for the client's time-out.
                if matches!(&message.signal, Signal::Request(call) if !call.is_implicit()) {
                    let code = api::event::ErrorCode::CoordinatorNotFound;
                    TopicCall::Txn(Box::new(message)).reject(code, "the coordinator is loading; try again", router.out);
                }
            }
        }
    }

    /// Handles the content of a [`RegionMessage::Transaction`]. It is dropped if the two regions disagree on the primary.
    pub(crate) fn receive_from_region(&mut self, content: &[u8], router: &mut TopicRouter<'_>) {
        let Ok(message) = serde_json::from_slice::<TxnMessage>(content) else { return };
        let core = &router.core;
        let region = message.destination().and_then(|to| region_of(&message, &to, core));
        if message.log.is_some() && region == Some(&core.options.region_name) {
            self.route(message, router);
        }
    }

    pub(crate) fn flush(&mut self, out: &mut Outbox) {
        while let Some((to, messages)) = self.outgoing.pop_first() {
            let mut messages = messages.into_iter();
            while messages.len() > 0 {
                out.effect(frame_for(to, messages.by_ref().take(FRAME_MESSAGES_MAX).collect()));
            }
        }
    }
}

/// The region in which a message's destination serves; `None` if that region is not known.
fn region_of<'a>(message: &TxnMessage, to: &TopicName, core: &'a BrokerContext) -> Option<&'a RegionName> {
    let own = &core.options.region_name;
    match &message.signal {
        Signal::Log(signal) if signal.is_of_pass() => return Some(own),
        Signal::Log(signal) => {
            if let LogSignal::Reply(region, _) = **signal {
                return if region == core.options.region { Some(own) } else { core.region_names.get(&region) };
            }
        }
        Signal::Request(_) => return Some(own),
        _ => (),
    }
    let is_copied = message.log.is_some() && core.log_copies(to.namespace()).is_some();
    Some(core.directory.protected_primary(to.namespace()).filter(|_| is_copied).unwrap_or(own))
}

fn frame_for(to: NodeId, messages: Vec<TxnMessage>) -> BrokerEffect {
    BrokerMessage::Transactions(messages).into_effect(to)
}

/// Delivers the messages of a frame from another node.
pub(crate) fn receive(messages: Vec<TxnMessage>, router: &mut TopicRouter<'_>) {
    for message in messages {
        deliver(message, router);
    }
}

fn deliver(message: TxnMessage, router: &mut TopicRouter<'_>) {
    if let Signal::Response(to, outcome) = message.signal {
        let response = ProducerTxnResponse { request_id: to.request_id, outcome };
        return router.out.emit(ConnId(to.conn), ClientEvent::ProducerTxn(Box::new(response)));
    }
    let Some(to) = message.destination() else { return };
    // A Kafka producer adds a partition or a group before anything else has created its log.
    let is_first_use = match &message.signal {
        Signal::Register(wanted) if wanted.producer.is_some() => {
            to.is_group_coordinator() || router.core.is_existing_partition(&to)
        }
        Signal::Commit(signal) => to.is_group_coordinator() || matches!(**signal, CommitSignal::Record(_)),
        Signal::Log(signal) => to.is_group_coordinator() && matches!(**signal, LogSignal::Parts(..)),
        _ => false,
    };
    let is_of_pass = matches!(&message.signal, Signal::Log(signal) if signal.is_of_pass());
    // A coordinator that was deleted starts empty, and aborts what topics still know of it.
    let create = match (message.is_for_coordinator() && !is_of_pass) || is_first_use {
        true => CreateTopic::IfAbsent { properties: BTreeMap::new() },
        false => CreateTopic::Never,
    };
    router.call(&to, create, TopicCall::Txn(Box::new(message)));
}
