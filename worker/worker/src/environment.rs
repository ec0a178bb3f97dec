//! What a source or sink gets from the worker: its settings, its tenant's grants, and its status.

use crate::builtin;
use crate::stats::InstanceStats;
use crate::worker::Worker;
use async_trait::async_trait;
use client::error::ClientError;
use client::task::lock;
use connectors::framework::{Context, Definition, Error, Grants, Lag, Settings, Sink, Source};
use functions::catalog::Function;
use functions::host::shortened;
use rustix::net::sockopt;
use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const KEEP_ALIVE: Duration = Duration::from_secs(10);
/// Keep-alive does not notice a lost host while data is unacknowledged.
const UNACKNOWLEDGED_MS_MAX: u32 = 90_000;
/// Hiding a shorter text would garble errors, and so reveal it.
const HIDDEN_BYTES_MIN: usize = 4;

pub(crate) struct Environment {
    name: String,
    id: String,
    region: String,
    failovers: u64,
    term: Option<u64>,
    instance: (u32, u32),
    builtin: String,
    settings: Settings,
    /// Longest first.
    secrets: Vec<String>,
    grants: Grants,
    stats: Arc<InstanceStats>,
}

impl Environment {
    pub(crate) async fn new(
        worker: &Worker,
        function: &Function,
        index: u32,
        stats: Arc<InstanceStats>,
    ) -> Result<Arc<Self>, String> {
        let mut settings = function.spec.user_config.clone();
        let mut secrets = Vec::new();
        for (name, value) in worker.settings.secrets(function).await? {
            // A server may repeat one header of several, or a token without its scheme.
            let headers: BTreeMap<String, String> = serde_json::from_str(&value).unwrap_or_default();
            for text in headers.values().take(32).chain([&value]) {
                secrets.push(text.trim_start_matches("Bearer ").trim_start_matches("Basic ").trim().to_owned());
            }
            settings.insert(name, value.into());
        }
        secrets.retain(|secret| secret.len() >= HIDDEN_BYTES_MIN);
        secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let writer = worker.region.position_writer(&function.name.namespace);
        Ok(Arc::new(Self {
            name: function.name.to_string(),
            id: function.record.id.clone(),
            failovers: writer.failovers_since(&function.record.region, function.record.term),
            term: (writer.regions.len() > 1).then_some(writer.term),
            region: writer.region,
            instance: (index, function.spec.parallelism),
            builtin: function.spec.builtin.clone(),
            settings,
            secrets,
            grants: worker.settings.grants(function.name.namespace.tenant().as_str()),
            stats,
        }))
    }

    pub(crate) fn source(&self) -> Result<Box<dyn Source>, String> {
        self.configure(builtin::sources().find(|source| source.name == self.builtin))
    }

    pub(crate) fn sink(&self) -> Result<Box<dyn Sink>, String> {
        self.configure(builtin::sinks().find(|sink| sink.name == self.builtin))
    }

    fn configure<T: ?Sized>(&self, definition: Option<&Definition<T>>) -> Result<Box<T>, String> {
        let definition =
            definition.ok_or_else(|| format!("this worker has no connector {}; upgrade it", self.builtin))?;
        connectors::framework::validate(definition.settings, &self.settings)
            .and_then(definition.configure)
            .map_err(|error| self.redact(&error.text))
    }

    /// Every text of a connector passes through here before it is shown.
    pub(crate) fn redact(&self, text: &str) -> String {
        // The marker is shorter than any secret, so the text never grows.
        shortened(&self.secrets.iter().fold(text.to_owned(), |text, secret| text.replace(secret, "***"))).to_owned()
    }

    /// Counts an error of the connector that ends the session.
    pub(crate) fn failure(&self, error: &Error) -> ClientError {
        let reason = self.redact(&error.text);
        self.stats.report().record_user_error(&reason);
        reason.into()
    }

    /// A source has no other way to say that it has connected.
    fn note_progress(&self) {
        if lock(&self.stats.source).as_ref().is_some_and(|source| source.strong_count() > 0) {
            self.set_error(None);
        }
    }
}

#[async_trait]
impl Context for Environment {
    fn name(&self) -> &str {
        &self.name
    }

    fn id(&self) -> &str {
        &self.id
    }

    fn failovers(&self) -> u64 {
        self.failovers
    }

    fn term(&self) -> Option<u64> {
        self.term
    }

    fn region(&self) -> &str {
        &self.region
    }

    fn instance(&self) -> (u32, u32) {
        self.instance
    }

    fn check_host(&self, host: &str, port: u16) -> Result<(), Error> {
        self.grants.check_host(host, port)
    }

    async fn connect(&self, host: &str, port: u16) -> Result<TcpStream, Error> {
        self.check_host(host, port)?;
        let connect = async {
            let stream =
                tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect((host.trim_matches(['[', ']']), port)))
                    .await??;
            stream.set_nodelay(true)?;
            sockopt::set_socket_keepalive(&stream, true)?;
            sockopt::set_tcp_keepidle(&stream, KEEP_ALIVE)?;
            sockopt::set_tcp_keepintvl(&stream, KEEP_ALIVE)?;
            sockopt::set_tcp_user_timeout(&stream, UNACKNOWLEDGED_MS_MAX)?;
            std::io::Result::Ok(stream)
        };
        connect.await.map_err(|error| {
            Error::new(format!("cannot connect to {host}:{port}: {error}; check the address, and that the server runs"))
        })
    }

    fn tls(&self, trusted: Option<&str>, identity: Option<(&str, &str)>) -> Result<Arc<rustls::ClientConfig>, Error> {
        connectors::framework::tls::config(trusted, identity)
    }

    fn open_directory(&self, path: &str) -> Result<OwnedFd, Error> {
        self.grants.open_directory(path)
    }

    fn set_lag(&self, lag: Lag) {
        self.note_progress();
        let mut report = self.stats.report();
        (report.lag_messages, report.lag_bytes) = match lag {
            Lag::Messages(count) => (Some(count), None),
            Lag::Bytes(bytes) => (None, Some(bytes)),
        };
    }

    fn set_activity(&self, activity: &str) {
        self.note_progress();
        self.stats.report().activity = self.redact(activity);
    }

    fn set_error(&self, error: Option<&str>) {
        let mut report = self.stats.report();
        report.has_gap &= error.is_some();
        report.running = error.is_none();
        report.error = error.map(|text| self.redact(text)).unwrap_or_default();
    }

    fn report_gap(&self, cause: &str) {
        self.warn(cause);
        self.set_error(Some(cause));
        let mut report = self.stats.report();
        report.has_gap = true;
        report.activity = "stopped at a gap".to_owned();
        report.lag_messages = None;
        report.lag_bytes = None;
    }

    fn warn(&self, problem: &str) {
        self.stats.report().record_user_error(&self.redact(problem));
    }
}
