//! Grants on namespaces, topics and subscriptions. They are stored even while authorization is off, so that it can be enabled
//! without locking clients out.

use crate::handler::call::Call;
use crate::handler::grant_batch::{TopicGrant, batch, check_role};
use crate::handler::record::{edit_namespace, policies, update_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use auth::{Action, Grants};
use base::TopicName;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) fn role(call: &Call) -> Result<String, ApiError> {
    check_role(call.param("role")).map(|()| call.param("role").to_owned())
}

/// Validates the roles in a new namespace's grants. Grants on topics of other namespaces are never consulted.
pub(crate) fn check_grants(call: &Call, grants: &Grants) -> Result<(), ApiError> {
    let namespace = &call.namespace()?;
    let roles = grants.namespace_grants().keys().chain(grants.subscription_roles().values().flatten());
    roles.map(String::as_str).try_for_each(check_role)?;
    let topics = serde_json::json!(grants)["destination_auth"].take();
    let topics: BTreeMap<TopicName, BTreeMap<String, BTreeSet<Action>>> =
        crate::handler::call::read(topics, "map of grants")?;
    for (topic, roles) in topics {
        if topic.namespace() != namespace {
            let text = format!("the grant on {topic} has no effect in {namespace}: grant it in the topic's namespace");
            call.warnings.add("grant in another namespace", text);
        }
        roles.keys().try_for_each(|role| check_role(role))?;
    }
    Ok(())
}

pub(crate) fn of_namespace(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(policies(context, &call.namespace()?)?.grants.namespace_grants())))
}

pub(crate) fn of_subscriptions(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(policies(context, &call.namespace()?)?.grants.subscription_roles())))
}

pub(crate) fn of_topic(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    Ok(Step::Reply(json(&policies(context, topic.namespace())?.grants.topic_grants(&topic))))
}

pub(crate) fn grant_namespace(_context: &Context<'_>, call: Call) -> Next {
    let role = role(&call)?;
    let actions: BTreeSet<Action> = call.required("list of actions")?;
    update_namespace(call.namespace()?, move |record| {
        record.policies.grants.grant_namespace(&role, actions.clone());
    })
}

pub(crate) fn revoke_namespace(_context: &Context<'_>, call: Call) -> Next {
    let role = role(&call)?;
    update_namespace(call.namespace()?, move |record| {
        record.policies.grants.revoke_namespace(&role);
    })
}

pub(crate) fn grant_topic(_context: &Context<'_>, call: Call) -> Next {
    let role = role(&call)?;
    let topic = call.topic()?;
    let actions: BTreeSet<Action> = call.required("list of actions")?;
    update_namespace(call.namespace()?, move |record| {
        record.policies.grants.grant_topic(&topic, &role, actions.clone());
    })
}

pub(crate) fn revoke_topic(_context: &Context<'_>, call: Call) -> Next {
    let role = role(&call)?;
    let topic = call.topic()?;
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        if record.policies.grants.revoke_topic(&topic, &role) {
            return Ok(());
        }
        let reason = format!("Permissions are not set at the topic level: role '{role}' has none on {topic} itself");
        Err(ApiError::bad_value(reason))
    })
}

pub(crate) fn grant_subscription(_context: &Context<'_>, call: Call) -> Next {
    let subscription = call.subscription()?;
    let roles: BTreeSet<String> = call.required("list of roles")?;
    roles.iter().try_for_each(|role| check_role(role))?;
    update_namespace(call.namespace()?, move |record| {
        record.policies.grants.restrict_subscription(&subscription, roles.clone());
    })
}

pub(crate) fn revoke_subscription(_context: &Context<'_>, call: Call) -> Next {
    let role = role(&call)?;
    let subscription = call.subscription()?;
    update_namespace(call.namespace()?, move |record| {
        record.policies.grants.revoke_subscription(&subscription, &role);
    })
}

pub(crate) fn grant_topics(_context: &Context<'_>, call: Call) -> Next {
    change_topics(&call, |grants, TopicGrant { topic, role, actions }| {
        let actions =
            actions.clone().ok_or_else(|| ApiError::new(400, format!("the grant on {topic} lacks its actions")))?;
        grants.grant_topic(topic, role, actions);
        Ok(())
    })
}

pub(crate) fn revoke_topics(_context: &Context<'_>, call: Call) -> Next {
    change_topics(&call, |grants, line| {
        grants.revoke_topic(&line.topic, &line.role);
        Ok(())
    })
}

fn change_topics(call: &Call, change: fn(&mut Grants, &TopicGrant) -> Result<(), ApiError>) -> Next {
    let (namespace, lines) = batch(call)?;
    edit_namespace(namespace, no_content(), move |context, record| {
        if let Some(line) = lines.iter().find(|line| !crate::handler::topic::exists(context, &line.topic)) {
            return Err(ApiError::new(404, format!("Topic {} not found", line.topic)));
        }
        lines.iter().try_for_each(|line| change(&mut record.policies.grants, line))
    })
}

// ── Grants

/// Removes the grants of deleted topics, so that a later topic of the same name does not inherit them.
pub(crate) fn remove_grants(context: &Context<'_>, topics: Vec<TopicName>) -> Next {
    let Some(namespace) = topics.first().map(|topic| topic.namespace().clone()) else {
        return Ok(Step::Reply(no_content()));
    };
    let granted = context.directory().namespace(&namespace).is_some_and(|policies| {
        topics.iter().any(|topic| policies.grants.topic_grants(topic) != *policies.grants.namespace_grants())
    });
    if !granted {
        return Ok(Step::Reply(no_content()));
    }
    edit_namespace(namespace, no_content(), move |_, record| {
        for topic in &topics {
            record.policies.grants.remove_topic(topic);
        }
        Ok(())
    })
}
