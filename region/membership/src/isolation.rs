//! Compiled namespace isolation policies: the policy of a namespace, and a node's role in it.
//!
//! A pattern must match the whole name. A node's name is its host, as in Pulsar; a pattern with a colon may also match
//! `host:port`, to distinguish nodes on one machine.
//!
//! **Out of scope**  Node liveness and the resulting placement (`view::rules`).

use base::NamespaceName;
use regex::bytes::{RegexSet, RegexSetBuilder};
use regex_syntax::ast::parse::Parser;
use std::collections::BTreeMap;
use std::sync::Arc;
use tenancy::{IsolationPolicies, IsolationPolicy};

/// Maximum total size of the patterns in one list.
const TEXT_BYTES_MAX: usize = 4 << 10;
/// Maximum size of the automaton compiled from one list.
const COMPILED_BYTES_MAX: usize = 256 << 10;

/// The policies of one cluster; cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Isolation {
    policies: BTreeMap<String, Arc<CompiledPolicy>>,
}

/// One policy: some namespaces and their nodes.
#[derive(Debug)]
pub struct CompiledPolicy {
    pub policy: IsolationPolicy,
    namespaces: RegexSet,
    primary: RegexSet,
    secondary: RegexSet,
}

/// A node's role in an isolation policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationRole {
    Primary,
    Secondary,
}

impl Isolation {
    /// Returns the new set of policies. Only changed ones are recompiled; those that fail to compile are omitted.
    #[must_use]
    pub fn updated(&self, policies: IsolationPolicies) -> Self {
        let pool = |(name, policy): (String, IsolationPolicy)| {
            let known = self.policies.get(&name).filter(|pool| pool.policy == policy).cloned();
            Some((name, known.or_else(|| CompiledPolicy::new(policy).ok().map(Arc::new))?))
        };
        Self { policies: policies.into_iter().filter_map(pool).collect() }
    }

    /// All policies, by their names.
    pub fn policies(&self) -> impl Iterator<Item = (&str, &CompiledPolicy)> {
        self.policies.iter().map(|(name, pool)| (name.as_str(), pool.as_ref()))
    }

    /// The policy of a namespace: of those that match, the first by name.
    pub fn policy_of(&self, namespace: &NamespaceName) -> Option<(&str, &CompiledPolicy)> {
        let text = (!self.policies.is_empty()).then(|| namespace.to_string())?;
        self.policies().find(|(_, pool)| pool.namespaces.is_match(text.as_bytes()))
    }
}

impl CompiledPolicy {
    /// # Errors
    /// A message that names the invalid pattern or the oversized list.
    pub fn new(policy: IsolationPolicy) -> Result<Self, String> {
        Ok(Self {
            namespaces: compile("namespaces", &policy.namespaces)?,
            primary: compile("primary", &policy.primary)?,
            secondary: compile("secondary", &policy.secondary)?,
            policy,
        })
    }

    /// The role of the broker `host:port` in this policy.
    pub fn role(&self, broker: &str) -> Option<IsolationRole> {
        let host = broker.rsplit_once(':').map_or(broker, |(host, _)| host);
        let names = |set: &RegexSet, patterns: &[String]| {
            // Without this `node-.*0` would match every node whose port is 8080.
            let has_port = |at: usize| patterns.get(at).is_some_and(|text| text.replace("(?:", "").contains(':'));
            set.is_match(host.as_bytes()) || set.matches(broker.as_bytes()).into_iter().any(has_port)
        };
        if names(&self.primary, &self.policy.primary) {
            return Some(IsolationRole::Primary);
        }
        names(&self.secondary, &self.policy.secondary).then_some(IsolationRole::Secondary)
    }
}

fn compile(list: &str, patterns: &[String]) -> Result<RegexSet, String> {
    if patterns.iter().map(|text| text.len() + 1).sum::<usize>() > TEXT_BYTES_MAX {
        return Err(format!("{list} has more than {TEXT_BYTES_MAX} bytes: let one pattern match several names"));
    }
    for text in patterns {
        let wrong = |error: regex_syntax::ast::Error| {
            format!("'{text}' in {list} is not a valid regular expression: {}", error.kind())
        };
        Parser::new().parse(text).map_err(wrong)?;
    }
    let whole = patterns.iter().map(|text| format!("^(?:{text})$"));
    let built = RegexSetBuilder::new(whole).unicode(false).size_limit(COMPILED_BYTES_MAX).build();
    built.map_err(|error| format!("{list} needs simpler patterns: {error}"))
}
