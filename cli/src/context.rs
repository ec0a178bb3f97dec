//! `meridian context`: named connection settings for regions.

use client::access::{AuthSettings, ClientConfig, ClientSettings, Contexts};
use client::exit::Failure;
use serde_json::{Value, json};
use std::path::Path;
use term::flags::AuthArgs;
use term::format::OutputArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ContextCommand {
    /// Add or replace a context; the first one becomes the current context
    Add(AddArgs),
    /// Set the current context, which applies unless flags or the environment override it
    Use {
        /// The context's name
        name: String,
    },
    /// List all contexts; the current one has a star
    List(OutputArgs),
    /// Remove a context
    Remove {
        /// The context's name
        name: String,
    },
}

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  meridian context add prod --service-url pulsar+ssl://broker.example.com:6651 \\\n    \
--admin-url https://broker.example.com:8443 --tls-trust-certs ca.pem --auth-token prod.jwt\n  \
meridian context use prod"
)]
pub(crate) struct AddArgs {
    /// The context's name
    name: String,
    /// Service URL, pulsar://host:port or pulsar+ssl://host:port
    #[arg(long, value_name = "URL")]
    service_url: Option<String>,
    /// Address of the admin API, http://host:port or https://host:port
    #[arg(long, value_name = "URL")]
    admin_url: Option<String>,
    #[command(flatten)]
    auth: AuthArgs,
}

/// Runs one command.
pub(crate) fn run(command: ContextCommand) -> Result<(), Failure> {
    let mut contexts = Contexts::open()?;
    match command {
        ContextCommand::List(output) => return list(&contexts, output),
        ContextCommand::Add(args) => {
            let settings = ClientSettings {
                service_url: args.service_url,
                admin_url: args.admin_url,
                auth: absolute(args.auth.into())?,
            };
            ClientConfig::check(&settings)?;
            contexts.stored.current.get_or_insert_with(|| args.name.clone());
            contexts.stored.contexts.insert(args.name, settings);
        }
        ContextCommand::Use { name } => {
            contexts.get(&name)?;
            contexts.stored.current = Some(name);
        }
        ContextCommand::Remove { name } => {
            contexts.get(&name)?;
            contexts.stored.contexts.remove(&name);
            contexts.stored.current = contexts.stored.current.filter(|current| *current != name);
        }
    }
    contexts.save()
}

/// Prints names and addresses, but no credentials.
fn list(contexts: &Contexts, output: OutputArgs) -> Result<(), Failure> {
    let row = |(name, ClientSettings { service_url, admin_url, .. }): (&String, &ClientSettings)| {
        let is_current = contexts.stored.current.as_ref() == Some(name);
        let addresses: Vec<&str> = [service_url, admin_url].into_iter().flatten().map(String::as_str).collect();
        let line = format!("{} {name}  {}", if is_current { '*' } else { ' ' }, addresses.join("  "));
        (json!({ "name": name, "current": is_current, "serviceUrl": service_url, "adminUrl": admin_url }), line)
    };
    let (values, lines): (Vec<Value>, Vec<String>) = contexts.stored.contexts.iter().map(row).unzip();
    if lines.is_empty() && !output.is_json() {
        term::error_line("there are no contexts: see `meridian context add --help`");
        return Ok(());
    }
    output.print(&Value::from(values), &lines.join("\n"))
}

/// Makes file paths absolute, so that they work from any directory.
fn absolute(settings: AuthSettings) -> Result<AuthSettings, Failure> {
    let to_absolute = |file: Option<String>| match file {
        Some(secret) if secret.starts_with(auth::SECRET_PREFIX) && !Path::new(&secret).exists() => {
            Ok(Some(format!("token:{secret}")))
        }
        Some(file) if !file.starts_with("token:") => {
            let path = std::path::absolute(Path::new(file.strip_prefix("file://").unwrap_or(&file)));
            path.map(|path| Some(path.display().to_string()))
                .map_err(|error| Failure::usage(format!("{file}: {error}")))
        }
        other => Ok(other),
    };
    Ok(AuthSettings {
        auth_token: to_absolute(settings.auth_token)?,
        tls_trust_certs: to_absolute(settings.tls_trust_certs)?,
        tls_cert: to_absolute(settings.tls_cert)?,
        tls_key: to_absolute(settings.tls_key)?,
        ..settings
    })
}
