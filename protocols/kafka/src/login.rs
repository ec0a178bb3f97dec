//! SASL PLAIN, SCRAM and OAUTHBEARER: the credentials for the broker, and the namespace that they select.

use api::request::{ClientRequest, Credentials};
use auth::{ScramExchange, ScramFirst, ScramHash};
use base::NamespaceName;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// For a login that names no namespace.
pub const DEFAULT_NAMESPACE: &str = "public/default";

/// A mechanism, and the message of it that comes next.
#[derive(Clone)]
pub(crate) enum Mechanism {
    Plain,
    OAuthBearer,
    Scram(ScramHash),
    ScramFinal(Box<ScramExchange>),
}

pub(crate) static MECHANISMS: [(&str, Mechanism); 4] = [
    ("PLAIN", Mechanism::Plain),
    ("OAUTHBEARER", Mechanism::OAuthBearer),
    (ScramHash::Sha256.mechanism(), Mechanism::Scram(ScramHash::Sha256)),
    (ScramHash::Sha512.mechanism(), Mechanism::Scram(ScramHash::Sha512)),
];

pub(crate) enum SaslStep {
    /// The challenge follows from the broker's response to this request.
    Scram(Box<ScramFirst>, ClientRequest),
    Done(Box<Login>),
}

impl Mechanism {
    /// Handles a SASL message of the client. An error never repeats a secret.
    pub(crate) fn step(&self, message: &[u8]) -> Result<SaslStep, String> {
        let text = std::str::from_utf8(message).map_err(|_| "the SASL message is not UTF-8")?;
        let login = match self {
            Self::Plain => Login::plain(text)?,
            Self::OAuthBearer => Login::bearer(text)?,
            Self::Scram(hash) => {
                let first = ScramFirst::parse(text)?;
                let request =
                    ClientRequest::GetScramVerifiers { user: split_name(&first.name).0.to_owned(), hash: *hash };
                return Ok(SaslStep::Scram(Box::new(first), request));
            }
            Self::ScramFinal(exchange) => {
                let proof = exchange.finish(text)?;
                let (user, namespace) = split_name(&exchange.first.name);
                let login = Login::new(namespace, "basic", &format!("{user}:{}", proof.password))?;
                Login { server_final: proof.server_final, ..login }
            }
        };
        Ok(SaslStep::Done(Box::new(login)))
    }
}

/// The user and the namespace of `USER@TENANT/NAMESPACE`, either of which may be absent.
fn split_name(name: &str) -> (&str, &str) {
    match name.rsplit_once('@') {
        Some((user, namespace)) if namespace.contains('/') => (user, namespace),
        _ if name.contains('/') => ("", name),
        _ => (name, DEFAULT_NAMESPACE),
    }
}

/// Credentials that the broker has yet to check.
pub struct Login {
    pub namespace: NamespaceName,
    pub credentials: Credentials,
    /// The same credentials for the admin API.
    pub authorization: Option<String>,
    /// The SASL message for the client if the broker accepts the credentials.
    pub(crate) server_final: String,
}

impl Login {
    /// The login of a client that does not use SASL.
    pub fn implicit(has_certificate: bool) -> Result<Self, String> {
        Self::new(DEFAULT_NAMESPACE, if has_certificate { "tls" } else { "" }, "")
    }

    /// RFC 4616.
    fn plain(text: &str) -> Result<Self, String> {
        let [_, user, password] = text.split('\0').collect::<Vec<_>>()[..] else {
            return Err("the SASL PLAIN message must have a user name and a password".to_owned());
        };
        Self::with_password(user, password)
    }

    /// Reads an HTTP `Authorization` header like a PLAIN login. `None` unless it has basic credentials.
    pub fn from_basic_header(header: &str) -> Option<Result<Self, String>> {
        let (_, encoded) = header.trim().split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"))?;
        let text = String::from_utf8(STANDARD.decode(encoded.trim()).ok()?).ok()?;
        text.split_once(':').map(|(name, password)| Self::with_password(name, password))
    }

    pub fn with_password(name: &str, password: &str) -> Result<Self, String> {
        let (user, namespace) = split_name(name);
        match password.strip_prefix("token:") {
            Some(token) => Self::new(namespace, "token", token.trim()),
            None if user.is_empty() && password == "certificate" => Self::new(namespace, "tls", ""),
            None if user.is_empty() => Self::new(namespace, "token", password.trim()),
            None => Self::new(namespace, "basic", &format!("{user}:{password}")),
        }
    }

    /// RFC 7628, with the extension `namespace`.
    fn bearer(text: &str) -> Result<Self, String> {
        let value = |key: &str| text.split('\x01').skip(1).find_map(|pair| pair.strip_prefix(key));
        match value("auth=").and_then(|auth| auth.split_once(' ')) {
            Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => {
                Self::new(value("namespace=").unwrap_or(DEFAULT_NAMESPACE), "token", token.trim())
            }
            _ => Err("the SASL OAUTHBEARER message has no bearer token".to_owned()),
        }
    }

    fn new(namespace: &str, method: &str, data: &str) -> Result<Self, String> {
        let namespace = NamespaceName::parse(namespace)
            .map_err(|_| "the login names an invalid namespace; use the form tenant/namespace")?;
        let authorization = match method {
            "token" => Some(format!("Bearer {data}")),
            "basic" => Some(format!("Basic {}", STANDARD.encode(data))),
            _ => None,
        };
        let credentials = Credentials { method: method.to_owned(), data: data.to_owned().into(), ..Default::default() };
        Ok(Self { namespace, credentials, authorization, server_final: String::new() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(mechanism: Mechanism, message: &str) -> Result<String, String> {
        let SaslStep::Done(login) = mechanism.step(message.as_bytes())? else { panic!("a challenge") };
        let Login { namespace, credentials, .. } = *login;
        Ok(format!("{namespace} {} {}", credentials.method, String::from_utf8_lossy(&credentials.data)))
    }

    #[test]
    fn the_login_selects_the_namespace_and_the_method() {
        for (message, expected) in [
            ("\0acme/orders\0token:JWT\r\n", "acme/orders token JWT"),
            ("\0acme/orders\0JWT", "acme/orders token JWT"),
            ("\0acme/orders\0certificate", "acme/orders tls "),
            ("\0anyone\0token:JWT", "public/default token JWT"),
            ("\0ann@example.com@acme/orders\0secret", "acme/orders basic ann@example.com:secret"),
            ("\0ann@example.com\0secret", "public/default basic ann@example.com:secret"),
        ] {
            assert_eq!(parsed(Mechanism::Plain, message).unwrap(), expected);
        }
        let bearer = "n,,\x01auth=Bearer JWT\x01namespace=acme/orders\x01\x01";
        assert_eq!(parsed(Mechanism::OAuthBearer, bearer).unwrap(), "acme/orders token JWT");
    }

    #[test]
    fn an_error_does_not_repeat_the_message() {
        for (mechanism, message) in [
            (Mechanism::Plain, "secret"),
            (Mechanism::Plain, "\0secret//\0x"),
            (Mechanism::OAuthBearer, "n,,\x01secret"),
        ] {
            assert!(!parsed(mechanism, message).unwrap_err().contains("secret"));
        }
    }
}
