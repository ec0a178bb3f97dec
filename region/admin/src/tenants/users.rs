//! Endpoints for the users that a tenant's admins manage (ADR 0046). A Meridian extension.
//!
//! **Tests**  `tests/users.rs`.

use crate::handler::access::is_operator;
use crate::handler::call::Call;
use crate::handler::record::{Edit, edit_record, no_tenant, put_json, transact};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use auth::{Password, SecretHashes, UserName};
use base::{NamespaceName, TenantName};
use meta_api::Compare;
use serde::Deserialize;
use serde_json::{Value, json as object};
use std::collections::BTreeMap;
use tenancy::{Authorization, SECRETS_MAX, USERS_DEFAULT_MAX, UserRecord, UserSecret, keys};

/// The users in one page, and in one request of a restore.
const PAGE_MAX: usize = 500;
const OVERLAP_DEFAULT_S: u32 = 24 * 3600;

/// Unknown keys are rejected, so that a misspelled one cannot leave a secret valid for longer.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
struct SecretRequest {
    expires_in_seconds: Option<u32>,
    overlap_seconds: Option<u32>,
}

fn user_of(context: &Context<'_>, call: &Call) -> Result<UserName, ApiError> {
    UserName::new(call.known_tenant(context)?, call.param("name")).map_err(ApiError::bad_value)
}

fn creator(call: &Call) -> &str {
    call.identity.as_ref().map_or("", |identity| identity.caller().role())
}

fn no_user(user: &UserName) -> ApiError {
    let tenant = user.tenant();
    let name = user.name();
    ApiError::new(404, format!("tenant {tenant} has no user {name}: see `meridian user list --tenant {tenant}`"))
}

fn existing<'a>(context: &'a Context<'_>, user: &UserName) -> Result<&'a UserRecord, ApiError> {
    context.directory().users().get(user).filter(|record| record.exists()).ok_or_else(|| no_user(user))
}

/// An unreadable record counts as absent, as it does at a login.
fn read(found: Option<&[u8]>) -> Option<UserRecord> {
    serde_json::from_slice(found?).ok()
}

/// With its valid secrets, and its newest one in any case.
fn describe(tenant: &TenantName, name: &str, record: &UserRecord, now_ms: u64) -> Value {
    let shown = record.secrets.iter().enumerate().filter(|(index, secret)| *index == 0 || secret.is_valid(now_ms));
    let secrets = shown.map(|(_, secret)| {
        object!({
            "id": secret.hashes.id(),
            "createdAt": secret.created_at,
            "expiresAt": secret.expires_at,
            "lastUsedAt": secret.last_used_at,
            "isValid": secret.is_valid(now_ms),
            "scramIterations": BTreeMap::from_iter(secret.hashes.mechanisms()),
        })
    });
    object!({
        "name": name,
        "role": format!("{tenant}.{name}"),
        "createdAt": record.created_at,
        "createdBy": record.created_by,
        "tags": record.tags(),
        "lastUsedAt": record.secrets.iter().filter_map(|secret| secret.last_used_at).max(),
        "secrets": secrets.collect::<Vec<_>>(),
    })
}

/// A backup has no revocations, so it gets the revoked secrets as ended ones.
fn for_backup(context: &Context<'_>, tenant: &TenantName, name: &str, mut record: UserRecord) -> Value {
    let revocations = context.directory().revocations();
    let now_ms = context.now.wall_ms;
    let user = UserName::new(tenant.clone(), name);
    let mut is_revoked = false;
    for secret in record.secrets.iter_mut().filter(|secret| secret.is_valid(now_ms)) {
        if user.as_ref().is_ok_and(|user| revocations.check(&secret.principal(user), now_ms).is_err()) {
            secret.expires_at = Some(0);
            is_revoked = true;
        }
    }
    object!({ "name": name, "record": record, "hasRevokedSecret": is_revoked })
}

/// With `records=true`, in the form that [`restore`] takes.
pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.known_tenant(context)?;
    let limit = call.limit(PAGE_MAX, PAGE_MAX)?;
    let now_ms = context.now.wall_ms;
    let users = context.directory().users();
    let mut later = users.after(&tenant, call.query_param("after").unwrap_or_default()).filter(|(_, one)| one.exists());
    let wants_records = call.flag("records");
    let page = Vec::from_iter(later.by_ref().take(limit).map(|(name, record)| match wants_records {
        true => for_backup(context, &tenant, name, record.clone()),
        false => describe(&tenant, name, record, now_ms),
    }));
    Ok(Step::Reply(json(&object!({ "users": page, "hasMore": later.next().is_some(), "total": users.count(&tenant) }))))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let user = user_of(context, &call)?;
    Ok(Step::Reply(json(&describe(user.tenant(), user.name(), existing(context, &user)?, context.now.wall_ms))))
}

