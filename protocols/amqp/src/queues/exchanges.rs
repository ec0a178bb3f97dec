//! The named exchanges and their bindings. The default exchange is implicit.

use crate::queues::api::{BindingSpec, Destination};
use crate::queues::definition::{ExchangeKind, ExchangeSettings};
use crate::queues::error::{Result, check_setting, invalid, not_found};
use crate::queues::limits::{BINDING_ARGUMENT_BYTES_MAX, NAME_BYTES_MAX};
use crate::queues::policy::Policy;
use crate::queues::store::{self, Store};
use crate::queues::trie::{self, Trie};
use crate::queues::{consistent_hash, names, typed_text};
use serde::{Deserialize, Serialize};
use service::{Env, Growth, ObjectLimit};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Binding {
    pub source: String,
    pub key: String,
    pub destination: Destination,
    /// Values are JSON text, in which integers of different widths are equal.
    pub arguments: BTreeMap<String, String>,
}

/// The `x-match` argument of a binding to a headers exchange.
pub(crate) struct HeaderMatch {
    pub needs_all: bool,
    pub includes_x: bool,
}

impl Binding {
    pub(crate) fn new(spec: BindingSpec) -> Self {
        let arguments = spec.arguments.into_iter().map(|(name, value)| (name, typed_text::json(&value).to_string()));
        Self { source: spec.source, key: spec.key, destination: spec.destination, arguments: arguments.collect() }
    }

    pub(crate) fn header_match(&self) -> Option<HeaderMatch> {
        let mode = self.arguments.get("x-match").map_or("all", |json| json.trim_matches('"'));
        let base = mode.strip_suffix("-with-x").unwrap_or(mode);
        matches!(base, "all" | "any").then_some(HeaderMatch { needs_all: base == "all", includes_x: base != mode })
    }

    pub(crate) fn check(&self, source: &ExchangeSettings) -> Result<()> {
        let name = &self.source;
        if source.kind == ExchangeKind::Headers && self.header_match().is_none() {
            return invalid(format!("x-match of a binding to '{name}' must be all, any, all-with-x or any-with-x"));
        }
        if source.kind == ExchangeKind::ConsistentHash && consistent_hash::weight(&self.key).is_none() {
            return invalid(format!(
                "the key of a binding to '{name}' is its weight; use a positive integer, such as 1"
            ));
        }
        if self.key.len() > NAME_BYTES_MAX || self.argument_bytes() > BINDING_ARGUMENT_BYTES_MAX {
            return invalid(format!("a binding to '{name}' may have a key of 255 bytes and arguments of 16 KiB"));
        }
        Ok(())
    }

    fn argument_bytes(&self) -> usize {
        self.arguments.iter().map(|(name, value)| 64 + name.len() + value.len()).sum()
    }

    /// Roughly its memory, with its row and its nodes in a trie.
    pub(crate) fn size(&self) -> usize {
        800 + 4 * self.key.len() + 320 * trie::words(&self.key).count() + 2 * self.argument_bytes()
    }
}

#[derive(Default)]
pub(crate) struct Exchange {
    pub settings: ExchangeSettings,
    pub by_key: BTreeMap<String, BTreeSet<Arc<Binding>>>,
    /// The keys of a topic exchange.
    pub patterns: Trie,
    pub policy: Option<Arc<Policy>>,
}

impl Exchange {
    pub(crate) fn alternate(&self) -> Option<&str> {
        self.settings.alternate.as_deref().or_else(|| self.policy.as_ref()?.text("alternate-exchange"))
    }
}

enum Removal {
    Binding(Arc<Binding>),
    Exchange(String),
}

pub(crate) struct Exchanges {
    pub by_name: BTreeMap<String, Exchange>,
    /// With the number that is the key of its row, and whether it has one.
    pub bindings: BTreeMap<u64, (Arc<Binding>, bool)>,
    by_destination: BTreeMap<Destination, BTreeMap<Arc<Binding>, u64>>,
    pub bytes: usize,
    /// A stack, and the bytes of bindings that may still leave it in this turn.
    removals: Vec<Removal>,
    allowance: usize,
}

impl Default for Exchanges {
    fn default() -> Self {
        use ExchangeKind::{Direct, Fanout, Headers, Topic};
        let mut all = Self {
            by_name: BTreeMap::new(),
            bindings: BTreeMap::new(),
            by_destination: BTreeMap::new(),
            bytes: 0,
            removals: Vec::new(),
            allowance: 0,
        };
        for (name, kind) in
            [("direct", Direct), ("fanout", Fanout), ("topic", Topic), ("headers", Headers), ("match", Headers)]
        {
            all.insert(
                format!("amq.{name}"),
                ExchangeSettings { kind, is_durable: true, ..ExchangeSettings::default() },
            );
        }
        all
    }
}

impl Exchanges {
    pub(crate) fn get(&self, name: &str) -> Result<&Exchange> {
        self.by_name.get(name).ok_or_else(|| not_found("exchange", name))
    }

