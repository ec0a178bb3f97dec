//! Requests to transaction coordinators: checks their topics and permissions, and passes them to the coordinator's topic.
//!
//! A lookup names a new owner as soon as that is committed, so a request may arrive before this node knows that it is the owner.
//! The Go client does not retry, so such a request waits for the metadata, for at most [`WAIT_MAX`].

use crate::session::env::SessionEnv;
use api::event::{BrokerError, ErrorCode};
use api::io::ConnId;
use api::txn::{COORDINATORS, TxnAction, TxnRequest, coordinator_topic};
use base::{Mono, TopicName};
use context::primary::Routing;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use tenancy::Operation;
use topic::call::TopicCall;
use topic::call::txn::{Action, Call, CoordinatorCall, Member, Requester, respond};
use topic::log::replay::CreateTopic;

const WAIT_MAX: Duration = Duration::from_millis(500);
const WAITING_MAX: usize = 1_000;
/// Topics or subscriptions in one request. Pulsar's clients name one.
const MEMBERS_MAX: usize = 1_000;

/// The requests that wait for this node to own their coordinator, oldest first.
#[derive(Debug, Default)]
pub(crate) struct TxnRequests {
    waiting: VecDeque<(Mono, TopicName, Box<CoordinatorCall>)>,
}

impl TxnRequests {
    pub(crate) fn handle(&mut self, conn: ConnId, request: TxnRequest, env: &mut SessionEnv<'_>) {
        let TxnRequest { request_id, txn, action } = request;
        if !env.router.core.directory.defaults().transactions {
            return env.router.out.reject(
                conn,
                request_id,
                (ErrorCode::NotAllowed, "Transactions are not enabled.".to_owned()),
            );
        }
        let requester = Requester::Client { conn, request_id, kind: action.kind() };
        let checked = topic_of(txn.coordinator, env).and_then(|topic| Ok((topic, check_action(conn, action, env)?)));
        let (topic, action) = match checked {
            Ok(checked) => checked,
            Err(error) => return respond(requester, txn, Err(error), env.router.out),
        };
        let call = Call { requester, role: env.txn_role(conn), is_super_user: env.is_super_user(conn) };
        self.pass_on(env.now.mono + WAIT_MAX, topic, Box::new(CoordinatorCall { call, txn, action }), env);
    }

    fn pass_on(&mut self, until: Mono, topic: TopicName, call: Box<CoordinatorCall>, env: &mut SessionEnv<'_>) {
        let may_wait = until > env.now.mono && self.waiting.len() < WAITING_MAX;
        if may_wait && env.router.bundles.require_owned(env.router.core, &topic).is_err() {
            return self.waiting.push_back((until, topic, call));
        }
        env.router.call(&topic, CreateTopic::IfAbsent { properties: BTreeMap::new() }, TopicCall::Coordinator(call));
    }

    /// Called when the metadata has changed, and at the deadline.
    pub(crate) fn retry(&mut self, env: &mut SessionEnv<'_>) {
        for (until, topic, call) in std::mem::take(&mut self.waiting) {
            self.pass_on(until, topic, call, env);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.waiting.front().map(|(until, ..)| *until)
    }
}

fn topic_of(coordinator: u64, env: &SessionEnv<'_>) -> Result<TopicName, BrokerError> {
    let missing = || format!("transaction coordinator {coordinator} does not exist: there are {COORDINATORS}, from 0");
    let topic = coordinator_topic(coordinator).ok_or_else(|| (ErrorCode::TxnNotFound, missing()))?;
    env.require_namespace(&topic)
        .map_err(|(_, text)| (ErrorCode::NotAllowed, format!("transactions are unavailable: {text}")))?;
    Ok(topic)
}

fn check_action(conn: ConnId, action: TxnAction, env: &mut SessionEnv<'_>) -> Result<Action, BrokerError> {
    let named: Vec<(String, Option<String>)> = match action {
        TxnAction::Connect => return Ok(Action::Connect),
        TxnAction::Begin { timeout_ms } => return Ok(Action::Begin { timeout_ms }),
        TxnAction::End(outcome) => {
            let unknown = || (ErrorCode::NotAllowed, "a transaction ends with a commit or an abort".to_owned());
            return outcome.map(Action::End).ok_or_else(unknown);
        }
        TxnAction::AddTopics(topics) => topics.into_iter().map(|topic| (topic, None)).collect(),
        TxnAction::AddSubscriptions(named) => named.into_iter().map(|(topic, name)| (topic, Some(name))).collect(),
    };
    if named.len() > MEMBERS_MAX {
        let text = format!("one request adds at most {MEMBERS_MAX} topics to a transaction, not {}", named.len());
        return Err((ErrorCode::NotAllowed, text));
    }
    let members = named.iter().map(|(topic, subscription)| check_member(conn, topic, subscription.as_deref(), env));
    members.collect::<Result<_, _>>().map(Action::Add)
}

fn check_member(
    conn: ConnId,
    topic: &str,
    subscription: Option<&str>,
    env: &mut SessionEnv<'_>,
) -> Result<Member, BrokerError> {
    let Some(subscription) = subscription else {
        let topic = env.authorize_topic(conn, topic, Operation::Produce)?;
        // The client's producer has been redirected, but its coordinators stay in the region of its service URL. They reach
        // another region only through a transaction log.
        let core = &env.router.core;
        if let Routing::Remote(primary) = core.producer_routing(topic.namespace())
            && core.log_copies(topic.namespace()).is_none()
        {
            let text = format!(
                "topic {topic} is served in its primary region {primary}, and a transaction stays in one region: use the \
                 service URL of {primary}"
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        return Ok(Member { topic, subscription: None });
    };
    let (topic, subscription) = env.authorize_subscription(conn, topic, subscription, false)?;
    Ok(Member { topic, subscription: Some(subscription) })
}
