//! OpenTelemetry trace exporter settings.
//!
//! `[tracing]` takes precedence; the standard `OTEL_*` variables supply what it leaves unset.
//!
//! **Invariants**
//! - I1  an error in `[tracing]` fails startup. The variables may be meant for other programs, so an invalid one only
//!   causes a warning, and disables tracing if the collector cannot be reached without it.
//! - I2  no message quotes an address or a header: both may hold a secret.

use super::ConfigError;
use hyper::Uri;
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use net::tls::{ClientTlsOptions, client_config};
use percent_encoding::percent_decode_str;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::ClientConfig;

const PATH: &str = "/v1/traces";
pub(super) const SERVICE_NAME: &str = "meridian";
/// The default of OpenTelemetry's exporters.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A collector that takes OTLP over HTTP.
#[derive(Clone, Debug)]
pub struct TracesConfig {
    pub(crate) url: Uri,
    pub(crate) headers: HeaderMap,
    /// For `https`.
    pub(crate) tls: Option<Arc<ClientConfig>>,
    pub(crate) service_name: String,
    /// Further attributes of the resource.
    pub(crate) attributes: BTreeMap<String, String>,
    pub(crate) gzip: bool,
    /// For connecting, and for a response.
    pub(crate) timeout: Duration,
}

/// The unparsed settings.
#[derive(Debug, Default)]
pub(super) struct RawTracesConfig {
    /// Empty: off, whatever the variables say.
    pub(super) endpoint: Option<String>,
    pub(super) headers: Option<String>,
    pub(super) trust: Option<PathBuf>,
    pub(super) service_name: Option<String>,
    variables: BTreeMap<String, String>,
}

impl RawTracesConfig {
    /// Keeps a variable if it is one of OpenTelemetry's.
    pub(super) fn record_variable(&mut self, name: &str, value: &str) {
        if name.starts_with("OTEL_") && !value.trim().is_empty() {
            self.variables.insert(name.to_owned(), value.trim().to_owned());
        }
    }

    /// The collector, if there is one, and a warning about variables that cannot be used.
    pub(super) fn finish(&self) -> Result<(Option<TracesConfig>, Option<String>), ConfigError> {
        let mut ignored = Vec::new();
        let found = match self.endpoint.as_deref() {
            Some("") => None,
            Some(endpoint) => {
                let has_path = endpoint.parse::<Uri>().is_ok_and(|url| url.path().len() > 1 || url.query().is_some());
                let found = self
                    .collector(&if has_path { endpoint.to_owned() } else { with_traces_path(endpoint) }, &mut ignored);
                Some(found.map_err(|rule| ConfigError::new("[tracing]", rule))?)
            }
            // I1
            None => match self.collector_from_variables(&mut ignored) {
                Ok(found) => found,
                Err(rule) => {
                    let warning = format!("no spans are sent, since OTEL_EXPORTER_OTLP_… cannot be used: {rule}");
                    return Ok((None, Some(warning)));
                }
            },
        };
        Ok((found, (!ignored.is_empty()).then(|| format!("tracing ignores {}", ignored.join("; ")))))
    }

    fn collector_from_variables(&self, ignored: &mut Vec<&str>) -> Result<Option<TracesConfig>, String> {
        let variable = |name: &str| self.variables.get(name).map(|value| value.to_ascii_lowercase());
        let is_off = variable("OTEL_SDK_DISABLED").is_some_and(|value| value == "true")
            || variable("OTEL_TRACES_EXPORTER").is_some_and(|value| !value.contains("otlp"));
        let own = self.variables.get("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT").cloned();
        let Some(url) = own.or_else(|| self.exporter_variable("ENDPOINT").map(with_traces_path)).filter(|_| !is_off)
        else {
            return Ok(None);
        };
        if self.exporter_variable("PROTOCOL").is_some_and(|protocol| !protocol.eq_ignore_ascii_case("http/protobuf")) {
            return Err("only the protocol http/protobuf is supported, usually on port 4318".to_owned());
        }
        self.collector(&url, ignored).map(Some)
    }

    /// The variable for traces, else that for all signals.
    fn exporter_variable(&self, what: &str) -> Option<&str> {
        let names = [format!("OTEL_EXPORTER_OTLP_TRACES_{what}"), format!("OTEL_EXPORTER_OTLP_{what}")];
        names.iter().find_map(|name| self.variables.get(name)).map(String::as_str)
    }

