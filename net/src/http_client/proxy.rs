//! Which requests go through a proxy: `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`.

use hyper::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use std::net::IpAddr;
use std::sync::Arc;

/// Proxy rules. The default sends everything directly.
#[derive(Clone, Debug, Default)]
pub struct Proxies(Option<Arc<Matcher>>);

impl Proxies {
    /// Reads this process's environment.
    pub fn from_env(warnings: &mut Vec<String>) -> Self {
        Self::from_variables(|name| std::env::var(name).ok(), warnings)
    }

    /// Reads the variables, in upper case or else in lower case. They may be meant for other programs, so an unusable one is
    /// ignored with a warning.
    pub fn from_variables(variable: impl Fn(&str) -> Option<String>, warnings: &mut Vec<String>) -> Self {
        let set = |name: &str| variable(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty());
        let either = |name: &str| set(name).or_else(|| set(&name.to_ascii_lowercase())).unwrap_or_default();
        let exempt = either("NO_PROXY").replace("*.", ".");
        // The matcher applies `*` to host names only, not to IP addresses.
        if exempt.split(',').any(|entry| entry.trim() == "*") {
            return Self::default();
        }
        let [http, https] = ["HTTP_PROXY", "HTTPS_PROXY"].map(|name| {
            let url = either(name);
            if url.is_empty() || is_http_proxy(&url) {
                return url;
            }
            warnings
                .push(format!("{name} is ignored: only a proxy of the form http://[user:password@]host:port works"));
            String::new()
        });
        Self(Some(Arc::new(Matcher::builder().http(http).https(https).no(exempt).build_lossy())))
    }

    pub(crate) fn select(&self, url: &Uri) -> Option<Intercept> {
        self.0.as_ref().filter(|_| !url.host().is_some_and(is_local))?.intercept(url)
    }
}

fn is_http_proxy(url: &str) -> bool {
    url.parse::<Uri>().is_ok_and(|url| {
        let has_one_login = url.authority().is_some_and(|authority| authority.as_str().matches('@').count() <= 1);
        has_one_login && matches!(url.scheme_str(), None | Some("http"))
    })
}

/// Loopback and link-local addresses would mean another machine to a proxy.
fn is_local(host: &str) -> bool {
    match host.trim_matches(['[', ']']).parse::<IpAddr>().map(|address| address.to_canonical()) {
        Ok(IpAddr::V4(address)) => address.is_loopback() || address.is_unspecified() || address.is_link_local(),
        Ok(IpAddr::V6(address)) => address.is_loopback() || address.is_unspecified() || address.is_unicast_link_local(),
        Err(_) => {
            host.trim_end_matches('.').rsplit('.').next().is_some_and(|top| top.eq_ignore_ascii_case("localhost"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The proxy for a URL, and the warnings. No request is sent.
    fn select(variables: &[(&str, &str)], url: &str) -> (Option<String>, Vec<String>) {
        let variable = |name: &str| variables.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).into());
        let mut warnings = Vec::new();
        let proxy = Proxies::from_variables(variable, &mut warnings).select(&url.parse().unwrap());
        (proxy.map(|proxy| proxy.uri().to_string()), warnings)
    }

    #[test]
    fn the_scheme_selects_the_variable_and_upper_case_wins() {
        let variables = [("HTTP_PROXY", "a:1"), ("http_proxy", "b:2"), ("https_proxy", "http://u:p@c:3")];
        assert_eq!(select(&variables, "http://s3.invalid").0.unwrap(), "http://a:1/");
        assert_eq!(select(&variables, "https://s3.invalid").0.unwrap(), "http://c:3/");
        assert_eq!(select(&variables[..2], "https://s3.invalid").0, None);
    }

    #[test]
    fn loopback_and_exempt_hosts_are_direct() {
        let variables = [("HTTP_PROXY", "a:1"), ("no_proxy", "one.invalid, *.two.invalid,192.0.2.0/24")];
        for host in ["localhost", "b.LOCALHOST", "127.0.0.9:80", "[::1]", "x.one.invalid", "x.two.invalid", "192.0.2.7"]
        {
            assert_eq!(select(&variables, &format!("http://{host}")).0, None, "{host}");
        }
        assert!(select(&variables, "http://someone.invalid").0.is_some());
        assert_eq!(select(&[("HTTP_PROXY", "a:1"), ("NO_PROXY", "*")], "http://192.0.2.7").0, None);
    }

    #[test]
    fn an_unsupported_proxy_is_ignored_with_a_warning_that_hides_its_password() {
        for url in ["socks5://u:canary@a:1", "https://a:1", "not a canary", "http://u:x@canary@a:1"] {
            let (proxy, warnings) = select(&[("HTTPS_PROXY", url)], "https://s3.invalid");
            assert!(proxy.is_none() && warnings.len() == 1 && !warnings[0].contains("canary"), "{url}");
        }
    }
}
