//! `meridian user`: creates, lists, rotates and deletes the users of a tenant.

use crate::admin::show::columns;
use crate::finding::one_line;
use auth::UserName;
use base::TenantName;
use client::admin::api::{Api, users_path};
use client::admin::request::Request;
use client::exit::Failure;
use client::http::HttpClient;
use client::runtime::block_on;
use parity::format_duration;
use serde_json::{Value, json};
use std::time::Duration;
use term::duration::{seconds, within};
use term::flags::AdminApiArgs;
use term::format::OutputArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum UserCommand {
    /// Create a user, and print its role and its secret
    #[command(
        after_help = "The secret is shown only once. The user has no permissions until its role is granted some.\n\n\
        Example:\n  meridian user create --tenant acme billing --expiry 90d"
    )]
    Create(SecretArgs),
    /// List users, with the expiry and the last use of their secrets
    #[command(after_help = "Example:\n  meridian user list --tenant acme")]
    List {
        #[command(flatten)]
        tenant: TenantArgs,
        /// Only this user
        name: Option<String>,
    },
    /// Give a user a new secret; its earlier ones expire after an overlap
    #[command(
        after_help = "For a leaked secret, give no overlap.\n\nExample:\n  meridian user rotate --tenant acme billing --overlap 0"
    )]
    Rotate {
        #[command(flatten)]
        secret: SecretArgs,
        /// How long the earlier secrets stay valid; 0 closes their connections now
        #[arg(long, value_name = "DURATION", default_value = "1d", value_parser = within(seconds, "0s", "100y"))]
        overlap: Duration,
    },
    /// Delete a user, and close its connections
    #[command(after_help = "The grants of its role stay.\n\nExample:\n  meridian user delete --tenant acme billing")]
    Delete(UserArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct TenantArgs {
    /// The tenant; the caller must be one of its admins, or a super user
    #[arg(long, value_name = "TENANT", value_parser = TenantName::parse)]
    tenant: TenantName,
    #[command(flatten)]
    api: AdminApiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct UserArgs {
    /// The user's name: letters, digits, - and _. Its role is TENANT.NAME
    name: String,
    #[command(flatten)]
    tenant: TenantArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct SecretArgs {
    /// Lifetime of the new secret: 1h, 90d, 1y [default: never expires]
    #[arg(long, value_name = "DURATION", value_parser = within(seconds, "1s", "100y"))]
    expiry: Option<Duration>,
    #[command(flatten)]
    user: UserArgs,
}

pub(crate) fn run(command: &UserCommand) -> Result<(), Failure> {
    match command {
        UserCommand::Create(secret) => block_on(add_secret(secret, None)),
        UserCommand::Rotate { secret, overlap } => block_on(add_secret(secret, Some(*overlap))),
        UserCommand::List { tenant, name } => block_on(list(tenant, name.as_deref())),
        UserCommand::Delete(user) => block_on(delete(user)),
    }
}

impl TenantArgs {
    fn api(&self) -> Result<Api, Failure> {
        let access = self.api.access()?;
        Ok(Api::new(HttpClient::new(access.web, access.caller)))
    }

    /// The user with this name or role, and its path.
    fn user(&self, name: &str) -> Result<(UserName, String), Failure> {
        let name = name.strip_prefix(&format!("{}.", self.tenant)).unwrap_or(name);
        let user = UserName::new(self.tenant.clone(), name).map_err(Failure::usage)?;
        Ok((user, format!("{}/{name}", users_path(&self.tenant))))
    }
}

async fn delete(UserArgs { tenant, name }: &UserArgs) -> Result<(), Failure> {
    let (user, path) = tenant.user(name)?;
    tenant.api()?.send(&Request::new("DELETE", path, None)).await?;
    let deleted = json!({ "name": user.name(), "role": user.to_string(), "deleted": true });
    tenant.output.print(&deleted, &format!("deleted user {user}"))
}

/// A rotation has an `overlap`.
async fn add_secret(args: &SecretArgs, overlap: Option<Duration>) -> Result<(), Failure> {
    let UserArgs { tenant, name } = &args.user;
    let (user, path) = tenant.user(name)?;
    let [expiry, overlap] = [args.expiry, overlap].map(|time| time.map(|time| time.as_secs()));
    let (method, path) = if overlap.is_some() { ("POST", format!("{path}/rotate")) } else { ("PUT", path) };
    let body = Some(json!({ "expiresInSeconds": expiry, "overlapSeconds": overlap }));
    let created = tenant.api()?.send(&Request::new(method, path, body)).await?;
    let rows = [
        ("role", text(&created["role"])),
        ("secret", text(&created["secret"])),
        ("expires", expiry_of(&created["secrets"][0])),
    ];
    tenant.output.print(&created, &columns(&rows.map(|(name, value)| [name.to_owned(), value])).join("\n"))?;
    let next = match overlap {
        Some(0) => "The earlier secrets are no longer valid.".to_owned(),
        Some(seconds) => format!("The earlier secrets expire within {}.", format_duration(1000 * seconds)),
        None => format!(
            "To grant permissions:\n  meridian admin namespaces grant-permission {}/NAMESPACE --role {user} --actions produce,consume",
            user.tenant()
        ),
    };
    term::terminal_note(&format!("The secret is not shown again. {next}"));
    Ok(())
}

async fn list(args: &TenantArgs, name: Option<&str>) -> Result<(), Failure> {
    let (api, query) = (args.api()?, format!("{}?", users_path(&args.tenant)));
    let users = match name {
        Some(name) => vec![api.get(&args.user(name)?.1).await?],
        None => {
            let first = api.get(&query).await?;
            // Many pages can exceed the tenant's rate of admin requests.
            api.with_retries(Duration::from_secs(10)).all_users(&query, first).await?
        }
    };
    let mut rows = vec![["ROLE", "CREATED BY", "SECRET ID", "ISSUED", "EXPIRES", "LAST USED"].map(str::to_owned)];
    for user in &users {
        rows.extend(user["secrets"].as_array().into_iter().flatten().map(|secret| {
            let [role, creator, id] = [&user["role"], &user["createdBy"], &secret["id"]].map(text);
            [role, creator, id, age_of(&secret["createdAt"]), expiry_of(secret), age_of(&secret["lastUsedAt"])]
        }));
    }
    args.output.print(&Value::from(users), &columns(&rows).join("\n"))
}

fn text(value: &Value) -> String {
    one_line(value.as_str().unwrap_or_default())
}

fn age_of(time: &Value) -> String {
    let age = time.as_u64().map(|at| client::clock::wall_ms().saturating_sub(at));
    age.map_or_else(|| "never".to_owned(), |age| format!("{} ago", format_duration(age)))
}

fn expiry_of(secret: &Value) -> String {
    match secret["expiresAt"].as_u64() {
        None => "never".to_owned(),
        Some(_) if secret["isValid"] == false => "expired".to_owned(),
        Some(at) => format!("in {}", format_duration(at.saturating_sub(client::clock::wall_ms()))),
    }
}
