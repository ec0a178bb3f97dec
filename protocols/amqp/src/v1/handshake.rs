//! The start of a connection: protocol headers, SASL, and the client's open frame.

use crate::v1::codec::decode::Fields;
use crate::v1::codec::descriptor::{
    CLOSE, OPEN, SASL_CHALLENGE, SASL_INIT, SASL_MECHANISMS, SASL_OUTCOME, SASL_RESPONSE,
};
use crate::v1::codec::encode::{Binary, Composite, Encode, Map, NULL, Symbols};
use crate::v1::codec::frame::{AMQP_HEADER, Frame, HEADER_BYTES, Layer, SASL_HEADER, write_frame};
use crate::v1::codec::performative::{Open, SOLE_CONNECTION};
use crate::v1::error::{Error, Result, condition};
use crate::v1::limits::{CHANNEL_MAX, FRAME_BYTES_MAX, IDLE_TIMEOUT};
use bytes::{Bytes, BytesMut};
use service::{Handshake, Login, Refusal, Step};

/// The first byte of an AMQP 1.0 connection's `hello`. An open performative follows.
pub(crate) const HELLO_TAG: u8 = 0x10;

const SASL_OK: u8 = 0;
const SASL_AUTH: u8 = 1;
const SASL_TEMPORARY: u8 = 4;

/// Whether a connection starts with a protocol header of AMQP 1.0.
pub(crate) fn is_header(input: &[u8]) -> bool {
    input.starts_with(AMQP_HEADER) || input.starts_with(SASL_HEADER)
}

