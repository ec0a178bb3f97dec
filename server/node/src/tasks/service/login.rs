//! The credentials and the namespace of an MQTT or AMQP login. The rules extend those of Kafka's SASL PLAIN.

use api::request::Credentials;
use base::NamespaceName;
use service::Login;

/// What a WebSocket's HTTP request adds to a login.
#[derive(Debug, Default)]
pub struct WebCredentials {
    /// For a client without a password.
    pub token: Option<Box<Credentials>>,
    /// A page of another site must not act with the browser's certificate or network access alone.
    pub is_cross_site: bool,
}

pub(super) fn resolve(
    login: &Login,
    has_certificate: bool,
    web: &WebCredentials,
) -> Result<(Credentials, NamespaceName), String> {
    let (user, password) = match login {
        Login::Implicit => ("", ""),
        Login::Password { user, password } => (user.as_str(), password.as_str()),
    };
    let is_jwt = password.starts_with("eyJ") && password.split('.').count() == 3;
    let secret = if is_jwt { &format!("token:{password}") } else { password };
    let login = kafka::Login::with_password(user, secret)
        .or_else(|_| kafka::Login::with_password(&format!("{user}@{}", kafka::DEFAULT_NAMESPACE), secret))?;
    let credentials = match &web.token {
        _ if !password.is_empty() => login.credentials,
        Some(token) => Credentials::clone(token),
        None => kafka::Login::implicit(has_certificate)?.credentials,
    };
    if web.is_cross_site && credentials.data.is_empty() {
        return Err("a page of another site needs a token or a password: send one in CONNECT".to_owned());
    }
    Ok((credentials, login.namespace))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(user: &str, password: &str, is_cross_site: bool) -> Option<String> {
        let login = Login::Password { user: user.to_owned(), password: password.to_owned() };
        let (found, namespace) = resolve(&login, true, &WebCredentials { token: None, is_cross_site }).ok()?;
        Some(format!("{namespace} {} {}", found.method, String::from_utf8_lossy(&found.data)))
    }

    #[test]
    fn a_login_selects_its_method_and_namespace() {
        for (user, password, expected) in [
            ("guest", "guest", "public/default basic guest:guest"),
            ("ann@acme/iot", "secret", "acme/iot basic ann:secret"),
            ("device-7", "eyJa.b.c", "public/default token eyJa.b.c"),
            ("acme/iot", "eyJa.b.c", "acme/iot token eyJa.b.c"),
            ("hub/device/?v=1", "secret", "public/default basic hub/device/?v=1:secret"),
            ("acme/iot", "", "acme/iot tls "),
        ] {
            assert_eq!(resolved(user, password, false).unwrap(), expected);
        }
    }

    #[test]
    fn a_page_of_another_site_cannot_use_the_browsers_certificate() {
        let accepted = ["", "certificate", "eyJa.b.c"].map(|password| resolved("acme/iot", password, true).is_some());
        assert_eq!(accepted, [false, false, true]);
    }
}
