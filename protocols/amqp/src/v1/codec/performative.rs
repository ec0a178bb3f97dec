//! The fields of the performatives that clients send (sections 2.7, 3.4, 3.5 and 4.5 of the specification).

use super::decode::{Decode, Encoded, Fields};
use super::descriptor::{
    ACCEPTED, COORDINATOR, MODIFIED, NO_LOCAL_FILTER, OPEN, REJECTED, RELEASED, SELECTOR_FILTER, SOURCE, TARGET,
    TRANSACTIONAL_STATE,
};
use super::encode::{Binary, Composite, Encode};
use crate::v1::error::{Error, Result, condition};
use crate::v1::limits::{FRAME_BYTES_MAX, FRAME_BYTES_MIN, IDLE_TIMEOUT_MIN, NAME_BYTES_MAX};
use std::time::Duration;

pub(crate) const SOLE_CONNECTION: &str = "sole-connection-for-container";

/// The values of the field `role`.
pub(crate) const SENDER: bool = false;
pub(crate) const RECEIVER: bool = true;

/// Values of `snd-settle-mode`.
pub(crate) const UNSETTLED: u8 = 0;
pub(crate) const SETTLED: u8 = 1;

/// Values of `rcv-settle-mode`: whether the receiver settles before the sender, or after it.
pub(crate) const SETTLE_FIRST: u8 = 0;
pub(crate) const SETTLE_SECOND: u8 = 1;

pub(crate) fn check_name<'a>(field: &str, name: &'a str) -> Result<&'a str> {
    if name.len() > NAME_BYTES_MAX {
        return Err(Error::invalid_field(format!("the {field} is longer than {NAME_BYTES_MAX} bytes")));
    }
    Ok(name)
}

pub(crate) struct Open<'a> {
    pub(crate) container: &'a str,
    pub(crate) hostname: Option<&'a str>,
    pub(crate) frame_bytes_max: usize,
    pub(crate) idle_timeout: Option<Duration>,
    pub(crate) is_sole: bool,
}

impl<'a> Open<'a> {
    pub(crate) fn parse(fields: &Fields<'a>) -> Result<Self> {
        if fields.descriptor != OPEN {
            return Err(Error::new(condition::ILLEGAL_STATE, "the first frame must be open"));
        }
        let frame_bytes_max = FRAME_BYTES_MAX.min(fields.optional(2)?.unwrap_or(u32::MAX) as usize);
        if frame_bytes_max < FRAME_BYTES_MIN {
            return Err(Error::invalid_field(format!("max-frame-size must be at least {FRAME_BYTES_MIN}")));
        }
        let idle_timeout = fields.optional::<u32>(4)?.filter(|ms| *ms > 0).map(|ms| Duration::from_millis(ms.into()));
        if idle_timeout.is_some_and(|timeout| timeout < IDLE_TIMEOUT_MIN) {
            return Err(Error::invalid_field(format!("idle-time-out must be at least {IDLE_TIMEOUT_MIN:?}")));
        }
        Ok(Self {
            container: check_name("container-id", fields.optional(0)?.unwrap_or_default())?,
            hostname: fields.optional(1)?.map(|name| check_name("hostname", name)).transpose()?,
            frame_bytes_max,
            idle_timeout,
            is_sole: fields.values[8].contains(SOLE_CONNECTION),
        })
    }
}

pub(crate) struct Begin {
    pub(crate) next_outgoing_id: u32,
    pub(crate) incoming_window: u32,
}

impl Begin {
    pub(crate) fn parse(fields: &Fields<'_>) -> Result<Self> {
        Ok(Self { next_outgoing_id: fields.required(1)?, incoming_window: fields.required(2)? })
    }
}

pub(crate) struct Attach<'a> {
    pub(crate) name: &'a str,
    pub(crate) handle: u32,
    /// The client's.
    pub(crate) role: bool,
    pub(crate) send_mode: Option<u8>,
    pub(crate) receive_mode: Option<u8>,
    /// The terminus on the server's side: the source if the client receives.
    pub(crate) terminus: Option<Terminus<'a>>,
    pub(crate) client_terminus: Encoded<'a>,
    /// The client has unsettled deliveries from an earlier attachment.
    pub(crate) is_resuming: bool,
    pub(crate) delivery_count: u32,
    pub(crate) message_bytes_max: Option<u64>,
    /// Of a consumer.
    pub(crate) priority: i64,
}

