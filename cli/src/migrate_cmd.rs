//! `meridian migrate`: its flags, as the options of the `migrate` crate.

mod amqp_url;
mod output;

use amqp_url::AmqpUrl;
use base::{NamespaceName, TenantName};
use client::access::{AuthSettings, ClientConfig, ClientSettings, Credentials, Security};
use client::admin::yaml::read_text;
use client::exit::Failure;
use migrate::{Filter, KafkaOptions, Mechanism, Options, Origin, RabbitOptions, SaslOptions};
use regex::Regex;
use std::path::PathBuf;
use term::flags::{AdminApiArgs, HEADING};
use term::format::OutputArgs;

const SOURCE: &str = "Source";

#[derive(Debug, clap::Args)]
pub(crate) struct MigrateArgs {
    /// Copy only this Pulsar tenant; repeatable
    #[arg(long, value_name = "NAME", value_parser = TenantName::parse)]
    tenant: Vec<TenantName>,
    /// Copy only this Pulsar namespace; repeatable
    #[arg(long, value_name = "TENANT/NAMESPACE", value_parser = NamespaceName::parse)]
    namespace: Vec<NamespaceName>,
    /// Copy only the topics, or the messages of the queues, whose whole name matches; repeatable
    #[arg(long, visible_alias = "queue", value_name = "REGEX", value_parser = migrate::pattern)]
    topic: Vec<Regex>,
    /// Leave out the topics, or the messages of the queues, whose whole name matches; repeatable
    #[arg(long, value_name = "REGEX", value_parser = migrate::pattern)]
    exclude: Vec<Regex>,
    /// The namespace that gets Kafka's topics or RabbitMQ's queues [default: public/default, or that of the virtual host]
    #[arg(long, value_name = "TENANT/NAMESPACE", value_parser = NamespaceName::parse)]
    into: Option<NamespaceName>,
    /// Print the plan, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Start without asking
    #[arg(short, long)]
    yes: bool,
    /// Finish when the target has caught up, instead of following the source
    #[arg(long)]
    once: bool,
    /// Before finishing, read both sides again and compare every message
    #[arg(long)]
    verify: bool,
    /// Continue although Kafka has deleted records that were not copied yet
    #[arg(long)]
    accept_gaps: bool,
    /// Move the waiting messages too, which REMOVES them from RabbitMQ [default: copy only the definitions]
    #[arg(long)]
    move_messages: bool,
    /// Also move quorum queues with a delivery limit, towards which RabbitMQ counts each interrupted move
    #[arg(long, requires = "move_messages")]
    accept_delivery_limits: bool,
    /// Partitions or queues to copy at the same time
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    source: SourceArgs,
    /// Address of the target, pulsar://host:port or pulsar+ssl://host:port [env: MERIDIAN_SERVICE_URL]
    /// [default: pulsar://127.0.0.1:6650]
    #[arg(long, help_heading = HEADING, value_name = "URL")]
    service_url: Option<String>,
    #[command(flatten)]
    target: AdminApiArgs,
}

#[derive(Debug, clap::Args)]
struct SourceArgs {
    /// The source: pulsar://, pulsar+ssl://, kafka:// or kafka+ssl://, and host:port of one or more brokers; or amqp:// or
    /// amqps://, and host:port/vhost
    #[arg(long, help_heading = SOURCE, value_name = "URL")]
    from: String,
    /// Pulsar's admin API or RabbitMQ's management API, http://host:port or https://host:port
    #[arg(long, help_heading = SOURCE, value_name = "URL")]
    from_admin: Option<String>,
    /// File with the token of a Pulsar super user or for Kafka's OAUTHBEARER, or token:… for the token itself
    #[arg(long, help_heading = SOURCE, value_name = "FILE")]
    from_auth_token: Option<String>,
    /// User for Kafka's SASL, for RabbitMQ, or for Pulsar's basic authentication
    #[arg(long, help_heading = SOURCE, value_name = "NAME", requires = "from_password_file", conflicts_with = "from_auth_token")]
    from_user: Option<String>,
    /// File with that user's password
    #[arg(long, help_heading = SOURCE, value_name = "FILE", requires = "from_user")]
    from_password_file: Option<String>,
    /// PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM [default: PLAIN, or OAUTHBEARER with its flags]
    #[arg(long, help_heading = SOURCE, value_name = "NAME", value_parser = Mechanism::parse)]
    from_sasl_mechanism: Option<Mechanism>,
    /// Token endpoint for Kafka's OAUTHBEARER; --from-user and --from-password-file give the client's ID and secret
    #[arg(long, help_heading = SOURCE, value_name = "URL", requires = "from_user")]
    from_oauth_endpoint: Option<String>,
    /// Scope to request from that endpoint
    #[arg(long, help_heading = SOURCE, value_name = "SCOPE", requires = "from_oauth_endpoint")]
    from_oauth_scope: Option<String>,
    /// CA certificates for verifying that endpoint [default: the system trust store]
    #[arg(long, help_heading = SOURCE, value_name = "FILE", requires = "from_oauth_endpoint")]
    from_oauth_trust_certs: Option<PathBuf>,
    /// Extension of an OAUTHBEARER login, such as logicalCluster=lkc-123; repeatable
    #[arg(long, help_heading = SOURCE, value_name = "NAME=VALUE")]
    from_sasl_extension: Vec<String>,
    /// CA certificates for verifying the source [default: the system trust store]
    #[arg(long, help_heading = SOURCE, value_name = "FILE")]
    from_tls_trust_certs: Option<String>,
    /// Client certificate for the source
    #[arg(long, help_heading = SOURCE, value_name = "FILE")]
    from_tls_cert: Option<String>,
    /// Private key of that certificate [default: in the same file]
    #[arg(long, help_heading = SOURCE, value_name = "FILE", requires = "from_tls_cert")]
    from_tls_key: Option<String>,
    /// A Confluent schema registry to copy with its IDs; URL/contexts/.NAME selects a context
    #[arg(long, help_heading = SOURCE, value_name = "URL")]
    from_registry: Option<String>,
    /// File with USER:PASSWORD for the registry
    #[arg(long, help_heading = SOURCE, value_name = "FILE", requires = "from_registry")]
    from_registry_auth: Option<String>,
}