/// Counts the `new` users against the quota from now on, so that concurrent requests cannot exceed it.
fn reserve(context: &Context<'_>, tenant: &TenantName, new: Vec<UserName>) -> Result<(), ApiError> {
    let users = context.directory().users();
    let now = context.now.mono;
    let max = context.directory().tenant(tenant).ok_or_else(no_tenant)?.max_users.unwrap_or(USERS_DEFAULT_MAX);
    let pending = &context.core.require_users().map_err(ApiError::bad_value)?.pending;
    let more = new.iter().filter(|user| pending.amount(now, tenant, user) == 0).count();
    if users.count(tenant) + pending.sum(now, tenant, |_| true) + more > max as usize {
        return Err(ApiError::limit_reached(format!(
            "tenant {tenant} has reached its limit maxUsers of {max}: delete users, or a super user raises it with `meridian \
             admin tenants update {tenant} --quota users=N`"
        )));
    }
    new.into_iter().for_each(|user| pending.hold_briefly(now, tenant, user, 1));
    Ok(())
}

pub(crate) fn create(context: &Context<'_>, call: Call) -> Next {
    let user = user_of(context, &call)?;
    let request = call.optional("user")?.unwrap_or_default();
    if context.core.authorization == Authorization::Off {
        let text = "this server enforces no permissions: set authentication_enabled and authorization_enabled";
        call.warnings.add("user without authorization", text);
    }
    let creator = creator(&call).to_owned();
    add_secret(context, user.clone(), request, move |context, found, secret| {
        if found.as_ref().is_some_and(UserRecord::exists) {
            return Err(ApiError::new(
                409,
                format!("user {user} already exists: `meridian user rotate` gives it a new secret"),
            ));
        }
        reserve(context, user.tenant(), vec![user.clone()])?;
        Ok(UserRecord::new(secret, &creator, found.as_ref()))
    })
}

pub(crate) fn rotate(context: &Context<'_>, call: Call) -> Next {
    let user = user_of(context, &call)?;
    let request: SecretRequest = call.optional("rotation")?.unwrap_or_default();
    let created_at = existing(context, &user)?.created_at;
    let overlap_ms = 1000 * u64::from(request.overlap_seconds.unwrap_or(OVERLAP_DEFAULT_S));
    add_secret(context, user.clone(), request, move |_, found, secret| {
        let record = found.filter(|record| record.exists() && record.created_at == created_at);
        record.ok_or_else(|| no_user(&user))?.rotated(secret, overlap_ms).ok_or_else(|| {
            let remedy = "wait until it has expired, or end all of them with an overlap of 0";
            ApiError::new(
                409,
                format!("user {user} has {SECRETS_MAX} secrets, and the oldest is still valid: {remedy}"),
            )
        })
    })
}

