//! Grants on the MQTT topics of a namespace, by topic filter.
//!
//! **Out of scope**  Substituting the variables and matching (`mqtt`).

use crate::values::PolicyError;
use auth::Action;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const RULES_MAX: usize = 500;
const FILTER_BYTES_MAX: usize = 512;
const FILTER_LEVELS_MAX: usize = 32;
/// The roles and filters of all rules. They are part of the namespace's record.
const TOTAL_BYTES_MAX: usize = 64 << 10;

/// Role → topic filter → actions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterGrants(BTreeMap<String, BTreeMap<String, BTreeSet<Action>>>);

impl FilterGrants {
    /// Stands for every authenticated role.
    pub const ANY_ROLE: &str = "*";

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The role, filter and actions of each rule, sorted.
    pub fn rules(&self) -> impl Iterator<Item = (&str, &str, &BTreeSet<Action>)> {
        self.0.keys().flat_map(|role| self.of(role).map(|(filter, actions)| (role.as_str(), filter, actions)))
    }

    pub(crate) fn of<'a>(&'a self, role: &str) -> impl Iterator<Item = (&'a str, &'a BTreeSet<Action>)> + use<'a> {
        self.0.get(role).into_iter().flatten().map(|(filter, actions)| (filter.as_str(), actions))
    }

    /// Replaces what `role` may do on `filter`.
    pub fn grant(&mut self, role: &str, filter: &str, actions: BTreeSet<Action>) {
        self.0.entry(role.to_owned()).or_default().insert(filter.to_owned(), actions);
    }

    /// Removes one rule of `role`, or all of them; returns whether there was any.
    pub fn revoke(&mut self, role: &str, filter: Option<&str>) -> bool {
        let Some(filters) = self.0.get_mut(role) else { return false };
        let had = match filter {
            Some(filter) => filters.remove(filter).is_some(),
            None => true,
        };
        if filter.is_none() || filters.is_empty() {
            self.0.remove(role);
        }
        had
    }

    /// # Errors
    /// A filter or an action is invalid, or the rules exceed their limits.
    pub fn validate(&self) -> Result<(), PolicyError> {
        let mut bytes: usize = self.0.iter().filter(|(_, rules)| rules.is_empty()).map(|(role, _)| role.len()).sum();
        for (role, filter, actions) in self.rules() {
            check_filter(filter)
                .map_err(|rule| PolicyError(format!("topic filter '{filter:.80}' is invalid: {rule}")))?;
            if let Some(action) = actions.iter().find(|action| !matches!(action, Action::Produce | Action::Consume)) {
                return Err(PolicyError(format!(
                    "action {action} does not apply to a topic filter: use produce or consume"
                )));
            }
            bytes += role.len() + filter.len();
        }
        if self.rules().count() > RULES_MAX || bytes > TOTAL_BYTES_MAX {
            return Err(PolicyError(format!(
                "a namespace has at most {RULES_MAX} MQTT permissions, of {} KiB in total: cover many clients with one \
                 filter that has ${{clientid}} or ${{role}}",
                TOTAL_BYTES_MAX >> 10
            )));
        }
        Ok(())
    }
}

fn check_filter(filter: &str) -> Result<(), String> {
    let count = filter.split('/').count();
    if !(1..=FILTER_BYTES_MAX).contains(&filter.len()) || count > FILTER_LEVELS_MAX || filter.contains(char::is_control)
    {
        return Err(format!(
            "use 1 to {FILTER_BYTES_MAX} bytes in at most {FILTER_LEVELS_MAX} levels, without control characters"
        ));
    }
    if filter.starts_with("$share/") {
        return Err("omit $share/GROUP/, because a permission also covers shared subscriptions".to_owned());
    }
    if filter.split("${").skip(1).any(|rest| !rest.starts_with("clientid}") && !rest.starts_with("role}")) {
        return Err("the only variables are ${clientid} and ${role}".to_owned());
    }
    let is_valid = |(level, number): (&str, usize)| {
        level == "+" || (level == "#" && number == count) || !level.contains(['+', '#'])
    };
    match filter.split('/').zip(1..).all(is_valid) {
        true => Ok(()),
        false => Err("a wildcard takes a whole level, and # only the last one".to_owned()),
    }
}
