//! Carries the messages of `topic::log::group_hold` between a topic and its namespace's group coordinator.
//!
//! Between nodes they use the frame of transaction messages, one in each. A node of an older version drops such a frame.

use crate::router::TopicRouter;
use api::admin_command::TopicOp;
use api::group::coordinator_topic;
use api::group_admin::{HoldMessage, KafkaOp};
use api::io::{AdminId, BrokerEffect};
use base::TopicName;
use membership::Owner;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;

fn destination(message: &HoldMessage) -> Option<TopicName> {
    if message.lowest.is_some() { Some(message.log.clone()) } else { coordinator_topic(message.log.namespace()) }
}

pub(crate) fn route(message: HoldMessage, router: &mut TopicRouter<'_>) {
    let Some(topic) = destination(&message) else { return };
    match router.core.owner_of(&topic) {
        Owner::Local { .. } => deliver(&topic, message, router),
        Owner::Remote(to) => {
            // Names and numbers always serialise.
            let content = serde_json::to_vec(&message).unwrap_or_default().into();
            router.out.effect(BrokerEffect::TxnMessages { to, content });
        }
        Owner::Unowned => {
            if let Some(bundle) = router.core.bundle_of(&topic) {
                router.with_bundles(|bundles, env| bundles.assign(&bundle, env));
            }
        }
    }
}

pub(crate) fn receive(content: &[u8], router: &mut TopicRouter<'_>) {
    if let Ok(message) = serde_json::from_slice(content)
        && let Some(topic) = destination(&message)
    {
        deliver(&topic, message, router);
    }
}

/// A request loads the coordinator; a response loads nothing.
fn deliver(topic: &TopicName, message: HoldMessage, router: &mut TopicRouter<'_>) {
    if router.topics.has(topic) || (message.lowest.is_none() && router.core.directory.has_topic(topic)) {
        let op = TopicOp::Kafka(Box::new(KafkaOp::Hold(message)));
        router.call(topic, CreateTopic::Never, TopicCall::Admin { id: AdminId(0), op });
    }
}
