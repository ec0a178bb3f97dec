//! Reads CONNECT on the node that accepted the connection. The service gets its body without the credentials.
//!
//! A bridge of MQTT 3, such as mosquitto's, sets the high bit of its protocol level. The service gets the plain level and an empty
//! user name instead, which older versions accept.

use crate::decode;
use crate::encode::Encoder;
use crate::failure::{Code, Failure};
use bytes::{Buf, Bytes, BytesMut};
use mqtt_proto::Protocol;
use service::{HANDSHAKE_BYTES_MAX, Handshake, Login, Refusal, Step};

const CREDENTIAL_FLAGS: u8 = 0xC0;
const USER_NAME_FLAG: u8 = 0x80;
const BRIDGE_PROTOCOLS: [&[u8]; 2] = [b"\0\x06MQIsdp\x83", b"\0\x04MQTT\x84"];

#[derive(Default)]
pub(crate) struct ConnectHandshake {
    encoder: Option<Encoder>,
    hello: Option<Bytes>,
    client_id: String,
}

impl ConnectHandshake {
    fn read_connect(&mut self, input: &mut BytesMut) -> Result<Step, Failure> {
        let is_connect = input.first().is_none_or(|byte| *byte == 0x10);
        Code::ProtocolError
            .unless(is_connect, "the first packet is not an MQTT CONNECT: check the port and the use of TLS")?;
        let Some(frame) = decode::frame(input, HANDSHAKE_BYTES_MAX)? else { return Ok(Step::NeedMore) };
        let mut hello = frame.body.to_vec();
        let bridge = BRIDGE_PROTOCOLS.into_iter().find(|start| hello.starts_with(start));
        if let Some(start) = bridge {
            hello[start.len() - 1] &= 0x7F;
        }
        let (protocol, flags_at) = decode::protocol(&hello)?;
        self.encoder = Some(Encoder::new(protocol, &Default::default()));
        let connect = decode::connect(&hello)?;
        self.encoder = Some(Encoder::new(protocol, &connect.properties));

        // The credentials are the last fields.
        let credentials = [connect.username.as_deref().map(str::as_bytes), connect.password.as_deref()];
        let credential_bytes: usize = credentials.iter().flatten().map(|field| 2 + field.len()).sum();
        hello.truncate(hello.len() - credential_bytes);
        hello[flags_at] &= !CREDENTIAL_FLAGS;
        if bridge.is_some() {
            hello[flags_at] |= USER_NAME_FLAG;
            hello.extend([0, 0]);
        }
        self.hello = Some(Bytes::copy_from_slice(&hello));
        self.client_id = connect.client_id.to_string();
        let size = frame.size;
        input.advance(size);

        let [user, password] = credentials.map(|field| String::from_utf8_lossy(field.unwrap_or_default()).into_owned());
        let is_implicit = user.is_empty() && password.is_empty();
        Ok(Step::Authenticate(if is_implicit { Login::Implicit } else { Login::Password { user, password } }))
    }

    fn refusal(&self, failure: &Failure) -> Vec<u8> {
        self.encoder.unwrap_or_else(|| Encoder::new(Protocol::V311, &Default::default())).refusal(failure)
    }
}

impl Handshake for ConnectHandshake {
    fn advance(&mut self, input: &mut BytesMut, output: &mut Vec<u8>) -> Step {
        if let Some(hello) = self.hello.take() {
            return Step::Attach { namespace: None, hello };
        }
        self.read_connect(input).unwrap_or_else(|failure| {
            output.extend(self.refusal(&failure));
            Step::Close(failure.text)
        })
    }

    fn client_id(&self) -> Option<&str> {
        Some(self.client_id.as_str()).filter(|id| !id.is_empty())
    }

    fn refuse(&mut self, refusal: Refusal, reason: &str, output: &mut Vec<u8>) {
        let code = match refusal {
            Refusal::Unauthenticated => Code::BadCredentials,
            Refusal::Unauthorized | Refusal::UnknownNamespace => Code::NotAuthorized,
            Refusal::QuotaExceeded => Code::QuotaExceeded,
            Refusal::OtherRegion => Code::UseAnotherServer,
            Refusal::Unavailable => Code::Unavailable,
        };
        output.extend(self.refusal(&code.because(reason)));
    }
}