    fn collector(&self, url: &str, ignored: &mut Vec<&str>) -> Result<TracesConfig, String> {
        let is_web = |url: &Uri| {
            matches!(url.scheme_str(), Some("http" | "https")) && url.host().is_some_and(|host| !host.is_empty())
        };
        let url = url.parse().ok().filter(is_web).ok_or("the endpoint is not a URL such as http://collector:4318")?; // I2
        let authority = url.authority().map_or("", |authority| authority.as_str());
        if authority.contains('@') {
            return Err(
                "the endpoint contains credentials: authenticate with headers, such as Authorization=Basic%20…"
                    .to_owned(),
            );
        }
        if url.port_u16().is_none() && url.host() != Some(authority) {
            return Err("the endpoint's port is not a number up to 65535".to_owned());
        }
        let trust = self.trust.clone().or_else(|| self.exporter_variable("CERTIFICATE").map(PathBuf::from));
        let load_tls = || client_config(&ClientTlsOptions { trust, ..ClientTlsOptions::default() }, &mut Vec::new());
        let tls = (url.scheme_str() == Some("https")).then(load_tls).transpose().map_err(|error| error.to_string())?;
        let headers =
            headers(self.headers.as_deref().or_else(|| self.exporter_variable("HEADERS")).unwrap_or_default())?;
        let mut attributes = attributes(self.variables.get("OTEL_RESOURCE_ATTRIBUTES").map_or("", String::as_str));
        let named = self.service_name.as_ref().or_else(|| self.variables.get("OTEL_SERVICE_NAME")).cloned();
        let in_attributes = attributes.as_mut().and_then(|attributes| attributes.remove("service.name"));
        let compression = self.exporter_variable("COMPRESSION").unwrap_or("none").to_ascii_lowercase();
        let timeout = self.exporter_variable("TIMEOUT").map_or(Some(TIMEOUT), |ms| {
            ms.parse::<u32>().ok().filter(|ms| *ms > 0).map(|ms| Duration::from_millis(ms.into()))
        });
        let checks = [
            (attributes.is_none(), "OTEL_RESOURCE_ATTRIBUTES, which is not key=value,key=value"),
            (
                compression != "gzip" && compression != "none",
                "OTEL_EXPORTER_OTLP_COMPRESSION, which is not gzip or none",
            ),
            (timeout.is_none(), "OTEL_EXPORTER_OTLP_TIMEOUT, which is not a positive number of milliseconds"),
            (
                self.exporter_variable("CLIENT_CERTIFICATE").is_some(),
                "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: authenticate with a header instead",
            ),
        ];
        ignored.extend(checks.into_iter().filter_map(|(is_ignored, what)| is_ignored.then_some(what)));
        Ok(TracesConfig {
            url,
            headers,
            tls,
            service_name: named.or(in_attributes).unwrap_or_else(|| SERVICE_NAME.to_owned()),
            attributes: attributes.unwrap_or_default(),
            gzip: compression == "gzip",
            timeout: timeout.unwrap_or(TIMEOUT),
        })
    }
}

fn with_traces_path(base: &str) -> String {
    format!("{}{PATH}", base.trim_end_matches('/'))
}

/// `name=value,name=value`, with `%` before two hexadecimal digits as in URLs.
fn headers(text: &str) -> Result<HeaderMap, String> {
    let header = |pair: &str| {
        let (name, value) = pair.split_once('=')?;
        let mut value = HeaderValue::from_bytes(&Cow::from(percent_decode_str(value.trim()))).ok()?;
        value.set_sensitive(true);
        Some((HeaderName::from_bytes(name.trim().as_bytes()).ok()?, value))
    };
    let pairs = (1..).zip(text.split(',').filter(|pair| !pair.trim().is_empty()));
    pairs
        .map(|(number, pair)| header(pair).ok_or_else(|| format!("header {number} is not name=value in one line")))
        .collect()
}

