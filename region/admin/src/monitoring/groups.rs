//! Collects the lag of Kafka's groups for `/metrics`. It loads coordinators, because a group whose consumers are all down matters most.

use crate::handler::forwarding::best_effort;
use crate::handler::step::{Context, Next};
use crate::kafka_groups::kafka_command;
use crate::kafka_groups::lag::{Detail, Survey};
use crate::metrics::groups::GroupMetrics;
use api::admin_command::AdminReply;
use api::group::coordinator_topic;
use api::group_admin::{KafkaOp, KafkaReply, Selection};
use base::{TenantName, TopicName};
use membership::Owner;
use std::time::Duration;

/// The state of groups that one page covers, in equal shares for the namespaces. It bounds both the series and the work.
const STATE_BYTES_MAX: usize = 2 << 20;
const TENANT_STATE_BYTES_MAX: usize = 256 << 10;
/// For each of four steps, so that a failed node does not time out the scrapes of the others.
const STEP_TIME_MAX: Duration = Duration::from_secs(1);

/// Continues with `None` if this node has no coordinator.
pub(super) fn collect(
    context: &Context<'_>,
    tenant: Option<&TenantName>,
    then: impl FnOnce(Option<GroupMetrics>) -> Next + Send + 'static,
) -> Next {
    let all = context.directory().namespaces().filter(|(name, _)| tenant.is_none_or(|own| name.tenant() == own));
    let all = all.filter_map(|(namespace, _)| coordinator_topic(namespace));
    let own: Vec<TopicName> =
        all.filter(|topic| context.directory().has_topic(topic) && !is_remote(context, topic)).collect();
    let bytes_max = if tenant.is_some() { TENANT_STATE_BYTES_MAX } else { STATE_BYTES_MAX };
    let Some(share) = bytes_max.checked_div(own.len()) else { return then(None) };
    let commands = own.iter().map(|topic| kafka_command(topic.clone(), KafkaOp::Inspect(Selection::Within(share))));
    best_effort(context.core, commands.collect(), STEP_TIME_MAX, |context, replies| {
        let (mut survey, mut left_out, mut unavailable) = (Survey::default(), 0, 0);
        for (topic, reply) in own.into_iter().zip(replies).filter(|(topic, _)| !is_remote(context, topic)) {
            match reply {
                AdminReply::Kafka(KafkaReply::Groups(page)) => {
                    left_out += page.left_out;
                    page.groups
                        .into_iter()
                        .for_each(|group| survey.add(context, topic.namespace(), group, |_, _| true));
                }
                _ => unavailable += 1,
            }
        }
        survey.run(context, Detail::Lag, STEP_TIME_MAX, move |groups| {
            then(Some(GroupMetrics { groups, left_out, unavailable }))
        })
    })
}

fn is_remote(context: &Context<'_>, topic: &TopicName) -> bool {
    matches!(context.core.owner_of(topic), Owner::Remote(shard) if !context.core.options.is_on_this_node(shard))
}
