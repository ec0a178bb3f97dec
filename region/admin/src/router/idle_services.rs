//! Starts a namespace's evicted services before a request that may change their topics or subscriptions (ADR 0075).
//!
//! A queue's topic then has its consumer again, and the queue learns of the change.

use crate::handler::access::Access;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::table::Route;
use api::admin_command::AdminCommand;
use context::primary::Routing;
use service::{AdminRequest, Kind};
use std::time::Duration;
use tenancy::Operation;

/// The request runs after this time, also if a service has not responded.
const START_TIME_MAX: Duration = Duration::from_secs(3);

pub(super) fn run_with_services(context: &Context<'_>, route: &Route, call: Call) -> Next {
    let handler = route.handler;
    let core = context.core;
    let namespace = call.namespace().ok().filter(|_| changes_backlogs(route) && core.options.evicts_topics());
    let Some(namespace) = namespace.filter(|namespace| core.consumer_routing(namespace) == Routing::Local) else {
        return handler(context, call);
    };
    let may_be_evicted =
        |kind: &Kind| core.directory.has_state_topic(*kind, &namespace) && core.service_shards(*kind, &namespace) == 1;
    let states = Kind::ALL.into_iter().filter(may_be_evicted).flat_map(|kind| core.state_topics(kind, &namespace));
    let commands: Vec<_> =
        states.map(|topic| AdminCommand::Service { topic, request: AdminRequest::default() }).collect();
    if commands.is_empty() {
        return handler(context, call);
    }
    Ok(Step::BestEffort { commands, time: START_TIME_MAX, then: Box::new(move |context, _| handler(context, call)) })
}

fn changes_backlogs(route: &Route) -> bool {
    let Access::On(operation, _) = route.access else { return false };
    route.pattern.contains("/expireMessages")
        || matches!(
            operation,
            Operation::DeleteTopic
                | Operation::TruncateTopic
                | Operation::Unsubscribe
                | Operation::SkipMessages
                | Operation::ResetCursor
                | Operation::ClearNamespaceBacklog
        )
}
