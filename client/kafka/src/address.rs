//! The host and port of a broker or a token endpoint.

use crate::error::Error;
use std::fmt;
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    pub host: Arc<str>,
    pub port: u16,
}

impl Address {
    /// Reads `HOST[:PORT]`, also after a listener's name such as `PLAINTEXT://`.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let text = text.split_once("://").map_or(text, |(_, rest)| rest).trim().trim_end_matches('/');
        let (host, port) = text.rsplit_once(':').filter(|_| !text.ends_with(']')).unwrap_or((text, "9092"));
        Self::new(host.trim_matches(['[', ']']), port.parse().unwrap_or(-1))
    }

    pub(crate) fn new(host: &str, port: i32) -> Result<Self, Error> {
        match u16::try_from(port) {
            Ok(port) if (1..256).contains(&host.len()) && !host.contains(['@', '/', ' ', ';']) => {
                Ok(Self { host: host.into(), port })
            }
            // The text may contain a password.
            _ => Err(Error::Failed("a Kafka broker's address must be HOST:PORT; separate several with commas".into())),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}
