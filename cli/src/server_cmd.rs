//! `meridian server`: one region in this process.

pub(crate) mod witness;

use crate::console::Console;
use crate::logging;
use base::RegionName;
use client::admin::value::{self, Kind};
use client::exit::Failure;
use server::config::{ConfigError, Settings};
use server::signals::Signals;
use server::{Ports, Server, ServerConfig, huge_pages, init, limits, notify, stop};
use std::net::{Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// For a build with debug assertions, which every profile but the release's has.
pub(crate) const NOT_OPTIMIZED: &str =
    "this build is not optimized; for real use or benchmarks, run `cargo install --locked --path cli`";

/// Flags of `meridian server`. Whatever is not given comes from the environment, then from --config,
/// then from --broker-conf, then from the embedded defaults.
#[derive(Debug, Default, clap::Args)]
#[command(after_help = "Every key of the TOML file is also an environment variable MERIDIAN_SECTION__KEY.\n\
The manual lists all settings in docs/reference/configuration.md.\n\n\
Examples:\n  meridian server --all-protocols\n  meridian server --data /var/lib/meridian --region east --config node.toml\n  \
curl http://127.0.0.1:8080/admin/v2/brokers/health\n\nThe console is at http://127.0.0.1:8080/ui/")]
pub(crate) struct ServerArgs {
    /// Data directory, created if missing; one process at a time [default: ./data]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Directory of the message log; repeat it for each disk [default: DATA/log]
    #[arg(long, value_name = "DIR")]
    log_dir: Vec<String>,
    /// Directory of the metadata log [default: DATA/meta]
    #[arg(long, value_name = "DIR")]
    metadata_dir: Option<String>,
    /// Start without this disk, which is gone for good; may be repeated
    #[arg(long, value_name = "ID")]
    lost_disk: Vec<String>,
    /// Acknowledge messages before their fsync, unless a policy says otherwise; a power loss can lose them
    #[arg(long)]
    write_caching: bool,
    /// In a region of several nodes: only serve topics, only store them, or both [default: all]
    #[arg(long, value_name = "broker|storage|all")]
    node_role: Option<String>,
    /// Broker shards, each with its own thread; auto = half the cores [default: 1]
    #[arg(long, value_name = "N|auto")]
    shards: Option<String>,
    /// Memory limit, such as 4G [default: 90% of the memory of the machine or its cgroup]
    #[arg(long, value_name = "SIZE")]
    memory_limit: Option<String>,
    /// TOML file with sections [server], [resources], [storage], [node], [topics], [rates], [admin], [deduplication],
    /// [replication], [auth], [tls], [encryption], [offload], [audit], [metrics], [limits], [tracing] and [worker]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// A Pulsar broker.conf or standalone.conf; unknown keys are listed once in the log
    #[arg(long, value_name = "FILE")]
    broker_conf: Option<PathBuf>,
    /// The Pulsar cluster name [default: standalone]
    #[arg(long, value_name = "NAME")]
    region: Option<String>,
    /// 1 to 255, unique among the regions, never changed [default: derived from the name]
    #[arg(long, value_name = "N")]
    region_number: Option<String>,
    /// Address to listen on; other than loopback needs authentication or --insecure [default: 127.0.0.1]
    #[arg(long, value_name = "ADDR")]
    bind: Option<String>,
    /// Host name or address advertised to others [default: the bind address, or the host's name with 0.0.0.0 and ::]
    #[arg(long, value_name = "HOST")]
    advertised: Option<String>,
    /// Addresses for clients and regions in other networks, each as NAME:SCHEME://HOST:PORT, separated by commas
    #[arg(long, value_name = "LIST")]
    advertised_listeners: Vec<String>,
    /// Further ports whose clients get a listener's addresses, each as NAME:SCHEME://IP:PORT
    #[arg(long, value_name = "LIST")]
    bind_addresses: Vec<String>,
    /// Also serve Kafka on 9092, MQTT on 1883, AMQP on 5672, RabbitMQ's management API on 15672, and with --worker SQL on 5432; a
    /// port's own flag or setting wins
    #[arg(long)]
    all_protocols: bool,
    /// Port for Pulsar clients, 0 = any free one [default: 6650]
    #[arg(long, value_name = "PORT")]
    pulsar_port: Option<String>,
    /// Port for HTTP, 0 = any free one [default: 8080]
    #[arg(long, value_name = "PORT")]
    http_port: Option<String>,
    /// Port for Kafka clients, usually 9092, 0 = any free one [default: none]
    #[arg(long, value_name = "PORT")]
    kafka_port: Option<String>,
    /// Port for MQTT clients, usually 1883, 0 = any free one [default: none]
    #[arg(long, value_name = "PORT")]
    mqtt_port: Option<String>,
    /// Port for AMQP clients, usually 5672, 0 = any free one [default: none]
    #[arg(long, value_name = "PORT")]
    amqp_port: Option<String>,
    /// Port for PostgreSQL clients, usually 5432, 0 = any free one; queries need a worker [default: none]
    #[arg(long, value_name = "PORT")]
    sql_port: Option<String>,
    /// Port for RabbitMQ's management API, usually 15672, 0 = any free one [default: none]
    #[arg(long, value_name = "PORT")]
    rabbitmq_api_port: Option<String>,
    /// UDP port for other regions, 0 = any free one [default: 6660]
    #[arg(long, value_name = "PORT")]
    quic_port: Option<String>,
    /// Also serve TLS on 6651 and 8443; without --tls-cert, a private CA and a certificate are created in the data directory
    #[arg(long)]
    tls: bool,
    /// TLS port for Pulsar clients (pulsar+ssl://), 0 = any free one [default: none, 6651 with --tls, or with --tls-cert unless
    /// --https-port is given]
    #[arg(long, value_name = "PORT")]
    pulsar_tls_port: Option<String>,
    /// Port for HTTPS, 0 = any free one [default: none, 8443 with --tls, or with --tls-cert unless --pulsar-tls-port is given]
    #[arg(long, value_name = "PORT")]
    https_port: Option<String>,
    /// TLS port for Kafka clients, 0 = any free one; needs --tls or --tls-cert [default: none]
    #[arg(long, value_name = "PORT")]
    kafka_tls_port: Option<String>,
    /// TLS port for MQTT clients, 0 = any free one; needs --tls or --tls-cert [default: none]
    #[arg(long, value_name = "PORT")]
    mqtt_tls_port: Option<String>,
    /// TLS port for AMQP clients, 0 = any free one; needs --tls or --tls-cert [default: none]
    #[arg(long, value_name = "PORT")]
    amqp_tls_port: Option<String>,
    /// Port for PostgreSQL clients that requires TLS, 0 = any free one; needs --tls or --tls-cert [default: none]
    #[arg(long, value_name = "PORT")]
    sql_tls_port: Option<String>,
    /// TLS port for RabbitMQ's management API, 0 = any free one; needs --tls or --tls-cert [default: none]
    #[arg(long, value_name = "PORT")]
    rabbitmq_api_tls_port: Option<String>,
    /// Certificate with its intermediates, PEM or DER; reloaded when the file changes
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_cert: Option<String>,
    /// Its private key [default: in the same file]
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_key: Option<String>,
    /// CA certificates for verifying clients, which can then authenticate by certificate
    #[arg(long, value_name = "FILE")]
    tls_client_ca: Option<String>,
    /// Run functions, connectors, tables and SQL: starts meridian-worker from the directory of this binary
    #[arg(long)]
    worker: bool,
    /// Also run Python and Java functions, as restricted processes; implies --worker
    #[arg(long)]
    process_functions: bool,
    /// Let a tenant's connectors reach this address; may be repeated
    #[arg(long, alias = "allow-net", value_name = "TENANT=HOST:PORT")]
    allow_host: Vec<String>,
    /// Let a tenant's connectors and functions use this directory; may be repeated
    #[arg(long, value_name = "TENANT=DIR")]
    allow_dir: Vec<String>,
    /// Secrets of connectors and functions, as the files TENANT/NAMESPACE/PATH/KEY
    #[arg(long, value_name = "DIR")]
    secrets_dir: Option<String>,
    /// Where tables are stored: a directory, or s3://BUCKET/PREFIX [default: DATA/tables]
    #[arg(long, value_name = "LOCATION")]
    tables: Option<String>,
    /// The object store with the bucket of tables
    #[arg(long, value_name = "URL")]
    tables_endpoint: Option<String>,
    /// The region of that bucket
    #[arg(long, value_name = "NAME")]
    tables_region: Option<String>,
    /// Memory for a tenant's SQL queries, unless it has a quota
    #[arg(long, value_name = "SIZE", value_parser = size)]
    sql_memory: Option<u64>,
    /// Time limit of a SQL query, unless its tenant has a quota
    #[arg(long, value_name = "DURATION", value_parser = term::duration::seconds)]
    sql_timeout: Option<std::time::Duration>,
    /// An argument for `meridian-worker run`; may be repeated
    #[arg(long, value_name = "ARG", allow_hyphen_values = true)]
    worker_arg: Vec<String>,
    /// Allow a non-loopback address without authentication
    #[arg(long)]
    insecure: bool,
    /// Stop when standard input closes, so that a parent process leaves no orphans
    #[arg(long, hide = true)]
    stop_with_stdin: bool,
}

/// Runs a server until it is asked to stop (`server::signals`).
pub(crate) fn run(args: &ServerArgs) -> Result<(), Failure> {
    serve(args, || args.settings())
}

fn serve(
    args: &ServerArgs,
    settings: impl FnOnce() -> Result<(ServerConfig, Vec<String>), ConfigError>,
) -> Result<(), Failure> {
    init::supervise_if_pid1().map_err(|error| Failure::io("cannot start the server as a child of process 1", error))?;
    logging::start()?;
    stop::set_exit_hook(logging::flush);
    let signals = Signals::install().map_err(|error| Failure::io("cannot catch signals", error))?;
    if args.stop_with_stdin {
        stop_with_stdin();
    }
    limits::prepare().map_err(Failure::config)?;
    let (config, ignored) = settings().map_err(Failure::config)?;
    if !ignored.is_empty() {
        tracing::warn!(
            keys = ignored.join(" "),
            "ignored {} of --broker-conf",
            term::pluralize(ignored.len(), "unsupported key")
        );
    }
    huge_pages::configure(&config);
    let guarded = server::watchdog::start(&config);
    guarded
        .map_err(|error| Failure::io("cannot start the watchdog: set [node] watchdog_ms = 0 to do without", error))?;
    let own = config.generated_certificate_dir().map(|dir| dir.join("ca.pem"));
    let has_console = !config.is_witness;
    let host = client_host(&config);
    let console = has_console.then(|| Console::of(&config)).transpose()?.map(|console| Arc::new(console) as _);
    let server = Server::start_with(config, console).map_err(|error| Failure::with_code(error.exit_code(), error))?;
    let mut lines = own.map_or_else(Vec::new, |trust| tls_instructions(&trust, &host, &server.ports));
    lines.push(server.ready_line());
    let url = console_url(&host, &server.ports).filter(|_| has_console);
    if cfg!(debug_assertions) {
        tracing::warn!("{NOT_OPTIMIZED}");
    }
    tracing::info!(version = env!("CARGO_PKG_VERSION"), console = url, "server started");
    // Scripts may expect the ready line to be the last one.
    lines.extend(url.filter(|_| term::is_terminal()).map(|url| format!("Console: {url}")));
    signals.set_serving();
    announce(lines);
    notify::ready(&server.ready_line());
    signals.wait_for_stop();
    server.wait_for_region(&signals);
    notify::stopping();
    server.stop();
    tracing::info!("stopped");
    Ok(())
}

/// Prints the ready line on a separate thread, so that a blocked or closed standard output neither delays signal handling nor
/// stops the server.
fn announce(lines: Vec<String>) {
    std::thread::spawn(move || {
        if let Err(error) = lines.iter().try_for_each(|line| term::line(line)) {
            tracing::warn!("the ready line cannot be written to standard output: {error}");
        }
    });
}

/// The host name to suggest to clients: the external one if known, otherwise localhost.
fn client_host(config: &ServerConfig) -> String {
    let bind = (!config.bind.is_loopback() && !config.bind.is_unspecified()).then(|| config.bind.to_string());
    let host = config.advertised.clone().or(bind).unwrap_or_else(|| "localhost".to_owned());
    if host.parse::<Ipv6Addr>().is_ok() { format!("[{host}]") } else { host }
}

/// On the plaintext port, unless that is disabled.
fn console_url(host: &str, ports: &Ports) -> Option<String> {
    ["http", "https"]
        .into_iter()
        .find_map(|scheme| Some(format!("{scheme}://{host}:{}/ui/", ports.get(scheme)?.port())))
}

/// Instructions for clients to trust the generated certificates.
fn tls_instructions(trust: &Path, host: &str, ports: &Ports) -> Vec<String> {
    let trust = std::path::absolute(trust).unwrap_or_else(|_| trust.to_owned());
    let trust = trust.display();
    let mut lines = vec![format!("TLS is on. Clients trust this server by the file {trust}")];
    let url = |scheme: &str, port: SocketAddr| format!("{scheme}://{host}:{}", port.port());
    let mut context = "meridian context add tls".to_owned();
    if let Some(port) = ports.get("pulsar_tls") {
        let url = url("pulsar+ssl", port);
        lines.push(format!(
            "  Java    PulsarClient.builder().serviceUrl(\"{url}\").tlsTrustCertsFilePath(\"{trust}\").build()"
        ));
        lines.push(format!(
            "  Python  pulsar.Client(\"{url}\", tls_trust_certs_file_path=\"{trust}\", tls_validate_hostname=True)"
        ));
        context.push_str(&format!(" --service-url {url}"));
    }
    if let Some(port) = ports.get("https") {
        context.push_str(&format!(" --admin-url {}", url("https", port)));
    }
    lines.push(format!("  Shell   {context} --tls-trust-certs {trust}"));
    lines
}

fn stop_with_stdin() {
    std::thread::spawn(|| {
        // EOF and an error both mean that the parent is gone.
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        let _ = rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::TERM);
    });
}

