//! The start of a connection, up to the point where its credentials and its namespace are known.

use bytes::{Bytes, BytesMut};

/// The most unprocessed input that a handshake may need. It holds MQTT's CONNECT with a token and the largest will.
pub const HANDSHAKE_BYTES_MAX: usize = 256 << 10;

/// Credentials as the client gave them.
#[derive(Clone, PartialEq, Eq)]
pub enum Login {
    /// Uses the client's certificate, if it has one.
    Implicit,
    /// The user name may also name a namespace, and the password may be a token, as for Kafka's SASL PLAIN.
    Password { user: String, password: String },
}

pub enum Step {
    NeedMore,
    /// `advance` is called again if the credentials are valid, and `refuse` otherwise.
    Authenticate(Login),
    /// Passes the connection and its remaining input to a service, or else calls `refuse`. Without a `namespace`, that of the
    /// login applies. `hello` tells the service what has been negotiated; it may cross nodes, and contains no secret.
    Attach {
        namespace: Option<String>,
        hello: Bytes,
    },
    /// Closes the connection after the output, for this reason.
    Close(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    Unauthenticated,
    Unauthorized,
    UnknownNamespace,
    QuotaExceeded,
    /// Another region is the namespace's primary.
    OtherRegion,
    Unavailable,
}

/// Runs on the node that accepted the connection, which also limits its time.
pub trait Handshake: Send {
    /// Consumes input, and appends the responses to `output`.
    fn advance(&mut self, input: &mut BytesMut, output: &mut Vec<u8>) -> Step;

    /// After [`Step::Attach`]: the id by which this connection takes over an earlier one of the same role.
    fn client_id(&self) -> Option<&str> {
        None
    }

    /// Appends the protocol's error. The connection then closes.
    fn refuse(&mut self, refusal: Refusal, reason: &str, output: &mut Vec<u8>);
}