/// Its input includes the protocol header.
/// Offers SASL EXTERNAL only with a certificate: Qpid Proton always chooses it, even if it has only a password.
pub(crate) fn handshake(has_certificate: bool) -> Box<dyn Handshake> {
    Box::new(Expecting::FirstHeader { has_certificate })
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Expecting {
    FirstHeader { has_certificate: bool },
    SaslInit,
    PlainResponse,
    Authentication,
    SecondHeader,
    Open,
}

impl Handshake for Expecting {
    fn advance(&mut self, input: &mut BytesMut, output: &mut Vec<u8>) -> Step {
        loop {
            match self.step(input, output) {
                Ok(None) => (),
                Ok(Some(step)) => return step,
                Err(error) => {
                    self.fail(SASL_AUTH, &error, output);
                    return Step::Close(error.description);
                }
            }
        }
    }

    fn refuse(&mut self, refusal: Refusal, reason: &str, output: &mut Vec<u8>) {
        let (code, condition) = match refusal {
            Refusal::Unauthenticated | Refusal::Unauthorized => (SASL_AUTH, condition::UNAUTHORIZED_ACCESS),
            Refusal::UnknownNamespace => (SASL_AUTH, condition::NOT_FOUND),
            Refusal::QuotaExceeded => (SASL_TEMPORARY, condition::RESOURCE_LIMIT_EXCEEDED),
            Refusal::OtherRegion | Refusal::Unavailable => (SASL_TEMPORARY, condition::CONNECTION_FORCED),
        };
        self.fail(code, &Error::new(condition, reason), output);
    }
}

impl Expecting {
    /// `None` if the next step can follow at once.
    fn step(&mut self, input: &mut BytesMut, output: &mut Vec<u8>) -> Result<Option<Step>> {
        match self {
            Self::FirstHeader { .. } | Self::SecondHeader if input.len() < HEADER_BYTES => Ok(Some(Step::NeedMore)),
            Self::FirstHeader { .. } | Self::SecondHeader => {
                Ok(self.read_header(&input.split_to(HEADER_BYTES), output))
            }
            Self::SaslInit | Self::PlainResponse => match Frame::read(input, Layer::Sasl)? {
                Some(frame) => self.read_sasl(&frame.parse()?.0, output),
                None => Ok(Some(Step::NeedMore)),
            },
            Self::Authentication => {
                write_sasl(output, SASL_OUTCOME, &SASL_OK);
                *self = Self::SecondHeader;
                Ok(None)
            }
            Self::Open => match Frame::read(input, Layer::Amqp)? {
                Some(frame) => read_open(&frame.parse()?.0).map(Some),
                None => Ok(Some(Step::NeedMore)),
            },
        }
    }

    fn read_header(&mut self, header: &[u8], output: &mut Vec<u8>) -> Option<Step> {
        let is_first = *self != Self::SecondHeader;
        if is_first && header == SASL_HEADER {
            output.extend_from_slice(SASL_HEADER);
            let mechanisms: &[&str] = match self {
                Self::FirstHeader { has_certificate: true } => &["EXTERNAL", "PLAIN", "ANONYMOUS"],
                _ => &["PLAIN", "ANONYMOUS"],
            };
            write_sasl(output, SASL_MECHANISMS, &Symbols(mechanisms));
            *self = Self::SaslInit;
            return None;
        }
        output.extend_from_slice(AMQP_HEADER);
        if header != AMQP_HEADER {
            return Some(Step::Close("the protocol header is not that of AMQP 1.0".to_owned()));
        }
        *self = Self::Open;
        is_first.then_some(Step::Authenticate(Login::Implicit))
    }

    fn read_sasl(&mut self, fields: &Fields<'_>, output: &mut Vec<u8>) -> Result<Option<Step>> {
        let login = match (*self, fields.descriptor) {
            (Self::SaslInit, SASL_INIT) => match (fields.required::<&str>(0)?, fields.optional(1)?) {
                ("ANONYMOUS" | "EXTERNAL", _) => Login::Implicit,
                ("PLAIN", Some(response)) => plain_login(response)?,
                ("PLAIN", None) => {
                    write_sasl(output, SASL_CHALLENGE, &Binary(&[]));
                    *self = Self::PlainResponse;
                    return Ok(None);
                }
                _ => return Err(Error::invalid_field("unsupported SASL mechanism; use PLAIN, ANONYMOUS or EXTERNAL")),
            },
            (Self::PlainResponse, SASL_RESPONSE) => plain_login(fields.required(0)?)?,
            _ => return Err(Error::new(condition::ILLEGAL_STATE, "unexpected SASL frame")),
        };
        *self = Self::Authentication;
        Ok(Some(Step::Authenticate(login)))
    }

    fn fail(self, sasl_code: u8, error: &Error, output: &mut Vec<u8>) {
        match self {
            Self::FirstHeader { .. } | Self::SecondHeader => {
                output.extend_from_slice(AMQP_HEADER);
                write_refusal(output, &error);
            }
            Self::SaslInit | Self::PlainResponse | Self::Authentication => write_sasl(output, SASL_OUTCOME, &sasl_code),
            Self::Open => write_refusal(output, &error),
        }
    }
}

fn write_sasl(output: &mut Vec<u8>, descriptor: u64, field: &dyn Encode) {
    write_frame(output, Layer::Sasl, 0, &Composite(descriptor, &[field]), &[]);
}

fn plain_login(response: &[u8]) -> Result<Login> {
    let mut parts = str::from_utf8(response).unwrap_or_default().splitn(3, '\0').skip(1).map(str::to_owned);
    let login = parts.next().zip(parts.next()).map(|(user, password)| Login::Password { user, password });
    login.ok_or_else(|| Error::decode("the SASL PLAIN response lacks a user name and password in UTF-8"))
}

fn read_open(fields: &Fields<'_>) -> Result<Step> {
    let open = Open::parse(fields)?;
    let namespace =
        open.hostname.and_then(|name| name.strip_prefix("vhost:")).and_then(crate::vhost_names::namespace_of);
    // The client's properties are left out: they may be large or secret.
    let capabilities = open.is_sole.then_some(Symbols(&[SOLE_CONNECTION]));
    let frame_bytes_max = fields.optional::<u32>(2)?;
    let idle_timeout = fields.optional::<u32>(4)?;
    let mut hello = vec![HELLO_TAG];
    Composite(OPEN, &[&open.container, NULL, &frame_bytes_max, NULL, &idle_timeout, NULL, NULL, NULL, &capabilities])
        .encode(&mut hello);
    Ok(Step::Attach { namespace, hello: Bytes::from(hello) })
}

pub(crate) fn write_open(output: &mut Vec<u8>) {
    write_open_with(output, &Map::of(&[("product", &"Meridian"), ("version", &env!("CARGO_PKG_VERSION"))]));
}

/// A close must follow an open, whose property tells the client to wait for the error.
pub(crate) fn write_refusal(output: &mut Vec<u8>, error: &dyn Encode) {
    write_open_with(output, &Map::of(&[("amqp:connection-establishment-failed", &true)]));
    write_frame(output, Layer::Amqp, 0, &Composite(CLOSE, &[error]), &[]);
}

fn write_open_with(output: &mut Vec<u8>, properties: &Map) {
    let offered = Symbols(&[SOLE_CONNECTION, "ANONYMOUS-RELAY", "DELAYED_DELIVERY", "SHARED-SUBS"]);
    // The specification recommends announcing half of the real time-out.
    let frame_bytes = FRAME_BYTES_MAX as u32;
    let idle_ms = IDLE_TIMEOUT.as_millis() as u32 / 2;
    let fields: &[&dyn Encode] =
        &[&"meridian", NULL, &frame_bytes, &CHANNEL_MAX, &idle_ms, NULL, NULL, &offered, NULL, properties];
    write_frame(output, Layer::Amqp, 0, &Composite(OPEN, fields), &[]);
}
