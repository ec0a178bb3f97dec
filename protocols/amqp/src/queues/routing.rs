//! Finds the queues that a message reaches from an exchange.

use crate::queues::api::Destination;
use crate::queues::definition::ExchangeKind;
use crate::queues::error::{ErrorKind, Result};
use crate::queues::exchanges::{Binding, Exchange, Exchanges};
use crate::queues::limits::ROUTING_STEPS_MAX;
use crate::queues::message::Message;
use crate::queues::value::{Value, field};
use crate::queues::{consistent_hash, typed_text};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const CC: &str = "CC";
pub(crate) const BCC: &str = "BCC";
pub(crate) const DELAY: &str = "x-delay";
/// The extension of a dead letter whose keys were replaced. It keeps its header `CC`, which no longer routes it.
pub(crate) const REPLACED_KEYS: &str = "replaced-keys";

#[derive(Default)]
pub(crate) struct Route<'a> {
    /// Each name once. Those from the default exchange need not exist.
    pub queues: Vec<&'a str>,
    /// The delayed exchanges that hold the message back.
    pub delayed_by: Vec<&'a str>,
    pub steps: usize,
}

struct Router<'a> {
    message: &'a Message,
    keys: Vec<&'a str>,
    headers: OnceCell<BTreeMap<&'a str, String>>,
    steps_left: usize,
    route: Route<'a>,
    next_exchanges: Vec<&'a str>,
}

/// The routing key, and those in the header `CC`.
pub(crate) fn visible_keys(message: &Message) -> impl Iterator<Item = &str> {
    let is_replaced = message.extension(REPLACED_KEYS).is_some();
    let copies = listed_keys(message, CC).take_while(move |_| !is_replaced);
    std::iter::once(message.routing_key()).chain(copies)
}

pub(crate) fn all_keys(message: &Message) -> impl Iterator<Item = &str> {
    visible_keys(message).chain(listed_keys(message, BCC))
}

pub(crate) fn listed_keys<'a>(message: &'a Message, header: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let keys = if let Some(Value::Array(keys)) = field(&message.headers, header) { keys.as_slice() } else { &[] };
    keys.iter().filter_map(Value::as_str)
}

pub(crate) fn delay_ms(message: &Message) -> Option<i64> {
    let delay = field(&message.headers, DELAY)?;
    let ms = delay.as_i64().or_else(|| typed_text::text(delay).parse::<f64>().ok().map(|ms| ms as i64));
    ms.filter(|ms| *ms > 0)
}

/// The route from these exchanges. A missing one routes nowhere.
pub(crate) fn route<'a>(exchanges: &'a Exchanges, starts: &[&'a str], message: &'a Message) -> Result<Route<'a>> {
    let keys = all_keys(message).collect();
    let mut route = if starts == [""] {
        Route { queues: keys, ..Route::default() }
    } else {
        let (headers, route) = Default::default();
        let router =
            Router { message, keys, headers, steps_left: ROUTING_STEPS_MAX, route, next_exchanges: starts.to_vec() };
        router.run(exchanges).ok_or_else(|| {
            let rule =
                format!("takes more than {ROUTING_STEPS_MAX} steps; use fewer wildcards, header conditions or CC keys");
            ErrorKind::LimitExceeded.because(format!("routing from exchange '{}' {rule}", starts.join("', '")))
        })?
    };
    route.queues.sort_unstable();
    route.queues.dedup();
    Ok(route)
}

impl<'a> Router<'a> {
    fn run(mut self, exchanges: &'a Exchanges) -> Option<Route<'a>> {
        let mut visited = BTreeSet::new();
        let has_delay = delay_ms(self.message).is_some();
        while let Some(name) = self.next_exchanges.pop() {
            let found = exchanges.by_name.get_key_value(&*exchanges.resolve(name));
            let Some((name, exchange)) = found else { continue };
            let is_first_visit = visited.insert(name);
            if !is_first_visit {
                continue;
            }
            if exchange.settings.is_delayed && has_delay {
                self.route.delayed_by.push(name);
                continue;
            }
            let before = (self.route.queues.len(), self.next_exchanges.len());
            self.visit(exchange)?;
            if before == (self.route.queues.len(), self.next_exchanges.len()) {
                self.next_exchanges.extend(exchange.alternate());
            }
        }
        Some(Route { steps: ROUTING_STEPS_MAX - self.steps_left, ..self.route })
    }

    fn visit(&mut self, exchange: &'a Exchange) -> Option<()> {
        let mut all = exchange.by_key.values().flatten();
        match exchange.settings.kind {
            ExchangeKind::Fanout => all.try_for_each(|binding| self.follow(binding)),
            ExchangeKind::Headers => all.try_for_each(|binding| {
                self.spend(binding.arguments.len())?;
                if self.has_headers_of(binding) { self.follow(binding) } else { Some(()) }
            }),
            ExchangeKind::ConsistentHash => {
                let settings = &exchange.settings;
                let key = consistent_hash::key(self.message, settings.hash_header.as_deref(), settings.hash_property);
                self.spend(key.len() / 64 + exchange.by_key.values().map(BTreeSet::len).sum::<usize>())?;
                let hash = consistent_hash::hash(0, &key);
                let scores = all.map(|own| (consistent_hash::score(hash, &own.destination, &own.key), own));
                scores.max_by(|a, b| a.0.total_cmp(&b.0)).map_or(Some(()), |(_, binding)| self.follow(binding))
            }
            ExchangeKind::Direct => {
                (0..self.keys.len()).try_for_each(|index| self.follow_key(exchange, self.keys[index]))
            }
            ExchangeKind::Topic => (0..self.keys.len()).try_for_each(|index| {
                self.spend(1)?;
                let mut patterns = exchange.patterns.matches(self.keys[index], &mut self.steps_left)?;
                patterns.try_for_each(|pattern| self.follow_key(exchange, pattern))
            }),
        }
    }

    fn spend(&mut self, steps: usize) -> Option<()> {
        self.steps_left = self.steps_left.checked_sub(steps)?;
        Some(())
    }

    fn follow_key(&mut self, exchange: &'a Exchange, key: &str) -> Option<()> {
        self.spend(1)?;
        exchange.by_key.get(key).into_iter().flatten().try_for_each(|binding| self.follow(binding))
    }

    fn follow(&mut self, binding: &'a Binding) -> Option<()> {
        match &binding.destination {
            Destination::Queue(name) => self.route.queues.push(name),
            Destination::Exchange(name) => self.next_exchanges.push(name),
        }
        self.spend(1)
    }

    /// An argument without a value only needs the header to be present.
    fn has_headers_of(&self, binding: &Binding) -> bool {
        let Some(mode) = binding.header_match() else { return false };
        let headers = self.headers.get_or_init(|| {
            self.message
                .headers
                .iter()
                .map(|(name, value)| (name.as_str(), typed_text::json(value).to_string()))
                .collect()
        });
        let mut conditions = binding
            .arguments
            .iter()
            .filter(|(name, _)| *name != "x-match" && (mode.includes_x || !name.starts_with("x-")));
        let holds = |(name, wanted): (&String, &String)| {
            headers.get(name.as_str()).is_some_and(|value| value == wanted || wanted == "null")
        };
        if mode.needs_all { conditions.all(holds) } else { conditions.any(holds) }
    }
}
