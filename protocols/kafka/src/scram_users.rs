//! DescribeUserScramCredentials and AlterUserScramCredentials, on the users of the login's tenant, through the admin API.
//!
//! **Tests**  `chaos/live/python/security/acls.py`.

use crate::errors::{self, Error};
use crate::scope::{Fallible, Scope};
use crate::task::{AdminMethod, Task};
use auth::{ScramHash, UserName};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::alter_user_scram_credentials_response::AlterUserScramCredentialsResult as Altered;
use kafka_protocol::messages::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResult as Described,
};
use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest as AlterRequest, AlterUserScramCredentialsResponse as AlterResponse,
    DescribeUserScramCredentialsRequest as DescribeRequest, DescribeUserScramCredentialsResponse as DescribeResponse,
};
use kafka_protocol::protocol::StrBytes;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// With Kafka's codes.
const MECHANISMS: [(i8, ScramHash); 2] = [(1, ScramHash::Sha256), (2, ScramHash::Sha512)];

/// A mechanism, and its new verifier.
type Change = Result<(&'static str, Option<String>), Error>;

fn users_path(scope: &Scope) -> String {
    format!("/admin/v2/meridian/users/{}", scope.namespace.tenant())
}

/// A name is not completed with the tenant, because ACLs for the short name would then not apply to the user.
fn user_path(scope: &Scope, role: &str, invalid: Code) -> Result<String, Error> {
    let tenant = scope.namespace.tenant();
    let user = UserName::of_role(role).filter(|user| user.tenant() == tenant).ok_or_else(|| {
        let rule = "where NAME has 1 to 64 letters, digits, hyphens or underscores";
        Error::new(
            invalid,
            format!("'{role:.200}' is not the name of a user of this tenant: use {tenant}.NAME, {rule}"),
        )
    })?;
    Ok(format!("{}/{}", users_path(scope), user.name()))
}

fn described(name: StrBytes, user: &Result<Value, Error>) -> Described {
    let (code, message) = errors::fields(user);
    let credentials = MECHANISMS.iter().filter_map(|(code, hash)| {
        let iterations = user.as_ref().ok()?["secrets"][0]["scramIterations"][hash.mechanism()].as_i64()?;
        Some(CredentialInfo::default().with_mechanism(*code).with_iterations(iterations.try_into().ok()?))
    });
    Described::default()
        .with_user(name)
        .with_error_code(code)
        .with_error_message(message)
        .with_credential_infos(credentials.collect())
}

fn all_users(scope: Scope, after: &str, mut found: Vec<Described>) -> Fallible<Vec<Described>> {
    scope.cluster_admin(AdminMethod::Get, format!("{}?after={after}", users_path(&scope)), Value::Null).and_then(
        move |page| {
            let Some(users) = page["users"].as_array() else { return Task::Done(Err(crate::scope::rejection(None))) };
            found.extend(
                users
                    .iter()
                    .filter_map(|user| Some(described(user["role"].as_str()?.to_owned().into(), &Ok(user.clone())))),
            );
            match users.last().and_then(|last| last["name"].as_str()).filter(|_| page["hasMore"] == true) {
                Some(last) => all_users(scope, last, found),
                None => Task::Done(Ok(found)),
            }
        },
    )
}

fn duplicate() -> Error {
    Error::new(Code::DuplicateResource, "the request names this user or its mechanism twice")
}

pub(crate) fn describe(scope: &Scope, request: DescribeRequest) -> Task<DescribeResponse> {
    let mut paths = BTreeMap::new();
    for user in request.users.into_iter().flatten() {
        let path = if paths.contains_key(&user.name) {
            Err(duplicate())
        } else {
            user_path(scope, &user.name, Code::ResourceNotFound)
        };
        paths.insert(user.name, path);
    }
    let named = paths.into_iter().map(|(name, path)| {
        let scope = scope.clone();
        Task::Done(path).and_then(move |path| scope.cluster_admin(AdminMethod::Get, path, Value::Null)).map(|user| {
            match user {
                Err(error) if error.kind == Code::ClusterAuthorizationFailed => Err(error),
                user => Ok(described(name, &user)),
            }
        })
    });
    let found = match named.len() {
        0 => all_users(scope.clone(), "", Vec::new()),
        _ => Task::all(named).map(|all| all.into_iter().collect()),
    };
    found.map(|found| {
        let (code, message) = errors::fields(&found);
        DescribeResponse::default()
            .with_error_code(code)
            .with_error_message(message)
            .with_results(found.unwrap_or_default())
    })
}

fn hash_of(code: i8) -> Result<ScramHash, Error> {
    let found = MECHANISMS.iter().find(|(own, _)| *own == code).map(|(_, hash)| *hash);
    found.ok_or_else(|| Error::new(Code::UnsupportedSaslMechanism, "use SCRAM-SHA-256 or SCRAM-SHA-512"))
}

/// The path and the body of the request that applies all of a user's changes.
fn change_request(scope: &Scope, role: &str, changes: Vec<Change>) -> Result<(String, Value), Error> {
    let count = changes.len();
    let body: BTreeMap<_, _> = changes.into_iter().collect::<Result<_, _>>()?;
    let path = user_path(scope, role, Code::UnacceptableCredential)?;
    if body.len() < count { Err(duplicate()) } else { Ok((path + "/scram", json!(body))) }
}

pub(crate) fn alter(scope: &Scope, request: AlterRequest) -> Task<AlterResponse> {
    let mut users: BTreeMap<StrBytes, Vec<Change>> = BTreeMap::new();
    for old in request.deletions {
        users.entry(old.name).or_default().push(hash_of(old.mechanism).map(|hash| (hash.mechanism(), None)));
    }
    for new in request.upsertions {
        let change = hash_of(new.mechanism).and_then(|hash| {
            let verifier = auth::scram_verifier(hash, &new.salted_password, &new.salt, new.iterations.cast_unsigned());
            Ok((hash.mechanism(), Some(verifier.map_err(|rule| Error::new(Code::UnacceptableCredential, rule))?)))
        });
        users.entry(new.name).or_default().push(change);
    }
    let results = users.into_iter().map(|(name, changes)| {
        let request = Task::Done(change_request(scope, &name, changes));
        let scope = scope.clone();
        request.and_then(move |(path, body)| scope.cluster_admin(AdminMethod::Post, path, body)).map(|outcome| {
            let (code, message) = errors::fields(&outcome);
            Altered::default().with_user(name).with_error_code(code).with_error_message(message)
        })
    });
    Task::all(results).map(|results| AlterResponse::default().with_results(results))
}
