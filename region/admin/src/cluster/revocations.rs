//! Token revocation endpoints. A Meridian extension.
//!
//! A revocation covers one token by its id (`jti`), or a subject's tokens, optionally only those issued before a time. It may
//! expire. An expired record is no longer listed, and the next new revocation replaces it.
//!
//! **Invariants**
//! - I1  the metadata holds at most [`ObjectLimit::Revocations`] records, including expired ones; concurrent writers may
//!   exceed that by one each.
//!
//! **Out of scope**  Rejecting tokens and closing connections (`broker::session`).

use crate::handler::call::Call;
use crate::handler::record::{Edit, edit_record, get_record, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use meta_api::{Compare, Write};
use serde::{Deserialize, Serialize};
use tenancy::object_limits::ObjectLimit;
use tenancy::{Revocation, RevocationTarget, keys};

/// The route of all revocation requests.
const PATTERN: &str = "admin/v2/meridian/revoked-tokens";
/// Longest id, subject or reason, in bytes.
const TEXT_BYTES_MAX: usize = 1024;

/// The request body. Unknown keys are rejected, so that a misspelled limit cannot revoke more than intended.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
struct RevokeRequest {
    id: Option<String>,
    subject: Option<String>,
    issued_before: Option<u64>,
    until: Option<u64>,
    reason: String,
}

/// A revocation as it is listed.
#[derive(Serialize)]
struct Listed {
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    #[serde(flatten)]
    record: Revocation,
}

/// The tokens that a request selects.
fn tokens(id: Option<&String>, subject: Option<&String>) -> Result<RevocationTarget, ApiError> {
    let given = |text: Option<&String>| text.filter(|text| !text.is_empty()).cloned();
    let tokens = match (given(id), given(subject)) {
        (Some(id), None) => RevocationTarget::Id(id),
        (None, Some(subject)) => RevocationTarget::Subject(subject),
        (Some(_), Some(_)) | (None, None) => {
            let reason = "name either the id of a token (its claim jti) or the subject whose tokens are meant";
            return Err(ApiError::bad_value(reason));
        }
    };
    let (RevocationTarget::Id(text) | RevocationTarget::Subject(text)) = &tokens;
    if auth::token_parts(text).is_ok_and(|(header, _)| header.contains("\"alg\"")) {
        let reason =
            "this is a token, not its id: `meridian token show` prints its claim jti; without one, revoke the subject";
        return Err(ApiError::bad_value(reason));
    }
    check_text("an id or a subject", text)?;
    Ok(tokens)
}

fn check_text(what: &str, text: &str) -> Result<(), ApiError> {
    if text.len() > TEXT_BYTES_MAX || text.chars().any(char::is_control) {
        let reason = format!("{what} has at most {TEXT_BYTES_MAX} bytes and no control characters");
        return Err(ApiError::bad_value(reason));
    }
    Ok(())
}

/// Describes the selected tokens for the audit log.
pub(crate) fn audit_object(call: &Call) -> Option<String> {
    if call.pattern != PATTERN {
        return None;
    }
    let body: RevokeRequest = call.optional("revocation").ok()?.unwrap_or_default();
    let id = body.id.as_ref();
    let subject = body.subject.as_ref();
    let from_query = |name: &str| call.query.get(name);
    Some(match tokens(id.or_else(|| from_query("id")), subject.or_else(|| from_query("subject"))).ok()? {
        RevocationTarget::Id(id) => format!("token {id}"),
        RevocationTarget::Subject(subject) => format!("tokens of {subject}"),
    })
}

pub(crate) fn list(context: &Context<'_>, _call: Call) -> Next {
    let active =
        context.directory().revocations().iter().filter(|(_, record)| !record.has_expired(context.now.wall_ms));
    let listed: Vec<Listed> = active
        .map(|(tokens, record)| {
            let (id, subject) = match tokens {
                RevocationTarget::Id(id) => (Some(id), None),
                RevocationTarget::Subject(subject) => (None, Some(subject)),
            };
            Listed { id, subject, record: Revocation { first_revoked_at: None, ..record.clone() } }
        })
        .collect();
    Ok(Step::Reply(json(&listed)))
}

pub(crate) fn revoke(context: &Context<'_>, call: Call) -> Next {
    let RevokeRequest { id, subject, issued_before, until, reason } = call.required("revocation")?;
    let tokens = tokens(id.as_ref(), subject.as_ref())?;
    check_text("a reason", &reason)?;
    let now_ms = context.now.wall_ms;
    let revoked_by = call.identity.as_ref().map(|identity| identity.caller().role().to_owned());
    let record = Revocation { revoked_at: now_ms, revoked_by, issued_before, until, reason, first_revoked_at: None };
    let own = call.identity.iter().map(|identity| &identity.principal);
    if own.into_iter().any(|own| record.covers(&tokens, own, now_ms)) && !call.flag("force") {
        let reason = "this would revoke the token used for this request, and perhaps the last one that could undo it: use \
             the token of another super user, or --force";
        return Err(ApiError::new(409, reason));
    }
    if record.has_expired(now_ms) {
        return Err(ApiError::bad_value("the revocation would end in the past: give a later time in 'until', or none"));
    }
    let key = keys::revoked_key(&tokens);
    let all = context.directory().revocations();
    let record = record.replacing(all.get(&tokens));
    let known = all.iter().any(|(own, _)| own == tokens);
    let ended = all.iter().find(|(_, record)| record.has_expired(now_ms)).map(|(tokens, _)| keys::revoked_key(&tokens));
    let max = context.core.accounts.limits().values[ObjectLimit::Revocations];
    match ended.filter(|_| !known) {
        Some(ended) => {
            get_record(ended.clone(), move |_, found| put(key, record, found.map(|found| (ended, found.version))))
        }
        // I1
        None if !known && all.len() >= max => {
            let reason = format!(
                "{max} revocations exist already: let some expire with 'until', revoke whole subjects instead of single \
                 tokens, or raise [limits] revocations"
            );
            Err(ApiError::bad_value(reason))
        }
        None => put(key, record, None),
    }
}

/// Writes the record, replacing an expired one if given.
fn put(key: String, record: Revocation, ended: Option<(String, u64)>) -> Next {
    edit_record(key.clone(), move |_, _| {
        let mut writes = vec![put_json(key.clone(), &record)?];
        let mut compare = Vec::new();
        if let Some((key, version)) = ended.clone() {
            let changed = ApiError::new(409, "Concurrent modification: another request is revoking tokens, try again");
            compare.push((Compare::Version { key: key.clone(), version }, changed));
            writes.push(Write::Delete { key });
        }
        Ok(Edit { compare, writes, response: no_content() })
    })
}

pub(crate) fn restore(_context: &Context<'_>, call: Call) -> Next {
    let tokens = tokens(call.query.get("id"), call.query.get("subject"))?;
    let key = keys::revoked_key(&tokens);
    edit_record(key.clone(), move |context, found| {
        // An unreadable record revokes everything that it names.
        let before = found.map(|bytes| serde_json::from_slice::<Revocation>(bytes).unwrap_or_default());
        if before.as_ref().is_none_or(Revocation::is_lifted) {
            let reason = match &tokens {
                RevocationTarget::Id(id) => format!("the token with the id '{id}' is not revoked"),
                RevocationTarget::Subject(subject) => format!("the tokens of '{subject}' are not revoked"),
            };
            return Err(ApiError::new(404, reason));
        }
        let write = match context.directory().tenants().any(|(_, tenant)| tenant.mirror.is_some()) {
            true => put_json(key.clone(), &Revocation::lifted(context.now.wall_ms).replacing(before.as_ref()))?,
            false => Write::Delete { key: key.clone() },
        };
        Ok(Edit { compare: Vec::new(), writes: vec![write], response: no_content() })
    })
}
