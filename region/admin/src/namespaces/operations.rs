//! Operations on all topics of a namespace or bundle, and region-local namespace settings.

use crate::handler::call::Call;
use crate::handler::commands::{command, for_each};
use crate::handler::record::{edit_namespace, update_namespace};
use crate::handler::step::{Context, Next, Step, Then};
use crate::http::response::{ApiError, no_content};
use crate::namespaces::sweep::{Sweep, Work};
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use base::{Domain, SubscriptionName};
use std::sync::Arc;
use tenancy::{BundleRange, ServiceTopic};

/// Commands between two yields. The broker may reply to all of them in one step.
pub(crate) const COMMANDS_PER_STEP: usize = 1024;

/// The persistent topics of the namespace, or of the bundle in the path.
fn sweep(context: &Context<'_>, call: &Call) -> Result<Sweep, ApiError> {
    let range = match call.param("bundle") {
        "" => BundleRange::FULL,
        text => crate::namespaces::bundles::range(text)?,
    };
    let namespace = call.namespace()?;
    crate::namespaces::bundles::require(context, &namespace, range)?;
    // The backlog of a service's state topic is its state.
    Ok(Sweep::of(namespace, &[Domain::Persistent], range).except(ServiceTopic::is_internal))
}

pub(crate) fn done(_context: &Context<'_>) -> Next {
    Ok(Step::Reply(no_content()))
}

pub(crate) fn clear_backlog(context: &Context<'_>, call: Call) -> Next {
    let sweep = sweep(context, &call)?;
    if !call.param("subscription").is_empty() {
        return sweep.each(context, TopicOp::SkipAll { name: call.subscription()? }, done);
    }
    let work: Work = Arc::new(|topics, then| {
        Step::commands(for_each(&topics, &TopicOp::Subscriptions), move |context, replies| {
            let mut commands = Vec::new();
            for (topic, reply) in topics.iter().zip(&replies) {
                let AdminReply::Names(names) = reply else { continue };
                let may_have_table = context.directory().has_worker_catalog(topic.namespace());
                let names = names.iter().filter(|name| !(may_have_table && tenancy::is_table_subscription(name)));
                let names = names.filter_map(|name| SubscriptionName::parse(name).ok());
                commands.extend(names.map(|name| command(topic.clone(), TopicOp::SkipAll { name })));
            }
            run_in_steps(commands.into_iter(), replies, then)
        })
    });
    sweep.run(context, work, Box::new(|context, ()| done(context)))
}

/// Runs commands and appends their replies to `replies`.
fn run_in_steps(
    mut commands: std::vec::IntoIter<AdminCommand>,
    mut replies: Vec<AdminReply>,
    then: Then<Vec<AdminReply>>,
) -> Next {
    Step::commands(commands.by_ref().take(COMMANDS_PER_STEP).collect(), move |context, more| {
        replies.extend(more);
        if commands.as_slice().is_empty() {
            return then(context, replies);
        }
        Step::queue(move |_| run_in_steps(commands, replies, then))
    })
}

pub(crate) fn unsubscribe(context: &Context<'_>, call: Call) -> Next {
    let op = TopicOp::DeleteSubscription { name: call.subscription()?, force: Force::No };
    sweep(context, &call)?.each(context, op, done)
}

/// Pulsar scans the bucket for objects without a ledger. The collector deletes those.
pub(crate) fn scan_offloaded(context: &Context<'_>, call: Call) -> Next {
    crate::handler::record::require_namespace(context, &call.namespace()?)?;
    Err(ApiError::bad_value(
        "the object store is not scanned: internalStats lists the offloaded ledgers, and orphans are deleted automatically",
    ))
}

// ── Settings of this region

pub(crate) fn set_resource_group(_context: &Context<'_>, call: Call) -> Next {
    let name = call.param("name").to_owned();
    edit_namespace(call.namespace()?, no_content(), move |context, record| {
        crate::policies::resource_groups::require(context, &name)?;
        record.policies.resource_group_name = Some(name.clone());
        Ok(())
    })
}

pub(crate) fn remove_offload_policies(_context: &Context<'_>, call: Call) -> Next {
    update_namespace(call.namespace()?, |record| record.policies.offload_policies = None)
}
