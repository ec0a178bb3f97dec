//! One authenticated connection to a broker, with at most one request in flight.

use crate::address::Address;
use crate::apis::{Api, name};
use crate::bearer::{Bearer, is_error_challenge};
use crate::error::{Error, check};
use crate::layout::{self, ITEMS_MAX};
use crate::oauth::renewal_time;
use crate::sasl::{Login, Mechanism, Password};
use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::{ResponseHeader, SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::{Decodable, Encodable};
use rustls::pki_types::ServerName;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::Instant;

const TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 32 << 20;
const CLIENT_ID: &[u8] = b"meridian";

pub type Dialing = Pin<Box<dyn Future<Output = Result<TcpStream, String>> + Send>>;
/// Opens every connection, also to the addresses that brokers advertise.
pub type Dialer = Box<dyn Fn(Address) -> Dialing + Send + Sync>;

pub struct Config {
    pub bootstrap: Vec<Address>,
    pub dialer: Dialer,
    pub tls: Option<Arc<rustls::ClientConfig>>,
    pub login: Option<Login>,
}

trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Stream for T {}

pub(crate) struct Connection {
    pub(crate) address: Address,
    stream: Box<dyn Stream>,
    correlation_id: i32,
    replace_at: Option<Instant>,
}

async fn bounded<T>(address: &Address, io: impl Future<Output = io::Result<T>>) -> Result<T, Error> {
    let done = tokio::time::timeout(TIMEOUT, Box::pin(io)).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    done.map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => Error::Unavailable(format!(
            "Kafka broker {address} closed the connection; if that persists, check the TLS and SASL settings, and that it \
             runs Kafka 2.5 or later"
        )),
        io::ErrorKind::InvalidData => Error::Failed(format!(
            "Kafka broker {address}: {}; check the port, whether it uses TLS, and the trusted CA certificates",
            explain(&error)
        )),
        _ => Error::Unavailable(format!("cannot reach Kafka broker {address}: {error}")),
    })
}

fn explain(error: &io::Error) -> String {
    match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
        Some(cause @ rustls::Error::InvalidCertificate(_)) => net::tls::explain_server(cause),
        _ => error.to_string(),
    }
}

impl Connection {
    pub(crate) async fn open(config: &Config, address: &Address) -> Result<Self, Error> {
        let connect = async {
            let socket = (config.dialer)(address.clone()).await.map_err(io::Error::other)?;
            socket.set_nodelay(true)?;
            let Some(tls) = config.tls.clone() else { return Ok(Box::new(socket) as Box<dyn Stream>) };
            let host = ServerName::try_from(address.host.to_string()).map_err(io::Error::other)?;
            Ok(Box::new(tokio_rustls::TlsConnector::from(tls).connect(host, socket).await?))
        };
        let mut connection = Self {
            address: address.clone(),
            stream: bounded(address, connect).await?,
            correlation_id: 0,
            replace_at: None,
        };
        match &config.login {
            None => (),
            Some(Login::Password(login)) => connection.log_in(login).await?,
            Some(Login::Bearer(login)) => connection.present_token(login).await?,
        }
        Ok(connection)
    }

    /// Whether the broker will soon close it, because its login expires (KIP-368).
    pub(crate) fn is_expiring(&self) -> bool {
        self.replace_at.is_some_and(|time| time <= Instant::now())
    }

    async fn select(&mut self, mechanism: Mechanism) -> Result<(), Error> {
        let mechanism = mechanism.name();
        let response = self.call(&SaslHandshakeRequest::default().with_mechanism(name(mechanism))).await?;
        let offered = response.mechanisms.iter().map(|one| one.as_str()).collect::<Vec<_>>().join(", ");
        check(response.error_code, format!("{mechanism} login at {}, which offers [{offered:.200}]", self.address))
    }

    async fn present_token(&mut self, login: &Bearer) -> Result<(), Error> {
        self.select(Mechanism::OAuthBearer).await?;
        let outcome = match self.authenticate(login.message().await?, login.remedy()).await {
            Ok(challenge) if is_error_challenge(&challenge) => Err(self.refusal(&challenge, login.remedy())),
            other => other.map(drop),
        };
        if outcome.is_err() {
            login.discard_token().await;
        }
        outcome
    }

