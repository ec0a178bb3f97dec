//! Which MQTT topics a client may publish and subscribe to.

use crate::failure::{Code, Failure};
use crate::{log, topic};
use service::{Action, ClientId, Env, Permissions};
use std::sync::Arc;

/// A longer client id or role is not substituted, which bounds the work for each rule.
const VALUE_BYTES_MAX: usize = 1024;

pub(crate) struct Identity {
    pub(crate) client_id: Arc<str>,
    pub(crate) role: Arc<str>,
    pub(crate) permissions: Arc<Permissions>,
}

impl Identity {
    /// `subject` is a topic name, or a filter that one rule must cover entirely.
    pub(crate) fn allows(&self, action: Action, subject: &str) -> bool {
        let mut rules = self.permissions.filters.iter().filter(|rule| rule.access.allows(action));
        self.permissions.allows(action, log::TOPIC)
            || (!self.permissions.denies(action, log::TOPIC)
                && rules.any(|rule| self.rule_covers(&rule.filter, subject)))
    }

    /// Like `allows`, but audits a denial.
    pub(crate) fn authorize(
        &self,
        action: Action,
        subject: &str,
        client: ClientId,
        env: &mut dyn Env,
    ) -> Result<(), Failure> {
        if self.allows(action, subject) {
            return Ok(());
        }
        let (verb, permission) = match action {
            Action::Produce => ("publish", "produce"),
            Action::Consume => ("subscribe", "consume"),
        };
        let remedy = match self.permissions.denies(action, log::TOPIC) {
            true => format!("an ACL denies it the topic {}; see `meridian acl list`", log::TOPIC),
            false => format!("grant it {permission} on a filter that covers this, or on the topic {}", log::TOPIC),
        };
        let failure =
            Code::NotAuthorized.because(format!("role '{}' may not {verb} to '{subject:.200}': {remedy}", self.role));
        env.audit_denied(client, action, &format!("{subject:.200}"), &failure.text);
        Err(failure)
    }

    /// The steps that `allows` takes at most.
    pub(crate) fn cost(&self) -> usize {
        self.permissions.filters.len() / 4
    }

    fn rule_covers(&self, rule: &str, subject: &str) -> bool {
        if !rule.contains("${") {
            return topic::covers(rule, subject);
        }
        self.substitute(rule).is_some_and(|filter| topic::covers(&filter, subject))
    }

    /// `None` if a value would change the structure of the filter. Values are not searched for variables.
    fn substitute(&self, rule: &str) -> Option<String> {
        let mut parts = rule.split("${");
        let mut filter = parts.next()?.to_owned();
        for part in parts {
            let (value, rest) = match part.split_once('}')? {
                ("clientid", rest) => (&self.client_id, rest),
                ("role", rest) => (&self.role, rest),
                _ => return None,
            };
            let is_reserved = filter.is_empty() && value.starts_with('$');
            if !(1..=VALUE_BYTES_MAX).contains(&value.len()) || value.contains(['+', '#', '/']) || is_reserved {
                return None;
            }
            filter.extend([value, rest]);
        }
        Some(filter)
    }
}
