//! `meridian context`: named connection settings for regions.

use client::access::{AuthSettings, ClientConfig, ClientSettings, Contexts};
use exit::Failure;
use std::path::Path;
use term::flags::AuthArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ContextCommand {
    /// Add or replace a context; the first one becomes the current context
    Add(AddArgs),
    /// Set the current context, which applies unless flags or the environment override it
    Use {
        /// Its name
        name: String,
    },
    /// List all contexts; the current one has a star
    List,
    /// Remove a context
    Remove {
        /// Its name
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
    /// Its name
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
    let stored = &mut contexts.stored;
    match command {
        ContextCommand::List => {
            for (name, settings) in &stored.contexts {
                let star = if stored.current.as_ref() == Some(name) { '*' } else { ' ' };
                let addresses: Vec<&str> =
                    [&settings.service_url, &settings.admin_url].into_iter().flatten().map(String::as_str).collect();
                term::print_lossy(&format!("{star} {name}  {}", addresses.join("  ")));
            }
            return Ok(());
        }
        ContextCommand::Add(args) => {
            let settings = ClientSettings {
                service_url: args.service_url,
                admin_url: args.admin_url,
                auth: absolute(args.auth.into())?,
            };
            ClientConfig::check(&settings)?;
            stored.current.get_or_insert_with(|| args.name.clone());
            stored.contexts.insert(args.name, settings);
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

/// Makes file paths absolute, so that they work from any directory.
fn absolute(settings: AuthSettings) -> Result<AuthSettings, Failure> {
    let to_absolute = |file: Option<String>| match file {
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
