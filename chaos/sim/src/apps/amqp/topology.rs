//! Random durable exchanges, queues and bindings, and a model of their routing.

use super::content::{Content, KEYS};
use super::endpoint::Endpoint;
use super::error::{Result, retry};
use super::v1::Source;
use super::v091::{method, table};
use crate::apps::runtime::App;
use crate::history::apps::amqp::QueueRules;
use crate::options::Geography;
use serde_json::{Value, json};
use std::collections::BTreeSet;

pub(super) const TOPIC: &str = "/topics/amqp-topic";
pub(super) const ENTRY_EXCHANGE: &str = "entry";
const INNER_EXCHANGE: &str = "inner";
pub(super) const DEAD_LETTER_QUEUE: &str = "amqp-dead";
pub(super) const FIRST_QUEUE: &str = "amqp-0";
const PATTERNS: [&str; 8] = ["#", "*", "a.*", "a.#", "#.b", "*.b.#", "#.c.#", "a.b"];

/// Where the publishers send their messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    Queue,
    Exchange,
    /// A topic of AMQP 1.0, whose durable subscriptions are the queues.
    Topic,
}

pub(super) struct Queue {
    pub(super) name: String,
    pub(super) rules: QueueRules,
    arguments: Value,
    /// A subscription with a selector for red messages.
    wants_red: bool,
}

struct Exchange {
    name: &'static str,
    kind: &'static str,
    alternate: Option<&'static str>,
    bindings: Vec<Binding>,
}

struct Binding {
    /// A queue, or [`INNER_EXCHANGE`].
    destination: String,
    key: &'static str,
    arguments: Value,
}

pub(super) struct Topology {
    pub(super) endpoint: Endpoint,
    pub(super) target: Target,
    /// Both in the order of declaration: each follows the ones that it sends messages to.
    pub(super) queues: Vec<Queue>,
    exchanges: Vec<Exchange>,
    pub(super) has_delayed_exchange: bool,
    is_in_all_regions: bool,
    /// Clients declare everything again when they reconnect. Otherwise they rely on durable definitions.
    is_recovered: bool,
}

impl Queue {
    fn plain(name: &str) -> Self {
        Self { name: name.to_owned(), rules: QueueRules::default(), arguments: json!({}), wants_red: false }
    }

    fn add_random_arguments(&mut self, app: &App, has_dead_letters: bool) {
        let Self { arguments, rules, .. } = self;
        match app.index(6) {
            0 => *arguments = json!({ "x-queue-type": "quorum", "x-delivery-limit": -1 }),
            1 => *arguments = json!({ "x-max-priority": 5 }),
            _ => (),
        }
        rules.has_priorities = *arguments != json!({});
        arguments["x-single-active-consumer"] = json!(app.percent(20));
        if !has_dead_letters {
            return;
        }
        rules.dead_letter_queue = Some(DEAD_LETTER_QUEUE.to_owned());
        arguments["x-dead-letter-exchange"] = json!("");
        arguments["x-dead-letter-routing-key"] = json!(DEAD_LETTER_QUEUE);
        let is_at_least_once = app.percent(30);
        if is_at_least_once {
            arguments["x-dead-letter-strategy"] = json!("at-least-once");
            arguments["x-overflow"] = json!("reject-publish");
        }
        let limits =
            [("x-message-ttl", 300), ("x-delivery-limit", 2), ("x-max-length", 4), ("x-max-length-bytes", 400)];
        for (name, highest) in &limits[..if is_at_least_once { 2 } else { 4 }] {
            if app.percent(25) {
                arguments[name] = json!(app.range(0, *highest));
                rules.has_limit = true;
            }
        }
    }
}

impl Exchange {
    fn random(app: &App, name: &'static str, destinations: &[&str]) -> Self {
        let kind = ["direct", "fanout", "topic", "headers"][app.index(4)];
        let keys: &[&str] = if kind == "topic" { &PATTERNS } else { &KEYS };
        let binding = |destination: &&str| {
            let mode = ["all", "any"][app.index(2)];
            let arguments = if kind == "headers" {
                json!({ "x-match": mode, "color": "red", "parity": app.index(2) })
            } else {
                json!({})
            };
            Binding { destination: (*destination).to_owned(), key: keys[app.index(keys.len())], arguments }
        };
        Self { name, kind, alternate: None, bindings: destinations.iter().chain(destinations).map(binding).collect() }
    }

    fn matches(&self, binding: &Binding, content: Content) -> bool {
        let words = |key: &'static str| Vec::from_iter(key.split('.'));
        let arguments = &binding.arguments;
        let has_color = arguments["color"] == content.color();
        let has_parity = arguments["parity"] == content.parity();
        match self.kind {
            "direct" => binding.key == content.key(),
            "topic" => matches_pattern(&words(binding.key), &words(content.key())),
            "headers" if arguments["x-match"] == "all" => has_color && has_parity,
            "headers" => has_color || has_parity,
            _ => true,
        }
    }
}

fn matches_pattern(pattern: &[&str], key: &[&str]) -> bool {
    match (pattern, key) {
        (["#", rest @ ..], _) => (0..=key.len()).any(|skipped| matches_pattern(rest, &key[skipped..])),
        ([wanted, rest @ ..], [word, tail @ ..]) => (*wanted == "*" || wanted == word) && matches_pattern(rest, tail),
        _ => pattern.is_empty() && key.is_empty(),
    }
}

