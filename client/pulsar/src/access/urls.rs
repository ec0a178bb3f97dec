//! Parsing of service URLs and admin URLs.

use crate::error::ClientError;
use crate::exit::Failure;

/// Whether a connection uses TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Security {
    Plaintext,
    Tls,
}

/// `pulsar://host:port[,host:port]` or `pulsar+ssl://…`: the bootstrap servers, tried in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceUrl {
    pub security: Security,
    servers: Vec<String>,
}

impl ServiceUrl {
    /// Reads a service URL; ports may be left out.
    ///
    /// # Errors
    /// [`ClientError::Unsupported`] for other schemes.
    pub fn parse(text: &str) -> Result<Self, ClientError> {
        let text = text.trim();
        let (security, port, rest) = match text.split_once("://") {
            Some(("pulsar", rest)) => (Security::Plaintext, 6650, rest),
            Some(("pulsar+ssl", rest)) => (Security::Tls, 6651, rest),
            None => (Security::Plaintext, 6650, text),
            Some((scheme, _)) => {
                let reason = format!("a service URL with {scheme}:// (use pulsar:// or pulsar+ssl://)");
                return Err(ClientError::Unsupported(reason));
            }
        };
        Ok(Self { security, servers: servers(&without_scheme(text, rest), port) })
    }

    /// One URL per server.
    pub fn each(&self) -> impl Iterator<Item = Self> {
        self.servers.iter().map(|server| Self { security: self.security, servers: vec![server.clone()] })
    }

    pub fn has_several(&self) -> bool {
        self.servers.len() > 1
    }

    /// `host:port`, comma-separated if there are several.
    pub fn authority(&self) -> String {
        self.servers.join(",")
    }
}

impl std::fmt::Display for ServiceUrl {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let scheme = if self.security == Security::Tls { "pulsar+ssl" } else { "pulsar" };
        write!(f, "{scheme}://{}", self.authority())
    }
}

/// `http://host:port[,host:port]` or `https://…`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebUrl {
    pub security: Security,
    pub servers: Vec<String>,
}

impl WebUrl {
    /// Reads the address of an admin API; ports may be left out.
    ///
    /// # Errors
    /// For another scheme or a path.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let text = text.trim();
        let (security, port, rest) = match text.split_once("://") {
            Some(("https", rest)) => (Security::Tls, 443, rest),
            Some(("http", rest)) => (Security::Plaintext, 80, rest),
            None => (Security::Plaintext, 80, text),
            Some(_) => (Security::Plaintext, 80, ""),
        };
        let rest = without_scheme(text, rest);
        if rest.is_empty() || rest.contains('/') {
            return Err(Failure::usage(format!("'{text}' is not http://host:port or https://host:port")));
        }
        Ok(Self { security, servers: servers(&rest, port) })
    }

    pub fn scheme(&self) -> &'static str {
        if self.security == Security::Tls { "https" } else { "http" }
    }
}

/// `rest` is `url` after its scheme, which each further server may repeat.
fn without_scheme(url: &str, rest: &str) -> String {
    let scheme = url.strip_suffix(rest).unwrap_or_default();
    let servers = rest.split(',').map(str::trim).map(|server| server.strip_prefix(scheme).unwrap_or(server));
    servers.map(|server| server.trim_end_matches('/')).collect::<Vec<_>>().join(",")
}

fn servers(text: &str, port: u16) -> Vec<String> {
    let with_port = |server: &str| {
        // Look after the last bracket, since an IPv6 address contains colons.
        let suffix = server.rsplit_once(']').map_or(server, |(_, suffix)| suffix);
        if suffix.contains(':') { server.to_owned() } else { format!("{server}:{port}") }
    };
    text.split(',').map(with_port).collect()
}
