//! The start of a connection: the protocol header, SASL, tuning and the virtual host.

use crate::queues::{Table, Value, field};
use crate::v091::exception::{Code, Result};
use crate::v091::fields::{Reader, shorten};
use crate::v091::frame::{self, Frame, Kind, PROTOCOL_HEADER, method, short};
use crate::v091::limits::{CHANNELS_MAX, FRAME_BYTES_MAX, FRAME_BYTES_MIN, HEARTBEAT_SECONDS};
use amq_protocol::protocol::{AMQPClass, connection};
use amq_protocol::types::{AMQPValue, FieldTable};
use bytes::{Buf, Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use service::{Handshake, Login, Refusal, Step};

const MECHANISMS: &str = "PLAIN AMQPLAIN EXTERNAL ANONYMOUS";
/// Clients compare `version` with RabbitMQ's releases to choose features.
const RABBITMQ_VERSION: &str = "4.2.0";
const CAPABILITIES: [&str; 9] = [
    "publisher_confirms",
    "exchange_exchange_bindings",
    "basic.nack",
    "consumer_cancel_notify",
    "connection.blocked",
    "consumer_priorities",
    "authentication_failure_close",
    "per_consumer_qos",
    "direct_reply_to",
];
/// Precedes a [`Hello`], and differs from [`crate::v1::HELLO_TAG`].
const HELLO_TAG: u8 = 0x09;

/// The result of the handshake. It crosses nodes, so other fields need another tag.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Hello {
    pub channel_max: u16,
    pub frame_max: usize,
    pub heartbeat_seconds: u16,
    /// As the client gave it: a token does not prove it.
    pub user: String,
    pub name: String,
    pub product: String,
    pub accepts_cancel: bool,
}

impl Hello {
    pub(crate) fn encode(&self) -> Bytes {
        let mut bytes = vec![HELLO_TAG];
        postcard::to_extend(self, &mut bytes).expect("plain fields");
        bytes.into()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let hello: Self = postcard::from_bytes(bytes.strip_prefix(&[HELLO_TAG])?).ok()?;
        (FRAME_BYTES_MIN..=FRAME_BYTES_MAX).contains(&hello.frame_max).then_some(hello)
    }

    fn identify(&mut self, login: &Login, properties: &Table) {
        let text = |name| shorten(field(properties, name).and_then(Value::as_str).unwrap_or("")).to_owned();
        self.name = text("connection_name");
        self.product = text("product");
        if let Some(Value::Table(capabilities)) = field(properties, "capabilities") {
            self.accepts_cancel = field(capabilities, "consumer_cancel_notify") == Some(&Value::Bool(true));
        }
        if let Login::Password { user, .. } = login {
            self.user = shorten(user).to_owned();
        }
    }

    fn tune(&mut self, tune: &connection::TuneOk) -> Result {
        self.channel_max = if tune.channel_max == 0 { CHANNELS_MAX } else { tune.channel_max.min(CHANNELS_MAX) };
        self.frame_max = if tune.frame_max == 0 { FRAME_BYTES_MAX } else { tune.frame_max as usize };
        self.heartbeat_seconds = tune.heartbeat;
        if !(FRAME_BYTES_MIN..=FRAME_BYTES_MAX).contains(&self.frame_max) {
            let reason = format!("frame_max is {}; choose {FRAME_BYTES_MIN} to {FRAME_BYTES_MAX}", tune.frame_max);
            return Err(Code::NOT_ALLOWED.because(reason));
        }
        Ok(())
    }
}

/// What the handshake waits for.
#[derive(Default)]
enum Stage {
    #[default]
    Header,
    StartOk,
    Authentication,
    TuneOk,
    Open,
    Amqp1(Box<dyn Handshake>),
}

#[derive(Default)]
pub(crate) struct Negotiation {
    pub has_certificate: bool,
    stage: Stage,
    hello: Hello,
}

impl Handshake for Negotiation {
    fn advance(&mut self, input: &mut BytesMut, output: &mut Vec<u8>) -> Step {
        loop {
            match self.step(input, output) {
                Ok(None) => (),
                Ok(Some(step)) => return step,
                Err(exception) => {
                    frame::put_close(output, 0, &exception);
                    return Step::Close(exception.text);
                }
            }
        }
    }

    fn refuse(&mut self, refusal: Refusal, reason: &str, output: &mut Vec<u8>) {
        if let Stage::Amqp1(handshake) = &mut self.stage {
            return handshake.refuse(refusal, reason, output);
        }
        let code = match refusal {
            Refusal::Unauthenticated => Code::ACCESS_REFUSED,
            Refusal::Unauthorized | Refusal::UnknownNamespace | Refusal::QuotaExceeded => Code::NOT_ALLOWED,
            // Clients retry after this code.
            Refusal::OtherRegion | Refusal::Unavailable => Code::CONNECTION_FORCED,
        };
        frame::put_close(output, 0, &code.because(reason));
    }
}