/// The configuration when no source sets anything.
pub(crate) fn defaults() -> Result<ServerConfig, ConfigError> {
    let region = RegionName::parse("standalone").map_err(|error| ConfigError::new("--region", error.to_string()))?;
    Ok(ServerConfig::standalone(PathBuf::from("./data"), region))
}

impl ServerArgs {
    pub(crate) fn settings(&self) -> Result<(ServerConfig, Vec<String>), ConfigError> {
        self.settings_over(defaults()?)
    }

    fn settings_over(&self, defaults: ServerConfig) -> Result<(ServerConfig, Vec<String>), ConfigError> {
        let mut settings = Settings::new(defaults);
        if let Some(path) = &self.broker_conf {
            settings.broker_conf(path)?;
        }
        if let Some(path) = &self.config {
            settings.toml(path)?;
        }
        let variables = std::env::vars_os();
        settings
            .env(variables.filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?))))?;
        for (flag, section, key, value) in self.flags() {
            if let Some(value) = value {
                settings.set(section, key, &value, flag)?;
            }
        }
        // Passing a certificate implies enabling TLS.
        if self.tls_cert.is_some() {
            settings.set("tls", "enabled", "true", "--tls-cert")?;
        }
        let (mut config, ignored) = settings.finish()?;
        let given = self.worker_flags().find_map(|(flag, .., value)| value.map(|_| flag));
        let given = given.or_else(|| self.worker_arg.first().map(|_| "--worker-arg"));
        if let Some(flag) = given.filter(|_| !config.worker.is_enabled()) {
            return Err(ConfigError::new(flag, "this server runs no worker: add --worker"));
        }
        if !self.worker_arg.is_empty() {
            config.worker.args.clone_from(&self.worker_arg);
        }
        Ok((config, ignored))
    }

    /// Each flag that overrides a setting, with the setting's section and key, and the value if the flag is given.
    pub(crate) fn flags(&self) -> Vec<(&'static str, &'static str, &'static str, Option<String>)> {
        let switch = |is_given: bool| is_given.then(|| "true".to_owned());
        let own = [
            ("--data", "server", "data", self.data.as_ref().map(|path| path.display().to_string())),
            ("--log-dir", "storage", "log_dirs", list(&self.log_dir)),
            ("--metadata-dir", "storage", "metadata_dir", self.metadata_dir.clone()),
            ("--lost-disk", "storage", "lost_disks", list(&self.lost_disk)),
            ("--write-caching", "storage", "write_caching", switch(self.write_caching)),
            ("--node-role", "node", "role", self.node_role.clone()),
            ("--shards", "resources", "shards", self.shards.clone()),
            ("--memory-limit", "resources", "memory_limit_bytes", self.memory_limit.clone()),
            ("--region", "server", "region", self.region.clone()),
            ("--region-number", "server", "region_number", self.region_number.clone()),
            ("--bind", "server", "bind", self.bind.clone()),
            ("--advertised", "server", "advertised", self.advertised.clone()),
            ("--advertised-listeners", "server", "advertised_listeners", list(&self.advertised_listeners)),
            ("--bind-addresses", "server", "bind_addresses", list(&self.bind_addresses)),
            ("--all-protocols", "server", "all_protocols", switch(self.all_protocols)),
            ("--pulsar-port", "server", "pulsar_port", self.pulsar_port.clone()),
            ("--http-port", "server", "http_port", self.http_port.clone()),
            ("--kafka-port", "server", "kafka_port", self.kafka_port.clone()),
            ("--mqtt-port", "server", "mqtt_port", self.mqtt_port.clone()),
            ("--amqp-port", "server", "amqp_port", self.amqp_port.clone()),
            ("--sql-port", "server", "sql_port", self.sql_port.clone()),
            ("--rabbitmq-api-port", "server", "rabbitmq_api_port", self.rabbitmq_api_port.clone()),
            ("--quic-port", "server", "quic_port", self.quic_port.clone()),
            ("--insecure", "server", "insecure", switch(self.insecure)),
            ("--pulsar-tls-port", "tls", "pulsar_port", self.pulsar_tls_port.clone()),
            ("--https-port", "tls", "https_port", self.https_port.clone()),
            ("--kafka-tls-port", "tls", "kafka_port", self.kafka_tls_port.clone()),
            ("--mqtt-tls-port", "tls", "mqtt_port", self.mqtt_tls_port.clone()),
            ("--amqp-tls-port", "tls", "amqp_port", self.amqp_tls_port.clone()),
            ("--sql-tls-port", "tls", "sql_port", self.sql_tls_port.clone()),
            ("--rabbitmq-api-tls-port", "tls", "rabbitmq_api_port", self.rabbitmq_api_tls_port.clone()),
            ("--tls-cert", "tls", "certificate_file", self.tls_cert.clone()),
            ("--tls-key", "tls", "key_file", self.tls_key.clone()),
            ("--tls-client-ca", "tls", "trust_certs_file", self.tls_client_ca.clone()),
            ("--tls", "tls", "automatic", switch(self.tls)),
            ("--worker", "worker", "enabled", switch(self.worker)),
            ("--process-functions", "worker", "process_functions", switch(self.process_functions)),
        ];
        own.into_iter().chain(self.worker_flags()).collect()
    }

    /// The flags that the worker receives.
    fn worker_flags(&self) -> impl Iterator<Item = (&'static str, &'static str, &'static str, Option<String>)> {
        let seconds = self.sql_timeout.map(|time| time.as_millis().div_ceil(1000).to_string());
        let rows = [
            ("--allow-host", "allow_hosts", list(&self.allow_host)),
            ("--allow-dir", "allow_dirs", list(&self.allow_dir)),
            ("--secrets-dir", "secrets_dir", self.secrets_dir.clone()),
            ("--tables", "tables", self.tables.clone()),
            ("--tables-endpoint", "tables_endpoint", self.tables_endpoint.clone()),
            ("--tables-region", "tables_region", self.tables_region.clone()),
            ("--sql-memory", "sql_memory_bytes", self.sql_memory.map(|bytes| bytes.to_string())),
            ("--sql-timeout", "sql_timeout_seconds", seconds),
        ];
        rows.into_iter().map(|(flag, key, value)| (flag, "worker", key, value))
    }
}