/// Generates a secret, hashes it in the thread pool, stores the result of `change`, and responds with the secret.
fn add_secret(
    context: &Context<'_>,
    user: UserName,
    request: SecretRequest,
    change: impl Fn(&Context<'_>, Option<UserRecord>, UserSecret) -> Result<UserRecord, ApiError> + Send + Sync + 'static,
) -> Next {
    if request.expires_in_seconds == Some(0) {
        return Err(ApiError::bad_value(
            "a secret must be valid for at least 1 s: for one that never expires, give no expiry",
        ));
    }
    let previous = context.directory().users().secrets(&user).next().map(|secret| &secret.hashes);
    let new = context.core.require_users().map_err(ApiError::bad_value)?.generator.generate(&user, previous);
    // Jobs take turns by the tenant of their namespace.
    let namespace = NamespaceName::new(user.tenant().as_str(), "-")?;
    Step::compute(
        namespace,
        move || (new.hashes(), new.text),
        move |_, (hashes, text)| {
            edit_record(keys::user_key(&user), move |context, found| {
                let now_ms = context.now.wall_ms;
                let expires_at = request.expires_in_seconds.map(|seconds| now_ms + 1000 * u64::from(seconds));
                let secret = UserSecret { created_at: now_ms, expires_at, last_used_at: None, hashes: hashes.clone() };
                let record = change(context, read(found), secret)?;
                let mut body = describe(user.tenant(), user.name(), &record, now_ms);
                body["secret"] = text.as_str().into();
                let compare = vec![(Compare::Exists { key: keys::tenant_key(user.tenant()) }, no_tenant())];
                Ok(Edit { compare, writes: vec![put_json(keys::user_key(&user), &record)?], response: json(&body) })
            })
        },
    )
}

/// Sets or removes a verifier for each mechanism in the body. As in Kafka, the first creates the user, and the last deletes it.
pub(crate) fn set_scram(context: &Context<'_>, call: Call) -> Next {
    let user = user_of(context, &call)?;
    let creator = creator(&call).to_owned();
    let changes: BTreeMap<String, Option<String>> =
        crate::handler::call::read(call.json()?, "map of mechanisms to verifiers")?;
    if changes.is_empty() {
        return Err(ApiError::bad_value("the body names no mechanism: give SCRAM-SHA-256 or SCRAM-SHA-512"));
    }
    if !context.core.knows_acls() {
        return Err(ApiError::bad_value(
            "a node of this region has an older version, which cannot read such a user: upgrade every node",
        ));
    }
    edit_record(keys::user_key(&user), move |context, found| {
        let found = read(found);
        let now_ms = context.now.wall_ms;
        let newest = found.as_ref().and_then(|record| record.secrets.first());
        let serial = now_ms.max(newest.map_or(0, |secret| secret.created_at + 1));
        let hashes = SecretHashes::with_scram(newest.map(|secret| &secret.hashes), &changes, serial);
        let status = if changes.values().all(Option::is_none) { 404 } else { 412 };
        let hashes = hashes.map_err(|reason| ApiError::new(status, format!("user {user} is unchanged: {reason}")))?;
        // The other mechanism's verifier is kept, and must not outlive its secret.
        let keeps_one = newest.filter(|secret| secret.hashes.mechanisms().any(|(name, _)| !changes.contains_key(name)));
        let expires_at = keeps_one.and_then(|secret| secret.expires_at);
        if expires_at.is_some_and(|at| at <= now_ms) && changes.values().any(Option::is_some) {
            return Err(ApiError::bad_value(format!(
                "the secret of user {user} has expired: set both mechanisms in one request, or delete the user first"
            )));
        }
        let secret = hashes.map(|hashes| UserSecret { created_at: now_ms, expires_at, last_used_at: None, hashes });
        let record = match (secret, found) {
            (None, found) => found.map(|record| record.deleted(now_ms)),
            (Some(secret), Some(record)) if record.exists() => record.rotated(secret, 0),
            (Some(secret), tombstone) => {
                reserve(context, user.tenant(), vec![user.clone()])?;
                Some(UserRecord::new(secret, &creator, tombstone.as_ref()))
            }
        };
        let compare = vec![(Compare::Exists { key: keys::tenant_key(user.tenant()) }, no_tenant())];
        let writes = vec![put_json(keys::user_key(&user), &record.ok_or_else(|| no_user(&user))?)?];
        Ok(Edit { compare, writes, response: no_content() })
    })
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
struct PasswordRequest {
    password: Option<String>,
    password_hash: Option<String>,
    hashing_algorithm: Option<String>,
    tags: Option<Vec<String>>,
}

/// Creates or changes a user. A new password ends its other secrets, an empty one ends all, and without one they stay.
pub(crate) fn set_password(context: &Context<'_>, call: Call) -> Next {
    let user = user_of(context, &call)?;
    let creator = creator(&call).to_owned();
    let PasswordRequest { password, password_hash, hashing_algorithm, tags } = call.required("password")?;
    let is_given = password.is_some() || password_hash.is_some();
    let password = match (password.as_deref().unwrap_or_default(), password_hash.as_deref().unwrap_or_default()) {
        ("", "") => Ok(None),
        (text, "") => Password::plain(text).map(Some),
        ("", hash) => Password::hashed(hash, hashing_algorithm.as_deref().unwrap_or("sha256")).map(Some),
        _ => Err("the body has a password and a hash: give one"),
    };
    let password = password.map_err(ApiError::bad_value)?;
    UserRecord::check_tags(tags.as_deref().unwrap_or_default()).map_err(ApiError::bad_value)?;
    let new = context.core.require_users().map_err(ApiError::bad_value)?.generator.generate(&user, None);
    if !context.core.knows_passwords() {
        return Err(ApiError::bad_value(
            "a node of this region has an older version, which refuses such a user: upgrade every node",
        ));
    }
    if call.flag("dryRun") {
        return Ok(Step::Reply(no_content()));
    }
    let current = context.directory().users().secrets(&user).next().map(|secret| secret.hashes.clone());
    let hash = move || match password {
        Some(password) => {
            (current.filter(|own| own.password().is_some_and(|own| own.is(&password))), new.into_password(&password))
        }
        None => (None, new.hashes()),
    };
    Step::compute(NamespaceName::new(user.tenant().as_str(), "-")?, hash, move |_, (same, hashes)| {
        edit_record(keys::user_key(&user), move |context, found| {
            let now_ms = context.now.wall_ms;
            let secret =
                UserSecret { created_at: now_ms, expires_at: None, last_used_at: None, hashes: hashes.clone() };
            // Setting the same password again must not close the user's connections.
            let is_same = |own: &UserSecret| own.expires_at.is_none() && Some(&own.hashes) == same.as_ref();
            let mut record = match read(found) {
                Some(record) if record.secrets.first().is_some_and(|own| !is_given || is_same(own)) => record,
                Some(record) if record.exists() => record.rotated(secret, 0).ok_or_else(|| no_user(&user))?,
                tombstone => {
                    reserve(context, user.tenant(), vec![user.clone()])?;
                    UserRecord::new(secret, &creator, tombstone.as_ref())
                }
            };
            if let Some(tags) = &tags {
                record.set_tags(tags, now_ms);
            }
            let compare = vec![(Compare::Exists { key: keys::tenant_key(user.tenant()) }, no_tenant())];
            Ok(Edit { compare, writes: vec![put_json(keys::user_key(&user), &record)?], response: no_content() })
        })
    })
}

pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    let user = user_of(context, &call)?;
    edit_record(keys::user_key(&user), move |context, found| {
        let tombstone =
            read(found).filter(UserRecord::exists).ok_or_else(|| no_user(&user))?.deleted(context.now.wall_ms);
        Ok(Edit {
            compare: Vec::new(),
            writes: vec![put_json(keys::user_key(&user), &tombstone)?],
            response: no_content(),
        })
    })
}

/// Adds the users of a backup. One that exists or was deleted stays as it is, so no ended secret returns.
pub(crate) fn restore(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.known_tenant(context)?;
    let records: BTreeMap<String, UserRecord> = call.required("map of names to the records of users")?;
    if records.len() > PAGE_MAX {
        return Err(ApiError::bad_value(format!("a request restores at most {PAGE_MAX} users: send several")));
    }
    let mut compare = vec![Compare::Exists { key: keys::tenant_key(&tenant) }];
    let mut missing = Vec::new();
    let mut writes = Vec::new();
    let is_operator = is_operator(context, &call);
    for (name, mut record) in records {
        let user = UserName::new(tenant.clone(), &name).map_err(ApiError::bad_value)?;
        if !record.is_well_formed(context.now.wall_ms) {
            return Err(ApiError::bad_value(format!(
                "the record of user {user} is invalid or from the future: send it as it was listed"
            )));
        }
        if context.directory().users().get(&user).is_none() {
            if !is_operator {
                creator(&call).clone_into(&mut record.created_by);
            }
            compare.push(Compare::Absent { key: keys::user_key(&user) });
            writes.push(put_json(keys::user_key(&user), &record)?);
            missing.push(user);
        }
    }
    let response =
        json(&object!({ "missing": missing.len(), "names": Vec::from_iter(missing.iter().map(UserName::name)) }));
    if missing.is_empty() || call.flag("dryRun") {
        return Ok(Step::Reply(response));
    }
    context.core.require_users().map_err(ApiError::bad_value)?;
    // A super user's restore sets the tenant's quotas last, and they may be below its use.
    if !is_operator {
        reserve(context, &tenant, missing)?;
    }
    let changed = ApiError::new(503, format!("the users of tenant {tenant} have changed meanwhile: try again"));
    transact(compare, writes, changed, |_| Ok(Step::Reply(response)))
}
