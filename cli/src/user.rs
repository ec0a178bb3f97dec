//! `meridian user`: creates, lists, rotates and deletes the users of a tenant.

use crate::admin::show::columns;
use crate::finding::{one_line, quoted, short_list};
use auth::UserName;
use base::{NamespaceName, TenantName};
use client::admin::api::{Api, strings, users_path};
use client::admin::request::Request;
use client::admin::value::ACTION_WORDS;
use client::exit::Failure;
use client::http::{HttpClient, encode};
use client::runtime::block_on;
use parity::format_duration;
use serde_json::{Value, json};
use std::time::Duration;
use term::duration::{seconds, within};
use term::flags::AdminApiArgs;
use term::format::OutputArgs;

/// The tenant of callers that administer none or all.
const DEFAULT_TENANT: &str = "public";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum UserCommand {
    /// Create a user, and print its role and its secret
    #[command(
        after_help = "The secret is shown only once. The user has no permissions until its role is granted some, as with --grant.\n\n\
        Examples:\n  meridian user create billing --grant acme/orders\n  meridian user create --tenant acme audit --expiry 90d"
    )]
    Create(CreateArgs),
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
    /// The tenant; the caller must be one of its admins, or a super user [default: the tenant in the other arguments, or the one
    /// that the caller administers, or public]
    #[arg(long, value_name = "TENANT", value_parser = TenantName::parse)]
    tenant: Option<TenantName>,
    #[command(flatten)]
    api: AdminApiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct UserArgs {
    /// The user's name: letters, digits, - and _. Its role is TENANT.NAME, which is accepted too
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

#[derive(Debug, clap::Args)]
pub(crate) struct CreateArgs {
    /// Let the user produce and consume in this namespace; may be repeated
    #[arg(long, value_name = "TENANT/NAMESPACE", value_parser = NamespaceName::parse)]
    grant: Vec<NamespaceName>,
    /// What --grant allows, separated by commas
    #[arg(long, value_name = "LIST", requires = "grant", value_delimiter = ',', default_value = "produce,consume",
          value_parser = clap::builder::PossibleValuesParser::new(ACTION_WORDS.split(' ')))]
    actions: Vec<String>,
    #[command(flatten)]
    secret: SecretArgs,
}

pub(crate) fn run(command: &UserCommand) -> Result<(), Failure> {
    match command {
        UserCommand::Create(args) => block_on(create(args)),
        UserCommand::Rotate { secret, overlap } => block_on(rotate(secret, *overlap)),
        UserCommand::List { tenant, name } => block_on(list(tenant, name.as_deref())),
        UserCommand::Delete(user) => block_on(delete(user)),
    }
}

impl TenantArgs {
    fn api(&self) -> Result<Api, Failure> {
        let access = self.api.access()?;
        Ok(Api::new(HttpClient::new(access.web, access.caller)))
    }

    /// `named` is the tenant that another argument implies.
    async fn resolve(&self, api: &Api, named: Option<&TenantName>) -> Result<TenantName, Failure> {
        match self.tenant.as_ref().or(named) {
            Some(tenant) => Ok(tenant.clone()),
            None => tenant_of_caller(&api.get("/admin/v2/meridian/console/caller").await?),
        }
    }

    /// The user with this name or role.
    async fn user(&self, api: &Api, name: &str, named: Option<&TenantName>) -> Result<UserName, Failure> {
        let of_role = UserName::of_role(name);
        let tenant = self.resolve(api, of_role.as_ref().map(UserName::tenant).or(named)).await?;
        let name = name.strip_prefix(&format!("{tenant}.")).unwrap_or(name);
        UserName::new(tenant, name).map_err(Failure::usage)
    }
}

fn tenant_of_caller(caller: &Value) -> Result<TenantName, Failure> {
    match strings(&caller["tenants"]).collect::<Vec<_>>()[..] {
        [] => TenantName::parse(DEFAULT_TENANT).map_err(Failure::usage),
        [only] => TenantName::parse(only).map_err(Failure::usage),
        ref several => Err(Failure::usage(format!(
            "the caller administers several tenants ({}): choose one with --tenant",
            one_line(&short_list(several))
        ))),
    }
}

fn path_of(user: &UserName) -> String {
    format!("{}/{}", users_path(user.tenant()), user.name())
}

fn permissions_path(namespace: &NamespaceName) -> String {
    format!("/admin/v2/namespaces/{}/{}/permissions", encode(namespace.tenant().as_str()), encode(namespace.local()))
}

async fn delete(UserArgs { tenant, name }: &UserArgs) -> Result<(), Failure> {
    let api = tenant.api()?;
    let user = tenant.user(&api, name, None).await?;
    api.send(&Request::new("DELETE", path_of(&user), None)).await?;
    let deleted = json!({ "name": user.name(), "role": user.to_string(), "deleted": true });
    tenant.output.print(&deleted, &format!("deleted user {user}"))
}