    /// See [`names::resolve`].
    pub(crate) fn resolve<'a>(&self, name: &'a str) -> Cow<'a, str> {
        names::resolve(name, |name| self.by_name.contains_key(name))
    }

    pub(crate) fn insert(&mut self, name: String, settings: ExchangeSettings) {
        self.by_name.insert(name, Exchange { settings, ..Exchange::default() });
    }

    pub(crate) fn bindings_to(&self, destination: &Destination) -> impl Iterator<Item = &Arc<Binding>> + use<'_> {
        self.by_destination.get(destination).into_iter().flat_map(BTreeMap::keys)
    }

    pub(crate) fn has_binding(&self, binding: &Binding) -> bool {
        self.by_destination.get(&binding.destination).is_some_and(|own| own.contains_key(binding))
    }

    pub(crate) fn bind(
        &mut self,
        binding: Binding,
        survives_restart: bool,
        store: &mut Store,
        env: &dyn Env,
    ) -> Result<()> {
        let source = &self.get(&binding.source)?.settings;
        if self.has_binding(&binding) {
            return Ok(());
        }
        binding.check(source)?;
        env.check_growth(Growth::state(survives_restart))?;
        check_setting(self.bindings.len(), ObjectLimit::AmqpBindings, &env.account().limits().values)?;
        check_setting(self.bytes, ObjectLimit::AmqpBindingBytes, &env.account().limits().values)?;
        let number = self.bindings.last_key_value().map_or(0, |(last, _)| last + 1);
        // After a restart, the row shows that an auto-delete exchange has lost a binding.
        let has_row = survives_restart || source.is_auto_delete;
        if has_row && !base::seeded::is_active("AmqpBindingNotStored") {
            store.put(store::BINDING, number.to_be_bytes(), &binding);
        }
        self.index(number, binding, has_row);
        Ok(())
    }

    pub(crate) fn index(&mut self, number: u64, binding: Binding, has_row: bool) {
        let binding = Arc::new(binding);
        if let Some(source) = self.by_name.get_mut(&binding.source) {
            if source.settings.kind == ExchangeKind::Topic {
                source.patterns.insert(&binding.key);
            }
            source.by_key.entry(binding.key.clone()).or_default().insert(binding.clone());
        }
        self.by_destination.entry(binding.destination.clone()).or_default().insert(binding.clone(), number);
        self.bytes += binding.size();
        self.bindings.insert(number, (binding, has_row));
    }

    /// Removes the first binding at once, and the others as far as this turn allows.
    pub(crate) fn unbind(&mut self, bindings: Vec<Arc<Binding>>, store: &mut Store) {
        let mut bindings = bindings.into_iter();
        if let Some(first) = bindings.next() {
            self.remove_binding(&first, store);
        }
        self.removals.extend(bindings.map(Removal::Binding));
        self.remove_pending(store);
    }

    /// Removes the bindings that have lost an end, as after a crash during a teardown.
    pub(crate) fn unbind_missing(&mut self, has_queue: impl Fn(&str) -> bool, store: &mut Store) {
        let is_intact = |binding: &Binding| {
            self.by_name.contains_key(&binding.source)
                && match &binding.destination {
                    Destination::Queue(name) => has_queue(name),
                    Destination::Exchange(name) => self.by_name.contains_key(name),
                }
        };
        let broken = self.bindings.values().map(|(binding, _)| binding).filter(|binding| !is_intact(binding));
        self.unbind(broken.cloned().collect(), store);
    }

    pub(crate) fn delete(&mut self, name: &str, store: &mut Store) {
        self.start_deletion(name, store);
        self.remove_pending(store);
    }

    /// While true, nothing may be declared or bound, because it could meet the remains of a deleted queue or exchange.
    pub(crate) fn is_tearing_down(&self) -> bool {
        !self.removals.is_empty()
    }

    /// Continues the teardown with a new allowance of bytes.
    pub(crate) fn tear_down(&mut self, allowance: usize, store: &mut Store) {
        self.allowance = allowance;
        self.remove_pending(store);
    }

    fn remove_pending(&mut self, store: &mut Store) {
        while self.allowance > 0
            && let Some(removal) = self.removals.pop()
        {
            match removal {
                Removal::Binding(binding) => self.remove_binding(&binding, store),
                Removal::Exchange(name) => _ = self.by_name.remove(&name),
            }
        }
    }

    /// Also deletes an auto-delete exchange that loses its last binding.
    fn remove_binding(&mut self, binding: &Binding, store: &mut Store) {
        self.allowance = self.allowance.saturating_sub(binding.size());
        if self.unindex(binding, store).is_some_and(|source| source.settings.is_auto_delete && source.by_key.is_empty())
        {
            self.start_deletion(&binding.source, store);
        }
    }

    /// Returns the source, if it had the binding.
    fn unindex(&mut self, binding: &Binding, store: &mut Store) -> Option<&Exchange> {
        let siblings = self.by_destination.get_mut(&binding.destination)?;
        let number = siblings.remove(binding)?;
        if siblings.is_empty() {
            self.by_destination.remove(&binding.destination);
        }
        if let Some((_, true)) = self.bindings.remove(&number) {
            store.remove(store::BINDING, number.to_be_bytes());
        }
        self.bytes -= binding.size();
        let source = self.by_name.get_mut(&binding.source)?;
        let same_key = source.by_key.get_mut(&binding.key)?;
        same_key.remove(binding);
        if same_key.is_empty() {
            source.by_key.remove(&binding.key);
            source.patterns.remove(&binding.key);
        }
        Some(source)
    }

    /// Removes an exchange's row. The exchange itself follows the bindings from and to it.
    fn start_deletion(&mut self, name: &str, store: &mut Store) {
        let Some(exchange) = self.by_name.get(name) else { return };
        store.remove(store::EXCHANGE, name);
        let incoming = self.bindings_to(&Destination::Exchange(name.to_owned()));
        let bindings: Vec<_> = exchange.by_key.values().flatten().chain(incoming).cloned().collect();
        self.removals.push(Removal::Exchange(name.to_owned()));
        self.removals.extend(bindings.into_iter().map(Removal::Binding));
    }
}
