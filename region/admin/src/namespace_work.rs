//! What is done on all topics of a namespace or of one bundle, and the namespace's settings for this region alone.

use crate::answer::{Refusal, json, no_content};
use crate::call::Call;
use crate::namespaces::check_deleted;
use crate::record::{edit_namespace, no_namespace};
use crate::step::{Context, Next, Step};
use crate::sweep::{Sweep, Work};
use crate::topics::command;
use base::{Domain, NamespaceName, SubscriptionName};
use broker::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use std::sync::Arc;
use tenancy::{BookieAffinity, BundleRange, PolicyRecord};

/// The topics with a log in the namespace, or in the bundle that the path names.
fn sweep(context: &Context<'_>, call: &Call) -> Result<Sweep, Refusal> {
    let range = match call.param("bundle") {
        "" => BundleRange::FULL,
        text => crate::bundles::range(text)?,
    };
    let namespace = call.namespace()?;
    crate::bundles::require(context, &namespace, range)?;
    Ok(Sweep::of(namespace, &[Domain::Persistent], range))
}

pub(crate) fn done(_context: &Context<'_>) -> Next {
    Ok(Step::Reply(no_content()))
}

/// Runs commands; what is not there counts as done.
pub(crate) fn run(commands: Vec<AdminCommand>) -> Next {
    Step::commands(commands, |_, replies| {
        check_deleted(replies)?;
        Ok(Step::Reply(no_content()))
    })
}

pub(crate) fn clear_backlog(context: &Context<'_>, call: Call) -> Next {
    let sweep = sweep(context, &call)?;
    if !call.param("subscription").is_empty() {
        return sweep.each(context, TopicOp::SkipAll { name: call.subscription()? }, done);
    }
    let work: Work = Arc::new(|topics, then| {
        let looks = topics.iter().map(|topic| command(topic.clone(), TopicOp::Subscriptions)).collect();
        Step::commands(looks, move |_, mut replies| {
            let mut commands = Vec::new();
            for (topic, reply) in topics.iter().zip(&replies) {
                let AdminReply::Names(names) = reply else { continue };
                let names = names.iter().filter_map(|name| SubscriptionName::parse(name).ok());
                commands.extend(names.map(|name| command(topic.clone(), TopicOp::SkipAll { name })));
            }
            Step::commands(commands, move |context, skipped| {
                replies.extend(skipped);
                then(context, replies)
            })
        })
    });
    sweep.run(context, work, Box::new(|context, ()| done(context)))
}

pub(crate) fn unsubscribe(context: &Context<'_>, call: Call) -> Next {
    let op = TopicOp::DeleteSubscription { name: call.subscription()?, force: Force::No };
    sweep(context, &call)?.each(context, op, done)
}

/// Pulsar fails as well where no offloader is configured.
pub(crate) fn scan_offloaded(context: &Context<'_>, call: Call) -> Next {
    crate::record::require_namespace(context, &call.namespace()?)?;
    Err(crate::no_effect::refusal(
        "scanOffloadedLedgers",
        "there is no tiered storage; internalStats lists all ledgers",
    ))
}

// ── Settings of this region

fn record<'a>(context: &'a Context<'_>, namespace: &NamespaceName) -> Result<&'a PolicyRecord, Refusal> {
    context.directory().namespace_record(namespace).ok_or_else(|| no_namespace(context, namespace))
}

pub(crate) fn bookie_affinity(context: &Context<'_>, call: Call) -> Next {
    let own = record(context, &call.namespace()?)?.local.bookie_affinity.as_ref();
    Ok(Step::Reply(own.map_or_else(no_content, json)))
}

pub(crate) fn set_bookie_affinity(_context: &Context<'_>, call: Call) -> Next {
    let affinity: Option<BookieAffinity> = call.optional("BookieAffinityGroupData")?;
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        record.local.bookie_affinity.clone_from(&affinity);
        Ok(())
    })
}

pub(crate) fn remove_bookie_affinity(_context: &Context<'_>, call: Call) -> Next {
    edit_namespace(call.namespace()?, no_content(), |_, record| {
        record.local.bookie_affinity = None;
        Ok(())
    })
}

pub(crate) fn anti_affinity(context: &Context<'_>, call: Call) -> Next {
    let own = record(context, &call.namespace()?)?.local.anti_affinity_group.as_ref();
    Ok(Step::Reply(own.map_or_else(no_content, json)))
}

pub(crate) fn set_anti_affinity(_context: &Context<'_>, call: Call) -> Next {
    let group: String = call.required("name of a group")?;
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        record.local.anti_affinity_group = Some(group.clone());
        Ok(())
    })
}

pub(crate) fn remove_anti_affinity(_context: &Context<'_>, call: Call) -> Next {
    edit_namespace(call.namespace()?, no_content(), |_, record| {
        record.local.anti_affinity_group = None;
        Ok(())
    })
}

pub(crate) fn set_resource_group(_context: &Context<'_>, call: Call) -> Next {
    let name = call.param("name").to_owned();
    edit_namespace(call.namespace()?, no_content(), move |context, record| {
        crate::resource_groups::require(context, &name)?;
        record.policies.resource_group_name = Some(name.clone());
        Ok(())
    })
}

pub(crate) fn remove_offload_policies(_context: &Context<'_>, call: Call) -> Next {
    edit_namespace(call.namespace()?, no_content(), |_, record| {
        record.policies.offload_policies = None;
        Ok(())
    })
}
