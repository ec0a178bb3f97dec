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
    /// The servers are admin ports, which switch to Pulsar's protocol on request.
    pub(crate) is_admin_port: bool,
    /// Tried if none of the servers can be reached.
    pub(crate) fallback: Option<Box<Self>>,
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
        Ok(Self { security, servers: servers(&without_scheme(text, rest), port), is_admin_port: false, fallback: None })
    }

    /// Like [`Self::parse`], but also accepts an admin URL.
    ///
    /// # Errors
    /// If the URL is invalid.
    pub fn parse_for_tool(text: &str) -> Result<Self, Failure> {
        match text.trim().split_once("://") {
            Some(("http" | "https", _)) => Ok(Self::of_admin_port(&WebUrl::parse(text)?)),
            _ => Ok(Self::parse(text)?),
        }
    }

    /// Pulsar's protocol through the admin API's port.
    pub fn of_admin_port(url: &WebUrl) -> Self {
        Self { security: url.security, servers: url.servers.clone(), is_admin_port: true, fallback: None }
    }

    pub(super) fn with_fallback(self, admin_url: &WebUrl) -> Self {
        Self { fallback: Some(Box::new(Self::of_admin_port(admin_url))), ..self }
    }

    /// One URL per server.
    pub fn each(&self) -> impl Iterator<Item = Self> {
        self.servers.iter().map(|server| Self { servers: vec![server.clone()], fallback: None, ..*self })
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
        let scheme = match (self.is_admin_port, self.security) {
            (false, Security::Plaintext) => "pulsar",
            (false, Security::Tls) => "pulsar+ssl",
            (true, Security::Plaintext) => "http",
            (true, Security::Tls) => "https",
        };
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
