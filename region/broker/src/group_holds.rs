//! Carries the messages of `topic::log::group_hold` between a topic and its namespace's group coordinator.

use crate::broker_message::BrokerMessage;
use crate::router::TopicRouter;
use api::admin_command::TopicOp;
use api::group::coordinator_topic;
use api::group_admin::{HoldMessage, KafkaOp};
use api::io::AdminId;
use base::TopicName;
use membership::Owner;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;

fn destination(message: &HoldMessage) -> Option<TopicName> {
    match message {
        HoldMessage::Request { log, .. } => coordinator_topic(log.namespace()),
        HoldMessage::Response { log, .. } => Some(log.clone()),
    }
}

pub(crate) fn route(message: HoldMessage, router: &mut TopicRouter<'_>) {
    let Some(topic) = destination(&message) else { return };
    match router.core.owner_of(&topic) {
        Owner::Local { .. } => deliver(&topic, message, router),
        Owner::Remote(to) => router.out.effect(BrokerMessage::GroupHold(message).into_effect(to)),
        Owner::Unowned => {
            if let Some(bundle) = router.core.bundle_of(&topic) {
                router.with_bundles(|bundles, env| bundles.assign(&bundle, env));
            }
        }
    }
}

pub(crate) fn receive(message: HoldMessage, router: &mut TopicRouter<'_>) {
    if let Some(topic) = destination(&message) {
        deliver(&topic, message, router);
    }
}

/// A request loads the coordinator; a response loads nothing.
fn deliver(topic: &TopicName, message: HoldMessage, router: &mut TopicRouter<'_>) {
    let is_request = matches!(message, HoldMessage::Request { .. });
    if router.topics.has(topic) || (is_request && router.core.directory.has_topic(topic)) {
        let op = TopicOp::Kafka(Box::new(KafkaOp::Hold(message)));
        router.call(topic, CreateTopic::Never, TopicCall::Admin { id: AdminId(0), op });
    }
}