impl<'a> Attach<'a> {
    pub(crate) fn parse(fields: &Fields<'a>) -> Result<Self> {
        let role = fields.required(2)?;
        let (own, other) = if role == RECEIVER { (5, 6) } else { (6, 5) };
        let priority = fields.values[13].entries().find(|(key, _)| key.get() == Some("rabbitmq:priority"));
        Ok(Self {
            name: check_name("link name", fields.required(0)?)?,
            handle: fields.required(1)?,
            role,
            send_mode: fields.optional(3)?,
            receive_mode: fields.optional(4)?,
            terminus: fields.optional(own)?.map(|terminus| Terminus::parse(&terminus, role)).transpose()?,
            client_terminus: fields.values[other],
            is_resuming: fields.values[7].entries().next().is_some() || fields.flag(8)?,
            delivery_count: fields.optional(9)?.unwrap_or(0),
            message_bytes_max: fields.optional(10)?.filter(|bytes| *bytes > 0),
            priority: priority.and_then(|(_, value)| value.get::<crate::queues::Value>()?.as_i64()).unwrap_or(0),
        })
    }
}

/// The keys of RabbitMQ's filters for streams, each with the equivalent consumer argument of 0-9-1.
pub(crate) const STREAM_FILTERS: [(&str, &str); 3] = [
    ("rabbitmq:stream-offset-spec", "x-stream-offset"),
    ("rabbitmq:stream-filter", "x-stream-filter"),
    ("rabbitmq:stream-match-unfiltered", "x-stream-match-unfiltered"),
];

/// A source, target or coordinator.
#[derive(Default)]
pub(crate) struct Terminus<'a> {
    pub(crate) is_coordinator: bool,
    pub(crate) address: Option<&'a str>,
    pub(crate) durability: u32,
    pub(crate) expiry_policy: Option<&'a str>,
    pub(crate) is_dynamic: bool,
    /// The distribution mode is `copy`.
    pub(crate) is_copy: bool,
    /// The key of the filter, and the expression.
    pub(crate) selector: Option<(&'a str, &'a str)>,
    /// The key of the filter.
    pub(crate) no_local: Option<&'a str>,
    /// In the order of [`STREAM_FILTERS`].
    pub(crate) stream_filters: [Option<Encoded<'a>>; 3],
    /// The key of a filter that would not be applied.
    pub(crate) unsupported_filter: Option<&'a str>,
    pub(crate) default_outcome: Option<Outcome>,
    /// Only those that are supported.
    pub(crate) capabilities: Vec<&'static str>,
}

impl<'a> Terminus<'a> {
    fn parse(fields: &Fields<'a>, role: bool) -> Result<Self> {
        let capabilities = match (fields.descriptor, role) {
            (SOURCE, RECEIVER) => fields.values[10],
            (TARGET, SENDER) => fields.values[6],
            (COORDINATOR, SENDER) => return Ok(Self { is_coordinator: true, ..Self::default() }),
            _ => return Err(Error::decode("the source or target of a link has the wrong type")),
        };
        let supported = ["queue", "topic", "temporary-queue", "temporary-topic", "shared", "global"];
        let mut terminus = Self {
            address: fields.optional(0)?.filter(|address: &&str| !address.is_empty()),
            durability: fields.optional(1)?.unwrap_or(0),
            expiry_policy: fields.optional(2)?,
            is_dynamic: fields.flag(4)?,
            is_copy: fields.values[6].get() == Some("copy"),
            default_outcome: fields.values[8].get(),
            capabilities: supported.into_iter().filter(|name| capabilities.contains(name)).collect(),
            ..Self::default()
        };
        for (key, filter) in fields.values[7].entries() {
            let key: &str = key.get().unwrap_or_default();
            match (filter.described(), filter.get::<&str>()) {
                (Some((SELECTOR_FILTER, _)), Some(text)) if terminus.selector.is_none() => {
                    terminus.selector = Some((key, text));
                }
                (Some((NO_LOCAL_FILTER, _)), _) => terminus.no_local = Some(key),
                _ if filter.is_null() => (),
                _ => match STREAM_FILTERS.iter().position(|(known, _)| *known == key) {
                    Some(index) => terminus.stream_filters[index] = Some(filter),
                    None => terminus.unsupported_filter = Some(key),
                },
            }
        }
        Ok(terminus)
    }

    pub(crate) fn has(&self, capability: &str) -> bool {
        self.capabilities.contains(&capability)
    }
}

pub(crate) struct Flow {
    pub(crate) next_incoming_id: u32,
    pub(crate) incoming_window: u32,
    pub(crate) handle: Option<u32>,
    pub(crate) delivery_count: Option<u32>,
    pub(crate) credit: Option<u32>,
    pub(crate) drain: bool,
    pub(crate) echo: bool,
}

impl Flow {
    pub(crate) fn parse(fields: &Fields<'_>) -> Result<Self> {
        Ok(Self {
            next_incoming_id: fields.optional(0)?.unwrap_or(0),
            incoming_window: fields.required(1)?,
            handle: fields.optional(4)?,
            delivery_count: fields.optional(5)?,
            credit: fields.optional(6)?,
            drain: fields.flag(8)?,
            echo: fields.flag(9)?,
        })
    }
}