fn random_exchanges(app: &App, queues: &[Queue]) -> Vec<Exchange> {
    let mut destinations = Vec::from_iter(queues.iter().map(|queue| queue.name.as_str()));
    let inner = Exchange::random(app, INNER_EXCHANGE, &destinations[1..]);
    destinations.extend(app.percent(40).then_some(INNER_EXCHANGE));
    let alternate = app.percent(40).then_some(INNER_EXCHANGE);
    vec![inner, Exchange { alternate, ..Exchange::random(app, ENTRY_EXCHANGE, &destinations) }]
}

impl Topology {
    pub(super) fn random(endpoint: &Endpoint) -> Self {
        let app = &endpoint.app;
        let geography = endpoint.layout.geography;
        let target = [Target::Queue, Target::Queue, Target::Exchange, Target::Exchange, Target::Topic][app.index(5)];
        let mut queues = vec![Queue::plain(FIRST_QUEUE)];
        if target != Target::Queue {
            queues.push(Queue { wants_red: target == Target::Topic, ..Queue::plain("amqp-1") });
        }
        let exchanges = if target == Target::Exchange { random_exchanges(app, &queues) } else { Vec::new() };
        if target != Target::Topic {
            let has_dead_letters = app.percent(60);
            queues.iter_mut().for_each(|queue| queue.add_random_arguments(app, has_dead_letters));
            if has_dead_letters {
                queues.insert(0, Queue::plain(DEAD_LETTER_QUEUE));
            }
        }
        Self {
            endpoint: endpoint.clone(),
            target,
            queues,
            exchanges,
            has_delayed_exchange: target == Target::Exchange && endpoint.has_true_clocks() && app.percent(35),
            is_in_all_regions: geography == Geography::ActiveActive && app.percent(50),
            // A failover may undo declarations.
            is_recovered: geography == Geography::Failover || app.percent(25),
        }
    }

    /// The queues that a message must reach.
    pub(super) fn route(&self, content: Content) -> Vec<String> {
        match self.target {
            Target::Queue => vec![FIRST_QUEUE.to_owned()],
            Target::Exchange => Vec::from_iter(self.route_from(ENTRY_EXCHANGE, content)),
            Target::Topic => {
                let selected = self.queues.iter().filter(|queue| !queue.wants_red || content.color() == "red");
                selected.map(|queue| queue.name.clone()).collect()
            }
        }
    }

    fn route_from(&self, name: &str, content: Content) -> BTreeSet<String> {
        let Some(exchange) = self.exchanges.iter().find(|exchange| exchange.name == name) else {
            return [name.to_owned()].into();
        };
        let matching = exchange.bindings.iter().filter(|binding| exchange.matches(binding, content));
        let mut destinations = Vec::from_iter(matching.map(|binding| binding.destination.as_str()));
        if destinations.is_empty() {
            destinations.extend(exchange.alternate);
        }
        destinations.into_iter().flat_map(|name| self.route_from(name, content)).collect()
    }

    pub(super) fn source<'a>(&self, queue: &'a Queue) -> Source<'a> {
        if self.target != Target::Topic {
            return Source::of(&queue.name);
        }
        Source {
            subscription: Some(&queue.name),
            selector: queue.wants_red.then_some("color = 'red'"),
            ..Source::of(TOPIC)
        }
    }

    pub(super) async fn create(&self) {
        let Endpoint { app, layout, .. } = &self.endpoint;
        for queue in &self.queues {
            let rules = QueueRules { is_in_all_regions: self.is_in_all_regions, ..queue.rules.clone() };
            app.history().amqp.queues.insert(queue.name.clone(), rules);
        }
        if !self.is_in_all_regions {
            return retry(app, async || self.declare(self.endpoint.region()).await).await;
        }
        for region in 0..layout.regions {
            retry(app, async || self.declare(region).await).await;
        }
    }

    /// Chooses the region for a client's next connection, and recovers the topology there if the application does that.
    pub(super) async fn prepare_region(&self) -> Result<usize> {
        let Endpoint { app, layout, .. } = &self.endpoint;
        let region = if self.is_in_all_regions { app.index(layout.regions) } else { self.endpoint.region() };
        if self.is_recovered {
            self.declare(region).await?;
        }
        Ok(region)
    }

    async fn declare(&self, region: usize) -> Result {
        if self.target == Target::Topic {
            let mut client = self.endpoint.v1(region).await?;
            for queue in &self.queues {
                client.receiver(self.source(queue)).await?;
            }
            return client.close().await;
        }
        let mut client = self.endpoint.v091(region).await?;
        for queue in &self.queues {
            client.declare_queue(&queue.name, &queue.arguments).await?;
        }
        for exchange in &self.exchanges {
            let mut kind = exchange.kind;
            let mut arguments = json!({ "alternate-exchange": exchange.alternate });
            if self.has_delayed_exchange && exchange.name == ENTRY_EXCHANGE {
                kind = "x-delayed-message";
                arguments["x-delayed-type"] = json!(exchange.kind);
            }
            client.declare_exchange(exchange.name, kind, &arguments).await?;
            for Binding { destination, key, arguments } in &exchange.bindings {
                if destination == INNER_EXCHANGE {
                    let bind = method!(
                        Exchange,
                        exchange::Bind,
                        source = exchange.name,
                        destination = INNER_EXCHANGE,
                        routing_key = *key,
                        arguments = table(arguments)
                    );
                    client.call(bind).await?;
                } else {
                    client.bind(destination, exchange.name, key, arguments).await?;
                }
            }
        }
        client.close().await
    }
}