impl Negotiation {
    fn step(&mut self, input: &mut BytesMut, output: &mut Vec<u8>) -> Result<Option<Step>> {
        match &mut self.stage {
            Stage::Amqp1(handshake) => return Ok(Some(handshake.advance(input, output))),
            Stage::Header if input.len() < PROTOCOL_HEADER.len() => return Ok(Some(Step::NeedMore)),
            Stage::Header if crate::v1::is_header(input) => {
                self.stage = Stage::Amqp1(crate::v1::handshake(self.has_certificate))
            }
            // Older clients of 0-9-1 send the header of 0-9.
            Stage::Header if input.starts_with(PROTOCOL_HEADER) || input.starts_with(b"AMQP\x01\x01\0\x09") => {
                input.advance(PROTOCOL_HEADER.len());
                frame::put_method(output, 0, &start());
                self.stage = Stage::StartOk;
            }
            Stage::Header => {
                output.extend(PROTOCOL_HEADER);
                return Ok(Some(Step::Close("the protocol header is not that of AMQP 0-9-1 or 1.0".to_owned())));
            }
            Stage::Authentication => {
                let channel_max = CHANNELS_MAX;
                let frame_max = FRAME_BYTES_MAX as u32;
                let heartbeat = HEARTBEAT_SECONDS;
                frame::put_method(
                    output,
                    0,
                    &method!(Connection, connection::Tune { channel_max, frame_max, heartbeat }),
                );
                self.stage = Stage::TuneOk;
            }
            Stage::StartOk | Stage::TuneOk | Stage::Open => {
                let Some(frame) = Frame::parse(input, FRAME_BYTES_MAX)? else { return Ok(Some(Step::NeedMore)) };
                let step = if frame.kind == Kind::Heartbeat { None } else { self.on_method(frame, output)? };
                let size = frame.size();
                input.advance(size);
                return Ok(step);
            }
        }
        Ok(None)
    }

    fn on_method(&mut self, frame: Frame<'_>, output: &mut Vec<u8>) -> Result<Option<Step>> {
        use connection::AMQPMethod::{Close, Open, StartOk, TuneOk};
        let (method, properties) = frame.decode()?;
        match (&self.stage, frame.channel, method) {
            (Stage::StartOk, 0, AMQPClass::Connection(StartOk(start))) => {
                let login = login(start.mechanism.as_str(), start.response.as_bytes())?;
                self.hello.identify(&login, &properties);
                self.stage = Stage::Authentication;
                Ok(Some(Step::Authenticate(login)))
            }
            (Stage::TuneOk, 0, AMQPClass::Connection(TuneOk(tune))) => {
                self.stage = Stage::Open;
                self.hello.tune(&tune).map(|()| None)
            }
            (Stage::Open, 0, AMQPClass::Connection(Open(open))) => {
                let hello = self.hello.encode();
                Ok(Some(Step::Attach {
                    namespace: crate::vhost_names::namespace_of(open.virtual_host.as_str()),
                    hello,
                }))
            }
            (_, 0, AMQPClass::Connection(Close(_))) => {
                frame::put_method(output, 0, &method!(Connection, connection::CloseOk {}));
                Ok(Some(Step::Close("the client closed the connection during the handshake".to_owned())))
            }
            _ => Err(Code::COMMAND_INVALID.because("expected connection.start-ok, tune-ok and open, in this order")),
        }
    }
}

fn start() -> AMQPClass {
    let mut server_properties = FieldTable::default();
    let mut capabilities = FieldTable::default();
    for name in CAPABILITIES {
        capabilities.insert(short(name), AMQPValue::Boolean(true));
    }
    server_properties.insert(short("capabilities"), AMQPValue::FieldTable(capabilities));
    for (name, text) in [
        ("product", "Meridian"),
        ("version", RABBITMQ_VERSION),
        ("platform", "Rust"),
        ("cluster_name", "meridian"),
        ("information", concat!("Meridian ", env!("CARGO_PKG_VERSION"))),
    ] {
        server_properties.insert(short(name), AMQPValue::LongString(text.into()));
    }
    let mechanisms = MECHANISMS.into();
    let locales = "en_US".into();
    method!(
        Connection,
        connection::Start { version_major: 0, version_minor: 9, server_properties, mechanisms, locales }
    )
}

fn login(mechanism: &str, response: &[u8]) -> Result<Login> {
    let password = |(user, password): (&str, &str)| Login::Password { user: user.into(), password: password.into() };
    let login = match mechanism {
        "EXTERNAL" | "ANONYMOUS" => Some(Login::Implicit),
        "PLAIN" => {
            str::from_utf8(response).ok().and_then(|text| text.split_once('\0')?.1.split_once('\0')).map(password)
        }
        "AMQPLAIN" => Reader(response).fields(0).ok().and_then(|table| {
            let text = |name| field(&table, name)?.as_str();
            text("LOGIN").zip(text("PASSWORD")).map(password)
        }),
        _ => return Err(Code::COMMAND_INVALID.because(format!("unknown mechanism '{mechanism}'; use {MECHANISMS}"))),
    };
    login.ok_or_else(|| Code::ACCESS_REFUSED.because(format!("the {mechanism} response lacks a user name or password")))
}