pub(crate) struct Transfer {
    pub(crate) handle: u32,
    pub(crate) delivery_id: Option<u32>,
    pub(crate) format: u32,
    pub(crate) is_settled: bool,
    pub(crate) has_more: bool,
    pub(crate) state: State,
    pub(crate) is_resumed: bool,
    pub(crate) is_aborted: bool,
}

impl Transfer {
    pub(crate) fn parse(fields: &Fields<'_>) -> Result<Self> {
        Ok(Self {
            handle: fields.required(0)?,
            delivery_id: fields.optional(1)?,
            format: fields.optional(3)?.unwrap_or(0),
            is_settled: fields.flag(4)?,
            has_more: fields.flag(5)?,
            state: fields.optional(7)?.unwrap_or_default(),
            is_resumed: fields.flag(8)?,
            is_aborted: fields.flag(9)?,
        })
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Disposition {
    pub(crate) role: bool,
    pub(crate) first: u32,
    pub(crate) last: u32,
    pub(crate) is_settled: bool,
    pub(crate) state: State,
}

impl Disposition {
    /// Whether its outcome is `modified` with message annotations.
    pub(crate) fn has_annotations(fields: &Fields<'_>) -> bool {
        let outcome = match fields.values[4].get::<Fields<'_>>() {
            Some(state) if state.descriptor == TRANSACTIONAL_STATE => state.values[1].get(),
            outcome => outcome,
        };
        outcome.is_some_and(|own| own.descriptor == MODIFIED && own.values[2].entries().next().is_some())
    }

    pub(crate) fn parse(fields: &Fields<'_>) -> Result<Self> {
        let first = fields.required(1)?;
        Ok(Self {
            role: fields.required(0)?,
            first,
            last: fields.optional(2)?.unwrap_or(first),
            is_settled: fields.flag(3)?,
            state: fields.optional(4)?.unwrap_or_default(),
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Accepted,
    Rejected,
    Released,
    Modified { has_failed: bool, is_undeliverable_here: bool },
}

impl Default for Outcome {
    fn default() -> Self {
        Self::Modified { has_failed: true, is_undeliverable_here: false }
    }
}

impl Encode for Outcome {
    fn encode(&self, output: &mut Vec<u8>) {
        match self {
            Self::Accepted => Composite(ACCEPTED, &[]).encode(output),
            Self::Rejected => Composite(REJECTED, &[]).encode(output),
            Self::Released => Composite(RELEASED, &[]).encode(output),
            Self::Modified { has_failed, is_undeliverable_here } => {
                Composite(MODIFIED, &[has_failed, is_undeliverable_here]).encode(output);
            }
        }
    }
}

impl Decode<'_> for Outcome {
    fn decode(value: Encoded<'_>) -> Option<Self> {
        let fields: Fields<'_> = value.get()?;
        Some(match fields.descriptor {
            ACCEPTED => Self::Accepted,
            REJECTED => Self::Rejected,
            RELEASED => Self::Released,
            MODIFIED => {
                Self::Modified { has_failed: fields.flag(0).ok()?, is_undeliverable_here: fields.flag(1).ok()? }
            }
            _ => return None,
        })
    }
}

/// Counts from 1 in each connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TransactionId(pub(crate) u64);

impl Encode for TransactionId {
    fn encode(&self, output: &mut Vec<u8>) {
        Binary(&self.0.to_be_bytes()).encode(output);
    }
}

impl Decode<'_> for TransactionId {
    fn decode(value: Encoded<'_>) -> Option<Self> {
        // An id of another length is well-formed, but unknown.
        Some(Self(value.get::<&[u8]>()?.try_into().map_or(0, u64::from_be_bytes)))
    }
}

/// The state of a delivery.
#[derive(Clone, Copy, Default)]
pub(crate) struct State {
    pub(crate) transaction: Option<TransactionId>,
    pub(crate) outcome: Option<Outcome>,
}

impl Encode for State {
    fn encode(&self, output: &mut Vec<u8>) {
        match &self.transaction {
            Some(id) => Composite(TRANSACTIONAL_STATE, &[id, &self.outcome]).encode(output),
            None => self.outcome.encode(output),
        }
    }
}

impl Decode<'_> for State {
    fn decode(value: Encoded<'_>) -> Option<Self> {
        let fields: Fields<'_> = value.get()?;
        Some(match fields.descriptor {
            TRANSACTIONAL_STATE => Self { transaction: Some(fields.values[0].get()?), outcome: fields.values[1].get() },
            _ => Self { transaction: None, outcome: value.get() },
        })
    }
}