    async fn log_in(&mut self, login: &Password) -> Result<(), Error> {
        const REMEDY: &str = "check the user name and password";
        self.select(login.mechanism).await?;
        let random = ring::rand::generate(&ring::rand::SystemRandom::new());
        let nonce = u128::from_be_bytes(random.map_err(|_| Error::Failed("cannot read entropy".into()))?.expose());
        let challenge = self.authenticate(login.first_message(&nonce.to_string()), REMEDY).await?;
        if login.mechanism == Mechanism::Plain {
            return Ok(());
        }
        if let Some((proof, verifier)) = login.final_messages(&nonce.to_string(), &challenge)
            && self.authenticate(proof, REMEDY).await?.split(',').next() == Some(&verifier)
        {
            return Ok(());
        }
        Err(Error::Failed(format!("Kafka broker {} sent an invalid SCRAM response; check its address", self.address)))
    }

    /// `remedy` ends the error if the broker refuses.
    async fn authenticate(&mut self, message: String, remedy: &str) -> Result<String, Error> {
        let response = self.call(&SaslAuthenticateRequest::default().with_auth_bytes(message.into())).await?;
        if response.error_code != 0 {
            return Err(self.refusal(response.error_message.as_deref().unwrap_or_default(), remedy));
        }
        let lifetime_ms = u64::try_from(response.session_lifetime_ms).ok().filter(|lifetime| *lifetime > 0);
        self.replace_at = lifetime_ms.and_then(|lifetime| renewal_time(Duration::from_millis(lifetime)));
        Ok(String::from_utf8_lossy(&response.auth_bytes).into_owned())
    }

    fn refusal(&self, reason: &str, remedy: &str) -> Error {
        Error::Failed(format!("Kafka broker {} refused the login: {reason:.300}; {remedy}", self.address))
    }

    pub(crate) async fn call<R: Api>(&mut self, request: &R) -> Result<R::Response, Error> {
        self.send(request).await?;
        self.receive::<R>().await
    }

    pub(crate) async fn send<R: Api>(&mut self, request: &R) -> Result<(), Error> {
        self.correlation_id = self.correlation_id.wrapping_add(1) & i32::MAX;
        let mut frame = BytesMut::zeroed(4);
        frame.put_i16(R::KEY as i16);
        frame.put_i16(R::VERSION);
        frame.put_i32(self.correlation_id);
        frame.put_u16(CLIENT_ID.len() as u16);
        frame.put_slice(CLIENT_ID);
        frame.put_bytes(0, R::LAYOUT.starts_with('t').into());
        request
            .body()
            .encode(&mut frame, R::VERSION)
            .map_err(|error| Error::Failed(format!("{:?}: {error}", R::KEY)))?;
        let length = frame.len() as u32 - 4;
        frame[..4].copy_from_slice(&length.to_be_bytes());
        self.write(&frame).await
    }

    pub(crate) async fn receive<R: Api>(&mut self) -> Result<R::Response, Error> {
        let mut frame = self.read().await?;
        let is_valid = frame.get(4..).is_some_and(|rest| layout::matches(R::LAYOUT, rest))
            && ResponseHeader::decode(&mut frame, R::LAYOUT.starts_with('t').into())
                .is_ok_and(|header| header.correlation_id == self.correlation_id);
        is_valid.then(|| R::Response::decode(&mut frame, R::VERSION).ok()).flatten().ok_or_else(|| {
            let key = R::KEY;
            let address = &self.address;
            Error::Failed(format!("the {key:?} response of {address} is malformed, or has more than {ITEMS_MAX} items"))
        })
    }

    async fn write(&mut self, frame: &[u8]) -> Result<(), Error> {
        let write = async {
            self.stream.write_all(frame).await?;
            self.stream.flush().await
        };
        bounded(&self.address, write).await
    }

    async fn read(&mut self) -> Result<Bytes, Error> {
        let read = async {
            let length = self.stream.read_u32().await? as usize;
            if length > RESPONSE_BYTES_MAX {
                let reason = format!("its response is not Kafka's, or has more than {} MiB", RESPONSE_BYTES_MAX >> 20);
                return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
            }
            let mut frame = BytesMut::with_capacity(length).limit(length);
            while frame.has_remaining_mut() {
                if self.stream.read_buf(&mut frame).await? == 0 {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
            }
            Ok(frame.into_inner().freeze())
        };
        bounded(&self.address, read).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_people_write_them() {
        for (text, address) in
            [(" SASL_SSL://a:1/\r\n", "a:1"), ("a", "a:9092"), ("[::1]", "::1:9092"), ("[::1]:2", "::1:2")]
        {
            assert_eq!(Address::parse(text).unwrap().to_string(), address);
        }
        assert!(["", "a:b", "a:70000", "u:p@a:1", "a:1;b:1"].iter().all(|text| Address::parse(text).is_err()));
    }
}
