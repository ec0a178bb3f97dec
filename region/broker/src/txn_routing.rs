//! Carries messages between transaction coordinators and topics to the node that owns their destination.
//!
//! A message is dropped if its destination has no owner or has moved. Its sender repeats it.

use crate::broker_message::BrokerMessage;
use crate::router::TopicRouter;
use api::commit_log::CommitSignal;
use api::confirmation::producer_outcome_needs_confirmation;
use api::event::ClientEvent;
use api::io::{BrokerEffect, ConnId};
use api::producer_txn::ProducerTxnResponse;
use api::txn::{Signal, TxnMessage};
use base::NodeId;
use context::outbox::Outbox;
use membership::Owner;
use std::collections::BTreeMap;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;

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
        if router.core.directory.namespace(to.namespace()).is_none() {
            let reason = format!("namespace {} does not exist", to.namespace());
            return TopicCall::Txn(Box::new(message)).reject(api::event::ErrorCode::TopicNotFound, &reason, router.out);
        }
        match router.core.owner_of(&to) {
            Owner::Local { .. } => deliver(message, router),
            Owner::Remote(node) if matches!(&message.signal, Signal::Commit(signal) if signal.may_be_large()) => {
                router.out.effect(frame_for(node, vec![message]))
            }
            Owner::Remote(node) if router.core.is_format_6_enabled() => {
                self.outgoing.entry(node).or_default().push(message)
            }
            Owner::Remote(_) => (),
            Owner::Unowned => {
                if let Some(bundle) = router.core.bundle_of(&to) {
                    router.with_bundles(|bundles, env| bundles.assign(&bundle, env));
                }
            }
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
        _ => false,
    };
    // A coordinator that was deleted starts empty, and aborts what topics still know of it.
    let create = match message.is_for_coordinator() || is_first_use {
        true => CreateTopic::IfAbsent { properties: BTreeMap::new() },
        false => CreateTopic::Never,
    };
    router.call(&to, create, TopicCall::Txn(Box::new(message)));
}
