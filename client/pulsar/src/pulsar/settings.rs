//! What the connections of one client have in common.

use crate::access::{Caller, Security, ServiceUrl};
use crate::error::ClientError;
use crate::stream::Stream;
use crate::task::lock;
use futures_util::future::BoxFuture;
use std::sync::{Arc, Mutex};
use wire::pulsar::AuthData;

/// Opens the socket to a node.
pub type Dialer = Arc<dyn Fn(ServiceUrl) -> BoxFuture<'static, std::io::Result<Stream>> + Send + Sync>;

/// | | `Tool` | `Worker` |
/// |---|---|---|
/// | a silent server | is waited for, since it may be throttling | is pinged, then disconnected |
/// | a slow consumer | pauses the socket | gets fewer permits, since others share the socket |
/// | a closed consumer | returns its prefetched messages first | fails at once |
/// | a rejected entry | fails alone | fails its producer |
/// | a dropped connection | closes at once | first writes what is queued |
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Mode {
    #[default]
    Tool,
    Worker,
}

pub(super) struct Settings {
    pub mode: Mode,
    /// Its credentials may be replaced before they expire.
    pub caller: Mutex<Caller>,
    pub dialer: Option<Dialer>,
}

impl Settings {
    /// A token file is read again on each call.
    pub(super) fn credentials(&self) -> Result<AuthData, ClientError> {
        let auth = lock(&self.caller).auth.clone();
        let method = auth.method();
        let data = auth.data().map_err(ClientError::Config)?;
        Ok(AuthData { auth_method_name: method.map(str::to_owned), auth_data: method.map(|_| data.into()) })
    }

    pub(super) fn client_version(&self) -> String {
        let program = if self.mode == Mode::Worker { api::request::WORKER_CLIENT } else { "Meridian-CLI" };
        format!("{program}-v{}", env!("CARGO_PKG_VERSION"))
    }
}

/// One of the two URLs by which the server at `current` names a node. Never downgrades from TLS to plaintext, which would expose the token.
pub(super) fn choose_url(
    current: &ServiceUrl,
    with_tls: Option<&str>,
    plaintext: Option<&str>,
) -> Result<ServiceUrl, ClientError> {
    let preferred = if current.security == Security::Tls { [with_tls, plaintext] } else { [plaintext, with_tls] };
    let Some(url) = preferred.into_iter().flatten().find(|url| !url.is_empty()) else { return Ok(current.clone()) };
    let chosen = ServiceUrl::parse(url)?;
    if current.security == Security::Tls && chosen.security == Security::Plaintext {
        let reason =
            format!("the topic's server has no TLS port, only {url}: connect to that if plaintext is acceptable");
        return Err(ClientError::Config(reason));
    }
    Ok(chosen)
}
