//! The identity of a client connection.

use bytes::Bytes;
use std::fmt;
use std::sync::Arc;

/// One client connection; never reused within the life of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

/// Connection details from the listener that accepted it.
#[derive(Clone, Debug)]
pub struct ConnInfo {
    /// `ip:port` of the peer, for stats and logs.
    pub peer: String,
    /// Common name of a verified client certificate.
    pub tls_common_name: Option<String>,
    /// Whether the connection is encrypted; decides which URL a lookup names first.
    pub tls: bool,
    /// The advertised listener that its port belongs to.
    pub listener: Option<Arc<str>>,
}

/// A client's credentials.
#[derive(Clone, Default)]
pub struct Credentials {
    /// `token`, `basic`, `tls` …; empty when none are given.
    pub method: String,
    pub data: Bytes,
    /// The principal on whose behalf a proxy connects.
    pub original_principal: Option<String>,
    /// The original principal's authentication method.
    pub original_method: Option<String>,
    pub original_data: Option<String>,
    /// The only namespace that the connection uses. It counts for that tenant from its login.
    pub namespace: Option<base::NamespaceName>,
}

impl fmt::Debug for Credentials {
    /// Omits the secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("method", &self.method).finish_non_exhaustive()
    }
}