async fn create(CreateArgs { grant, actions, secret }: &CreateArgs) -> Result<(), Failure> {
    let UserArgs { tenant, name } = &secret.user;
    let api = tenant.api()?;
    let user = tenant.user(&api, name, grant.first().map(NamespaceName::tenant)).await?;
    // Checked first, so that a misspelt namespace leaves no user behind.
    for namespace in grant {
        if namespace.tenant() != user.tenant() {
            let rule = format!(
                "--grant {namespace}: the user {user} can have permissions only in the tenant {}",
                user.tenant()
            );
            return Err(Failure::usage(rule));
        }
        let found = api.get(&permissions_path(namespace)).await;
        found.map_err(|failure| failure.map_reason(|reason| format!("--grant {namespace}: {reason}")))?;
    }
    add_secret(&api, secret, &user, None).await?;
    let command = |namespace: &str| {
        let role = quoted(&user);
        let actions = actions.join(",");
        format!("meridian admin namespaces grant-permission {} --role {role} --actions {actions}", quoted(&namespace))
    };
    for namespace in grant {
        let path = format!("{}/{}", permissions_path(namespace), encode(&user.to_string()));
        let granted = api.send(&Request::new("POST", path, Some(json!(actions)))).await;
        let remedy = format!("The user was created. Grant its permissions with `{}`.", command(&namespace.to_string()));
        granted.map_err(|failure| failure.hint(&remedy))?;
    }
    if term::has_terminal_notes() {
        let (namespace, access) = match grant.first() {
            Some(first) => {
                (first.to_string(), format!("The user may {} in {}.", actions.join(" and "), short_list(grant)))
            }
            None => {
                let namespace = likely_namespace(&api, user.tenant()).await;
                let access = format!("The user has no new permissions. To grant some:\n  {}", command(&namespace));
                (namespace, access)
            }
        };
        term::terminal_note(&format!("The secret is not shown again. {access}\n{}", logins(&user, &namespace)));
    }
    Ok(())
}

/// The tenant's only namespace, or its `default`, or a placeholder.
async fn likely_namespace(api: &Api, tenant: &TenantName) -> String {
    let all = api.get(&format!("/admin/v2/namespaces/{}", encode(tenant.as_str()))).await.unwrap_or_default();
    let names: Vec<&str> = strings(&all).collect();
    let likely = names.iter().find(|name| names.len() == 1 || name.ends_with("/default"));
    likely.map_or_else(|| format!("{tenant}/NAMESPACE"), |name| (*name).to_owned())
}

/// The secret is left out, because standard output may have gone to a file to keep it off the screen.
fn logins(user: &UserName, namespace: &str) -> String {
    let login = format!("{user}@{namespace}");
    format!(
        "To log in with the secret:\n  \
         Pulsar  token SECRET, topics persistent://{namespace}/NAME\n  \
         Kafka   sasl.mechanism=SCRAM-SHA-256 sasl.username={login} sasl.password=SECRET\n          \
         security.protocol=SASL_PLAINTEXT, or SASL_SSL on a TLS port\n  \
         MQTT    user {login}, password SECRET\n  \
         AMQP    user {user}, password SECRET, virtual host {namespace}"
    )
}

async fn rotate(args: &SecretArgs, overlap: Duration) -> Result<(), Failure> {
    let UserArgs { tenant, name } = &args.user;
    let api = tenant.api()?;
    add_secret(&api, args, &tenant.user(&api, name, None).await?, Some(overlap)).await?;
    let earlier = match overlap.as_secs() {
        0 => "The earlier secrets are no longer valid.".to_owned(),
        seconds => format!("The earlier secrets expire within {}.", format_duration(1000 * seconds)),
    };
    term::terminal_note(&format!("The secret is not shown again. {earlier}"));
    Ok(())
}

/// Prints the new secret. A rotation has an `overlap`.
async fn add_secret(api: &Api, args: &SecretArgs, user: &UserName, overlap: Option<Duration>) -> Result<(), Failure> {
    let [expiry, overlap] = [args.expiry, overlap].map(|time| time.map(|time| time.as_secs()));
    let path = path_of(user);
    let (method, path) = if overlap.is_some() { ("POST", format!("{path}/rotate")) } else { ("PUT", path) };
    let body = Some(json!({ "expiresInSeconds": expiry, "overlapSeconds": overlap }));
    let created = api.send(&Request::new(method, path, body)).await?;
    let rows = [
        ("role", text(&created["role"])),
        ("secret", text(&created["secret"])),
        ("expires", expiry_of(&created["secrets"][0])),
    ];
    args.user.tenant.output.print(&created, &columns(&rows.map(|(name, value)| [name.to_owned(), value])).join("\n"))
}

async fn list(args: &TenantArgs, name: Option<&str>) -> Result<(), Failure> {
    let api = args.api()?;
    let users = match name {
        Some(name) => vec![api.get(&path_of(&args.user(&api, name, None).await?)).await?],
        None => {
            let query = format!("{}?", users_path(&args.resolve(&api, None).await?));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_tenant_is_the_callers_only_one_or_public() {
        let tenant = |tenants: &[&str]| tenant_of_caller(&json!({ "tenants": tenants })).map(|name| name.to_string());
        assert_eq!([tenant(&[]).unwrap(), tenant(&["acme"]).unwrap()], ["public", "acme"]);
        assert!(tenant(&["acme", "globex"]).unwrap_err().reason().contains("(acme, globex): choose one with --tenant"));
    }
}