/// `key=value,key=value`, percent-encoded. OpenTelemetry discards the whole list if a part is malformed.
fn attributes(text: &str) -> Option<BTreeMap<String, String>> {
    let decode = |text: &str| percent_decode_str(text.trim()).decode_utf8().ok().map(Cow::into_owned);
    let attribute = |pair: &str| {
        let (key, value) = pair.split_once('=')?;
        decode(key).filter(|key| !key.is_empty()).zip(decode(value))
    };
    text.split(',').filter(|pair| !pair.trim().is_empty()).map(attribute).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(
        endpoint: Option<&str>,
        variables: &[(&str, &str)],
    ) -> Result<(Option<TracesConfig>, Option<String>), ConfigError> {
        let mut raw = RawTracesConfig { endpoint: endpoint.map(str::to_owned), ..RawTracesConfig::default() };
        variables.iter().for_each(|(name, value)| raw.record_variable(&format!("OTEL_{name}"), value));
        raw.finish()
    }

    const ALL: (&str, &str) = ("EXPORTER_OTLP_ENDPOINT", "http://localhost:1/base/");

    #[test]
    fn the_setting_overrides_the_standard_variables() {
        let url = |endpoint, variables: &[_]| read(endpoint, variables).unwrap().0.map(|found| found.url.to_string());
        let own = ("EXPORTER_OTLP_TRACES_ENDPOINT", "http://localhost:2/own");
        assert_eq!(url(None, &[ALL]).unwrap(), "http://localhost:1/base/v1/traces");
        assert_eq!(url(None, &[ALL, own]).unwrap(), "http://localhost:2/own");
        assert_eq!(url(Some("http://[::1]:3/"), &[ALL]).unwrap(), "http://[::1]:3/v1/traces");
        assert_eq!(url(Some("http://localhost/x"), &[]).unwrap(), "http://localhost/x");
        for off in [
            url(None, &[]),
            url(Some(""), &[ALL]),
            url(None, &[ALL, ("SDK_DISABLED", "TRUE")]),
            url(None, &[ALL, ("TRACES_EXPORTER", "none")]),
        ] {
            assert_eq!(off, None);
        }
        let found = read(None, &[ALL, ("EXPORTER_OTLP_HEADERS", "A=Basic%20canary==, b = 5%,")]).unwrap().0.unwrap();
        assert_eq!([&found.headers["a"], &found.headers["b"]], ["Basic canary==", "5%"]);
        assert!(!format!("{found:?}").contains("canary"));
    }

    #[test]
    fn optional_variables_are_applied_or_named_in_a_warning() {
        let attributes = ("RESOURCE_ATTRIBUTES", "service.name=queue, team = a%2Cb");
        let more = [ALL, attributes, ("EXPORTER_OTLP_COMPRESSION", "GZIP"), ("EXPORTER_OTLP_TRACES_TIMEOUT", "1500")];
        let (Some(found), None) = read(None, &more).unwrap() else { panic!("tracing is off, or has a warning") };
        assert_eq!((found.service_name.as_str(), found.gzip, found.timeout.as_millis()), ("queue", true, 1500));
        assert_eq!(found.attributes, [("team".to_owned(), "a,b".to_owned())].into());
        let named = read(None, &[ALL, attributes, ("SERVICE_NAME", "own")]).unwrap().0.unwrap();
        assert_eq!((named.service_name.as_str(), named.attributes.len()), ("own", 1));
        for name in ["RESOURCE_ATTRIBUTES", "EXPORTER_OTLP_COMPRESSION", "EXPORTER_OTLP_TIMEOUT"] {
            let (found, warning) = read(None, &[ALL, (name, "canary")]).unwrap();
            assert!(found.is_some() && warning.is_some_and(|text| text.contains(name) && !text.contains("canary")));
        }
    }

    #[test]
    fn i1_a_wrong_setting_ends_the_start_and_a_wrong_variable_only_the_tracing() {
        for wrong in ["canary:4318", "grpc://canary", "http://me:canary@localhost", "http://canary:99999", "http://"] {
            assert!(!read(Some(wrong), &[]).unwrap_err().to_string().contains("canary"), "I2: {wrong}");
        }
        for wrong in [
            ("EXPORTER_OTLP_PROTOCOL", "grpc"),
            ("EXPORTER_OTLP_HEADERS", "a=canary%0d%0ab: c"),
            ("EXPORTER_OTLP_TRACES_ENDPOINT", "canary"),
        ] {
            let (found, warning) = read(None, &[ALL, wrong]).unwrap();
            assert!(found.is_none() && warning.is_some_and(|warning| !warning.contains("canary")), "{wrong:?}");
        }
    }
}
