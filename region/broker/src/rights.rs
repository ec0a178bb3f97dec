//! Whether a client may do what it asks for, whatever its protocol.

use crate::broker::Broker;
use crate::fact::{Refusal, Why};
use crate::io::{BrokerEffect, ConnId};
use ::auth::{AuditCaller, AuditEvent};
use base::{SubscriptionName, TopicName};
use tenancy::{Denied, Object, Operation};

/// What the audit log calls a missing right: Pulsar's name for it.
const DENIED: &str = "AuthorizationError";

impl Broker {
    /// Whether a connection may do something, which nobody has to hear of.
    ///
    /// # Errors
    /// Who, what and which grant is missing.
    pub(crate) fn may(&self, conn: ConnId, what: Operation, on: Object<'_>) -> Result<(), Denied> {
        self.sessions.may(conn, &self.core, what, on)
    }

    /// False where authorization is off.
    pub(crate) fn is_super_user(&self, conn: ConnId) -> bool {
        self.core.authorization.is_super_user(self.sessions.get(&conn).and_then(|session| session.caller()))
    }

    /// # Errors
    /// `Unauthorized` with who, what and which grant is missing; the audit log has it, too.
    pub(crate) fn permit(&mut self, conn: ConnId, what: Operation, on: Object<'_>) -> Result<(), Refusal> {
        self.may(conn, what, on).map_err(|denied| {
            self.audit_right(conn, what, &denied);
            (Why::Unauthorized, denied.to_string())
        })
    }

    /// Has the audit log remember that somebody lacked a right.
    pub(crate) fn audit_right(&mut self, conn: ConnId, what: Operation, denied: &Denied) {
        if let Some(session) = self.sessions.get(&conn) {
            let (caller, asked) = (session.audit_caller(), (format!("{what:?}"), denied.object()));
            let event = AuditEvent::right(&session.info.peer, caller, asked, DENIED, &denied.to_string());
            self.out.effect(BrokerEffect::Audit(Box::new(event)));
        }
    }

    /// Has the audit log remember that somebody was not let in, or must leave.
    pub(crate) fn audit_login(&mut self, conn: ConnId, caller: AuditCaller, why: &str) {
        if let Some(session) = self.sessions.get(&conn) {
            let event = AuditEvent::login(&session.info.peer, caller, why);
            self.out.effect(BrokerEffect::Audit(Box::new(event)));
        }
    }

    /// Parses a topic name and asks permission.
    ///
    /// # Errors
    /// `BadName`, `Unauthorized`.
    pub(crate) fn permitted_topic(&mut self, conn: ConnId, text: &str, what: Operation) -> Result<TopicName, Refusal> {
        let name = parse_topic(text)?;
        // Also where the tenant is missing: nobody learns which there are.
        self.permit(conn, what, Object::Topic(&name))?;
        self.set_payer(conn, name.tenant());
        Ok(name)
    }

    /// As [`Broker::permitted_topic`], for a subscription. A bad subscription name has code 16, as in Pulsar.
    ///
    /// # Errors
    /// The same, and `ProducerBusy` (sic) for a bad subscription name.
    pub(crate) fn permitted_subscription(
        &mut self,
        conn: ConnId,
        topic: &str,
        subscription: &str,
        what: Operation,
    ) -> Result<(TopicName, SubscriptionName), Refusal> {
        let name = parse_topic(topic)?;
        let subscription =
            SubscriptionName::parse(subscription).map_err(|error| (Why::ProducerBusy, error.to_string()))?;
        self.permit(conn, what, Object::Subscription(&name, &subscription))?;
        self.set_payer(conn, name.tenant());
        Ok((name, subscription))
    }
}

pub(crate) fn parse_topic(text: &str) -> Result<TopicName, Refusal> {
    if let Some(Ok(name)) = text.strip_prefix("topic://").map(TopicName::parse) {
        return Err((Why::BadName, format!("{text} is a scalable topic, which Meridian does not support; use {name}")));
    }
    TopicName::parse(text).map_err(|error| (Why::BadName, error.to_string()))
}