impl SourceArgs {
    /// The flags that only a Kafka source takes, and whether each is given.
    fn kafka_flags(&self) -> [(&'static str, bool); 4] {
        [
            ("--from-sasl-mechanism", self.from_sasl_mechanism.is_some()),
            ("--from-sasl-extension", !self.from_sasl_extension.is_empty()),
            ("--from-oauth-endpoint", self.from_oauth_endpoint.is_some()),
            ("--from-registry", self.from_registry.is_some()),
        ]
    }

    fn sasl(&self, user_and_password: Option<(String, String)>) -> SaslOptions {
        SaslOptions {
            mechanism: self.from_sasl_mechanism,
            user_and_password,
            token: self.from_auth_token.clone(),
            token_endpoint: self.from_oauth_endpoint.clone(),
            token_endpoint_trust: self.from_oauth_trust_certs.clone(),
            scope: self.from_oauth_scope.clone(),
            extensions: self.from_sasl_extension.clone(),
        }
    }
}

pub(crate) fn run(args: MigrateArgs) -> Result<(), Failure> {
    let origin = origin(&args)?;
    let printer = output::Printer::new(&origin, args.output.is_json(), args.dry_run, args.yes);
    let urls =
        ClientSettings { service_url: args.service_url, admin_url: args.target.admin_url, ..ClientSettings::default() };
    let options = Options {
        origin,
        target: args.target.connection.access(urls)?,
        filter: Filter { tenants: args.tenant, namespaces: args.namespace, topics: args.topic, excluded: args.exclude },
        jobs: args.jobs.into(),
        once: args.once,
        verify: args.verify,
        accept_gaps: args.accept_gaps,
    };
    client::runtime::block_on(Box::pin(migrate::run(&options, &printer)))?
        .map_or(Ok(()), |status| printer.result(&status))
}

fn read_secret(file: Option<&str>) -> Result<Option<String>, Failure> {
    Ok(file.map(read_text).transpose()?.map(|text| text.trim_end_matches(['\r', '\n']).to_owned()))
}

/// The target's credentials, which may come from a context or the environment, never reach the source.
fn origin(args: &MigrateArgs) -> Result<Origin, Failure> {
    let MigrateArgs { source, tenant, namespace, into, .. } = args;
    let (scheme, servers) = source.from.trim().split_once("://").unwrap_or_default();
    let auth = AuthSettings {
        auth_token: source.from_auth_token.clone(),
        tls_trust_certs: source.from_tls_trust_certs.clone(),
        tls_cert: source.from_tls_cert.clone(),
        tls_key: source.from_tls_key.clone(),
        ..AuthSettings::default()
    };
    let login = source.from_user.clone().zip(read_secret(source.from_password_file.as_deref())?);
    match scheme.to_ascii_lowercase().as_str() {
        "amqp" => rabbitmq(args, AmqpUrl::parse(servers)?, Security::Plaintext, auth, login),
        "amqps" => rabbitmq(args, AmqpUrl::parse(servers)?, Security::Tls, auth, login),
        _ if args.move_messages => Err(Failure::usage("--move-messages is for a source with amqp:// or amqps://")),
        scheme @ ("pulsar" | "pulsar+ssl") => {
            let mut foreign = source.kafka_flags().into_iter().chain([("--into", into.is_some())]);
            if let Some((flag, _)) = foreign.find(|(_, is_given)| *is_given) {
                return Err(Failure::usage(format!("{flag} is for a Kafka source")));
            }
            let admin = source
                .from_admin
                .clone()
                .ok_or_else(|| Failure::usage("a Pulsar source needs --from-admin http://HOST:8080"))?;
            let settings =
                ClientSettings { service_url: Some(format!("{scheme}://{servers}")), admin_url: Some(admin), auth };
            let mut access = ClientConfig::of(vec![settings])?;
            if let Some((user, password)) = login {
                access.caller.auth = Credentials::Basic { user, password };
            }
            Ok(Origin::Pulsar(access))
        }
        scheme @ ("kafka" | "kafka+ssl") => {
            if !tenant.is_empty() || !namespace.is_empty() || source.from_admin.is_some() {
                let rule = "--tenant, --namespace and --from-admin are for a Pulsar source";
                return Err(Failure::usage(rule).hint("--into names the namespace for Kafka's topics"));
            }
            // The brokers' token must not reach the registry.
            let auth = AuthSettings { auth_token: None, ..auth };
            let mut caller = ClientConfig::of(vec![ClientSettings { auth, ..ClientSettings::default() }])?.caller;
            if let Some(text) = read_secret(source.from_registry_auth.as_deref())? {
                let (user, password) = text
                    .split_once(':')
                    .ok_or_else(|| Failure::config("--from-registry-auth must contain USER:PASSWORD"))?;
                caller.auth = Credentials::Basic { user: user.to_owned(), password: password.to_owned() };
            }
            Ok(Origin::Kafka(Box::new(KafkaOptions {
                bootstrap: servers.to_owned(),
                uses_tls: scheme == "kafka+ssl",
                caller,
                sasl: source.sasl(login),
                registry_url: source.from_registry.clone(),
                namespace: into
                    .clone()
                    .map_or_else(|| NamespaceName::new("public", "default"), Ok)
                    .map_err(Failure::usage)?,
            })))
        }
        _ => Err(Failure::usage(
            "--from must start with pulsar://, pulsar+ssl://, kafka://, kafka+ssl://, amqp:// or amqps://",
        )),
    }
}

fn rabbitmq(
    args: &MigrateArgs,
    url: AmqpUrl,
    security: Security,
    auth: AuthSettings,
    login: Option<(String, String)>,
) -> Result<Origin, Failure> {
    let source = &args.source;
    let has_filter = !args.topic.is_empty() || !args.exclude.is_empty();
    let foreign = [
        ("--tenant", !args.tenant.is_empty()),
        ("--namespace", !args.namespace.is_empty()),
        ("--verify", args.verify),
        ("--accept-gaps", args.accept_gaps),
        ("--from-auth-token", source.from_auth_token.is_some()),
    ];
    if let Some((flag, _)) = foreign.into_iter().chain(source.kafka_flags()).find(|(_, is_given)| *is_given) {
        return Err(Failure::usage(format!("{flag} is not for a RabbitMQ source")));
    }
    if has_filter && !args.move_messages {
        return Err(Failure::usage("--queue and --exclude select messages, so they need --move-messages"));
    }
    if source.from_admin.as_ref().is_some_and(|admin| admin.contains('@')) {
        return Err(Failure::usage("--from-admin takes no login; it uses that of --from or --from-user"));
    }
    let (user, password) = login.xor(url.login).ok_or_else(|| {
        Failure::usage("RabbitMQ needs one login: --from-user with --from-password-file, or USER:PASSWORD@ in --from")
    })?;
    let (port, scheme, admin_port) =
        if security == Security::Tls { (5671, "https", 15671) } else { (5672, "http", 15672) };
    let admin_url = source.from_admin.clone().or_else(|| Some(format!("{scheme}://{}:{admin_port}", url.host)));
    let mut management = ClientConfig::of(vec![ClientSettings { service_url: None, admin_url, auth }])?;
    management.caller.auth = Credentials::Basic { user: user.clone(), password: password.clone() };
    let own = || NamespaceName::parse(migrate::namespace_of(&url.virtual_host).as_deref().unwrap_or("public/default"));
    let namespace = args.into.clone().map_or_else(own, Ok).map_err(|error| {
        Failure::usage(format!("the virtual host's name is too long for a namespace: {error}"))
            .hint("choose one with --into")
    })?;
    Ok(Origin::RabbitMq(Box::new(RabbitOptions {
        address: format!("{}:{}", url.host, url.port.unwrap_or(port)),
        security,
        management,
        user,
        password,
        virtual_host: url.virtual_host,
        namespace,
        moves_messages: args.move_messages,
        accepts_delivery_limits: args.accept_delivery_limits,
    })))
}
