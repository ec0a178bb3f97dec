//! The messages of the history. Their content follows from their number, so that consumers can verify it.

use super::error::{Result, expect, unexpected};
use super::v1::codec::Value::{self, Binary, Bool, Long, Map, Null, Ubyte};
use super::v1::codec::{code, composite, described, text};
use super::v091::table;
use crate::apps::runtime::App;
use crate::history::apps::amqp::{Consumer, Delivery, Message, Outcome};
use amq_protocol::protocol::basic::AMQPProperties;
use serde_json::json;

pub(super) const KEYS: [&str; 7] = ["a", "b", "a.b", "a.b.c", "c.b", "a.c", "c.c.c"];

#[derive(Clone, Copy)]
pub(super) struct Content {
    pub(super) number: usize,
}

impl Content {
    /// That of the next message to be recorded.
    pub(super) fn next(app: &App) -> Self {
        Self { number: app.history().amqp.messages.len() }
    }

    /// Some bodies take several frames.
    pub(super) fn body(self) -> String {
        let padding = if self.number % 29 == 7 { 5_000 } else { self.number * 37 % 100 };
        format!("{}:{}", self.number, "x".repeat(padding))
    }

    pub(super) fn key(self) -> &'static str {
        KEYS[self.number % KEYS.len()]
    }

    pub(super) fn color(self) -> &'static str {
        ["red", "green", "blue"][self.number % 3]
    }

    pub(super) fn parity(self) -> i64 {
        self.number as i64 % 2
    }

    /// It has an effect only in a delayed exchange.
    pub(super) fn delay_ms(self) -> i64 {
        self.number as i64 % 5 * 300
    }

    fn priority(self) -> u8 {
        (self.number * 7 % 10) as u8
    }

    pub(super) fn properties(self) -> AMQPProperties {
        let headers = table(&json!({ "color": self.color(), "parity": self.parity(), "x-delay": self.delay_ms() }));
        AMQPProperties::default().with_delivery_mode(2).with_priority(self.priority()).with_headers(headers)
    }

    pub(super) fn sections(self, to: &str) -> Vec<Value> {
        let headers = vec![
            text("color"),
            text(self.color()),
            text("parity"),
            Long(self.parity()),
            text("x-delay"),
            Long(self.delay_ms()),
        ];
        vec![
            composite(code::HEADER, &[Bool(true), Ubyte(self.priority())]),
            composite(code::PROPERTIES, &[Null, Null, text(to), text(self.key())]),
            described(code::APPLICATION_PROPERTIES, Map(headers)),
            described(code::DATA, Binary(self.body().into())),
        ]
    }
}

pub(super) fn record_message(app: &App, message: Message) -> Content {
    let content = Content::next(app);
    let step = app.step();
    app.trace(format_args!("amqp message {} is for {:?}", content.number, message.queues));
    app.history().amqp.messages.push(Message { step, ..message });
    content
}

pub(super) fn record_outcome(app: &App, content: Content, outcome: Outcome) {
    app.trace(format_args!("amqp message {} is {outcome:?}", content.number));
    let mut history = app.history();
    history.amqp.messages[content.number].outcome = outcome;
    if outcome == Outcome::Confirmed {
        history.confirmed += 1;
    }
}

pub(super) fn record_consumer(app: &App, queue: &str, region: usize) -> usize {
    let consumer = Consumer { queue: queue.to_owned(), region, step: app.step() };
    let consumers = &mut app.history().amqp.consumers;
    consumers.push(consumer);
    consumers.len() - 1
}

/// Verifies the body, completes the delivery with its message and step, and returns its place in the history.
pub(super) fn record_delivery(app: &App, body: &str, delivery: Delivery) -> Result<usize> {
    let number = body.split_once(':').and_then(|(number, _)| number.parse().ok());
    let number = number.filter(|number| *number < Content::next(app).number).ok_or_else(|| unexpected(body))?;
    expect(body, Content { number }.body())?;
    let delivery = Delivery { message: number, step: app.step(), ..delivery };
    app.trace(format_args!("amqp message {number} is delivered: {delivery:?}"));
    let deliveries = &mut app.history().amqp.deliveries;
    deliveries.push(delivery);
    Ok(deliveries.len() - 1)
}
