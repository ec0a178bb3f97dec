//! Pacing of error responses to a tenant that keeps retrying.
//!
//! An error costs the node as much as a success, and a client in a loop retries as soon as it gets one. So on a shared node, a
//! tenant gets at most one limit error per [`INTERVAL`], with a burst of one second's worth.
//!
//! **Invariants**
//! - I1  no error is delayed longer than [`WAIT_MAX`], and at most [`WAITING_MAX`] are delayed at once.
//!
//! **Tests**  `tests/storms.rs`.

use crate::session::env::SessionEnv;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use base::{Mono, TopicName};
use context::outbox::Outbox;
use context::scheduling::SchedulingClass;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::accounts::Growth;

const INTERVAL: Duration = Duration::from_millis(10);
const WAIT_MAX: Duration = Duration::from_secs(1);
const WAITING_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct DelayedErrors {
    /// When each class would have received all its errors at one per [`INTERVAL`].
    drained_at: BTreeMap<SchedulingClass, Mono>,
    waiting: BTreeMap<(Mono, u64), (ConnId, ClientEvent)>,
    count: u64,
}

impl DelayedErrors {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.waiting.first_key_value().map(|((at, _), _)| *at)
    }

    pub(crate) fn send_due(&mut self, now: Mono, out: &mut Outbox) {
        while let Some(first) = self.waiting.first_entry().filter(|first| first.key().0 <= now) {
            let (conn, event) = first.remove();
            out.emit(conn, event);
        }
    }

    /// The delay of this class's next error.
    fn take_wait(&mut self, now: Mono, class: SchedulingClass) -> Duration {
        if !self.drained_at.contains_key(&class) {
            self.drained_at.retain(|_, at| *at > now);
        }
        let drained_at = self.drained_at.entry(class).or_insert(now);
        *drained_at = ((*drained_at).max(now) + INTERVAL).min(now + 2 * WAIT_MAX); // I1
        drained_at.since(now + WAIT_MAX)
    }
}

/// Whether an immediate retry cannot succeed.
pub(crate) fn is_final(code: ErrorCode) -> bool {
    matches!(code.general(), ErrorCode::NotAllowed | ErrorCode::ProducerBusy | ErrorCode::ConsumerBusy)
}

impl SessionEnv<'_> {
    /// Sends a limit error, delayed if the tenant is getting too many.
    pub(crate) fn reject_paced(&mut self, conn: ConnId, event: ClientEvent) {
        let class = self.router.limits.classes.share(self.sessions.class_of(conn)).class;
        let is_shared = self.router.limits.classes.is_shared(self.now.mono, &self.router.core.directory);
        let is_paced = is_shared && !self.sessions.is_host(conn);
        let errors = &mut self.sessions.delayed_errors;
        let wait = if is_paced { errors.take_wait(self.now.mono, class) } else { Duration::ZERO };
        if wait.is_zero() || errors.waiting.len() >= WAITING_MAX {
            return self.router.out.emit(conn, event);
        }
        errors.count += 1;
        errors.waiting.insert((self.now.mono + wait, errors.count), (conn, event));
    }

    /// Counts a connection for the tenant of the namespace that its login names, or closes it. A role without access to the
    /// namespace cannot use up that tenant's limits.
    pub(crate) fn count_login(&mut self, conn: ConnId, namespace: &base::NamespaceName) {
        let Some(topic) = api::group::coordinator_topic(namespace).filter(|_| self.sessions.is_active(conn)) else {
            return;
        };
        let permitted = self.check_permission(conn, tenancy::Operation::Lookup, tenancy::Object::Topic(&topic));
        if permitted.is_err() || self.is_super_user(conn) || self.require_namespace(&topic).is_err() {
            return;
        }
        self.set_class(conn, &topic);
        let taken = self.take_connection(conn, &topic);
        if let Err((code, text)) =
            taken.and_then(|()| self.sessions.admit_connection(conn, &self.router.core.directory, &topic))
        {
            self.reject_connection(conn, code, &text);
        }
    }

    /// Counts a connection that begins to produce or consume for a tenant.
    ///
    /// # Errors
    /// The tenant's rate of new connections is used up, or it has no memory for another client.
    pub(crate) fn take_connection(&mut self, conn: ConnId, name: &TopicName) -> Result<(), BrokerError> {
        if !self.sessions.is_host(conn) && tenancy::FunctionTopic::of(name).is_none() {
            let account = self.router.core.accounts.of(name.tenant());
            if let Err(text) = account.check(Growth::Client, self.now.mono) {
                let text =
                    format!("{text}. To connect a client for that, first close some of the tenant's other clients");
                return Err((api::event::ErrorCode::NotReady, text));
            }
        }
        let is_counted = self.sessions.get(&conn).is_none_or(|session| session.tenants.contains(name.tenant()));
        if is_counted || self.sessions.is_host(conn) {
            return Ok(());
        }
        self.router.limits.take_connection(self.now, name, &self.router.core.directory)
    }
}
