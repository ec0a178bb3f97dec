//! The identity of a client connection.

/// One client connection; never reused within the life of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

impl ConnId {
    /// The sender of a request for groups or offsets that stands for an admin command. Its request id is the command's.
    pub const ADMIN: Self = Self(u64::MAX);
}

/// Connection details from the listener that accepted it.
#[derive(Clone, Debug)]
pub struct ConnInfo {
    /// `ip:port` of the peer, for stats and logs.
    pub peer: String,
    /// Common name of a verified client certificate.
    pub tls_common_name: Option<String>,
    /// Whether the connection is encrypted; decides which URL a lookup names first.
    pub tls: bool,
}