fn list(items: &[String]) -> Option<String> {
    (!items.is_empty()).then(|| items.join(","))
}

fn size(text: &str) -> Result<u64, String> {
    value::read(Kind::Bytes, text, 0)?.as_u64().ok_or_else(|| "use a size such as 2G".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_protocols_opens_the_standard_ports_that_no_source_sets() {
        let ports = |args: ServerArgs| {
            let config = ServerArgs { all_protocols: true, ..args }.settings().unwrap().0;
            [config.kafka_port, config.mqtt_port, config.amqp_port, config.rabbitmq_api_port, config.sql_port]
        };
        assert_eq!(ports(ServerArgs::default()), [Some(9092), Some(1883), Some(5672), Some(15672), None]);
        assert_eq!(ports(ServerArgs { worker: true, ..ServerArgs::default() })[4], Some(5432));
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "[server]\nmqtt_port = 1884\nsql_port = ''\n").unwrap();
        let config = Some(file.path().to_owned());
        let kafka_port = Some("0".to_owned());
        let explicit = ServerArgs { config, kafka_port, worker: true, ..ServerArgs::default() };
        assert_eq!(ports(explicit), [Some(0), Some(1884), Some(5672), Some(15672), None]);
        assert_eq!(ServerArgs::default().settings().unwrap().0.kafka_port, None);
    }

    #[test]
    fn tls_instructions_name_the_ca_file_and_the_open_ports() {
        let port = |port: u16| SocketAddr::from(([127, 0, 0, 1], port));
        let ports = Ports(vec![("pulsar", port(1)), ("pulsar_tls", port(6651)), ("https", port(8443))]);
        let lines = tls_instructions(Path::new("/d/tls/ca.pem"), "localhost", &ports);
        let shell = "  Shell   meridian context add tls --service-url pulsar+ssl://localhost:6651 --admin-url \
                     https://localhost:8443 --tls-trust-certs /d/tls/ca.pem";
        assert_eq!(lines.last().map(String::as_str), Some(shell));
        assert_eq!(console_url("localhost", &ports).as_deref(), Some("https://localhost:8443/ui/"));
        assert!(lines[0].ends_with("/d/tls/ca.pem") && lines.iter().all(|line| !line.starts_with("ready")));
    }
}
