//! Permissions, which are ACLs. A property of the namespace keeps their expressions, and is shown while the ACLs agree with it.

use crate::http::{Error, Result, encode, found, merged, pick, text};
use crate::pattern::{self, ALTERNATIVES_MAX, Names};
use crate::session::{Session, Vhost};
use crate::users;
use auth::UserName;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Followed by a role.
const PROPERTY: &str = "rabbitmq.permissions.";
/// The subscription of every queue.
const GROUP: &str = "amqp";
/// Each permission with an operation on topics that it allows.
const OPERATIONS: [(&str, &str); 4] =
    [("configure", "create"), ("configure", "delete"), ("write", "write"), ("read", "read")];

/// An ACL that allows.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rule {
    is_group: bool,
    operation: String,
    names: Names,
}

impl Rule {
    /// `None` for an ACL that is no part of a permission.
    fn of_acl(acl: &Value) -> Option<Self> {
        let is_group = acl["resource"] == "group";
        let operation = text(&acl["operation"]);
        let name = text(&acl["name"]);
        let names = match name {
            _ if acl["pattern"] == "prefixed" => Names::Prefix(name.to_owned()),
            "*" => Names::All,
            _ => Names::Exact(name.to_owned()),
        };
        let is_relevant = (acl["resource"] == "topic" || (is_group && name == GROUP))
            && acl["effect"] != "deny"
            && (operation == "all" || OPERATIONS.iter().any(|own| own.1 == operation));
        is_relevant.then(|| Self { is_group, operation: operation.to_owned(), names })
    }

    fn acl(&self, role: &str) -> Value {
        let (pattern, name) = match &self.names {
            Names::All => ("literal", "*"),
            Names::Exact(name) => ("literal", name.as_str()),
            Names::Prefix(prefix) => ("prefixed", prefix.as_str()),
        };
        let resource = if self.is_group { "group" } else { "topic" };
        json!({ "role": role, "resource": resource, "name": name, "pattern": pattern, "operation": self.operation })
    }
}

fn rules_of(expressions: &Value, vhost: &Vhost) -> Result<BTreeSet<Rule>> {
    let mut rules = BTreeSet::new();
    let mut causes = Vec::new();
    for (permission, operation) in OPERATIONS {
        let Some(all) = expressions[permission].as_str().and_then(pattern::parse) else {
            causes.push(format!(
                "'{permission}' is {:.200}, which ACLs cannot express; give up to {ALTERNATIVES_MAX} anchored names and \
                 prefixes, as in ^(orders|app\\..*)$",
                expressions[permission].to_string()
            ));
            continue;
        };
        if !all.is_empty() && matches!(operation, "read" | "delete") {
            rules.insert(Rule {
                is_group: true,
                operation: operation.to_owned(),
                names: Names::Exact(GROUP.to_owned()),
            });
        }
        let topics = all.iter().map(|names| names.topics(&vhost.namespace));
        rules.extend(topics.map(|names| Rule { is_group: false, operation: operation.to_owned(), names }));
    }
    causes.dedup();
    if causes.is_empty() { Ok(rules) } else { Err(Error::invalid(causes.join("\n"))) }
}

fn expressions_of(rules: &BTreeSet<Rule>) -> Value {
    let of = |operation: &str| {
        let own =
            rules.iter().filter(|rule| !rule.is_group && (rule.operation == operation || rule.operation == "all"));
        pattern::expression(Vec::from_iter(own.map(|rule| rule.names.queues())).iter())
    };
    json!({ "configure": of("create"), "write": of("write"), "read": of("read") })
}

/// By role.
async fn stored_rules(
    session: &Session,
    vhost: &Vhost,
    role: Option<&str>,
) -> Result<BTreeMap<String, BTreeSet<Rule>>> {
    let mut all = BTreeMap::<String, BTreeSet<Rule>>::new();
    let query = role.map_or_else(|| "?".to_owned(), |role| format!("?role={}", encode(role)));
    let mut add = |acl: &Value| -> Result<()> {
        if let Some(rule) = Rule::of_acl(acl) {
            all.entry(text(&acl["role"]).to_owned()).or_default().insert(rule);
        }
        Ok(())
    };
    session.visit(&vhost.path("meridian/acls", &query), "acls", &mut add).await?;
    Ok(all)
}

pub(crate) async fn has_acls(session: &Session, vhost: &Vhost, role: &str) -> Result<bool> {
    Ok(stored_rules(session, vhost, Some(role)).await?.contains_key(role))
}

async fn is_enforced(session: &Session, vhost: &Vhost) -> Result<bool> {
    Ok(session.get(&vhost.path("meridian/acls", "?limit=1")).await?["isEnforced"] == true)
}

/// Those of the tenant's users, or of the one with this name.
pub(crate) async fn list(session: &Session, vhost: &Vhost, name: Option<&str>) -> Result<Vec<Value>> {
    let wanted = name.map(|name| users::resolve(session, name)).transpose()?.map(|user| user.to_string());
    let properties = session.get(&vhost.properties()).await?;
    let is_enforced = is_enforced(session, vhost).await?;
    let mut all = stored_rules(session, vhost, wanted.as_deref()).await?;
    for role in properties.as_object().into_iter().flatten().filter_map(|(key, _)| key.strip_prefix(PROPERTY)) {
        all.entry(role.to_owned()).or_default();
    }
    all.retain(|role, _| {
        wanted.as_ref().is_none_or(|wanted| wanted == role)
            && UserName::of_role(role).is_some_and(|user| user.tenant() == vhost.namespace.tenant())
    });
    let shown = all.iter().map(|(role, rules)| {
        let written: Value = serde_json::from_str(text(&properties[format!("{PROPERTY}{role}")])).unwrap_or_default();
        let is_current = rules_of(&written, vhost).is_ok_and(|own| own == *rules || !is_enforced);
        let user = name.map_or_else(|| users::name_of(session, role), str::to_owned);
        merged(json!({ "user": user, "vhost": vhost.name }), if is_current { written } else { expressions_of(rules) })
    });
    Ok(shown.collect())
}

/// In one step.
async fn replace(session: &Session, vhost: &Vhost, role: &str, new: &BTreeSet<Rule>) -> Result<()> {
    let old = stored_rules(session, vhost, Some(role)).await?.remove(role).unwrap_or_default();
    if old != *new {
        let create: Value = new.difference(&old).map(|rule| rule.acl(role)).collect();
        let delete: Value = old.difference(new).map(|rule| rule.acl(role)).collect();
        session.send("POST", &vhost.path("meridian/acls", ""), &json!({ "create": create, "delete": delete })).await?;
    }
    Ok(())
}

/// Returns whether the user had a permission.
pub(crate) async fn delete(session: &Session, vhost: &Vhost, user: &UserName) -> Result<bool> {
    let role = user.to_string();
    if list(session, vhost, Some(role.as_str())).await?.is_empty() {
        return Ok(false);
    }
    replace(session, vhost, &role, &BTreeSet::new()).await?;
    session.delete(&vhost.path("namespaces", &format!("/property/{PROPERTY}{}", encode(&role)))).await.map(|_| true)
}

/// Whether a topic permission forbids some routing key, which no ACL can do.
pub(crate) fn restricts_keys(own: &Value) -> bool {
    own["read"] != ".*" || own["write"] != ".*"
}

/// A valid permission.
pub(crate) struct Change {
    pub vhost: Vhost,
    pub user: UserName,
    pub warnings: Vec<String>,
    expressions: Value,
    rules: BTreeSet<Rule>,
}

impl Change {
    pub(crate) fn check(session: &Session, vhost: &str, name: &str, given: &Value) -> Result<Self> {
        Self::new(session.vhost(vhost)?, users::resolve(session, name)?, given)
    }

    pub(crate) fn new(vhost: Vhost, user: UserName, given: &Value) -> Result<Self> {
        let name = user.unescaped();
        let rules = rules_of(given, &vhost)?;
        let tenant = vhost.namespace.tenant();
        if user.tenant() != tenant {
            return Err(Error::invalid(format!(
                "user {user} cannot use a virtual host of another tenant; name it {tenant}.{}",
                user.unescaped()
            )));
        }
        for rule in &rules {
            let acl = serde_json::from_value::<tenancy::acl::Acl>(rule.acl(&user.to_string()));
            acl.map_err(|error| Error::invalid(error.to_string()))?.check().map_err(Error::invalid)?;
        }
        let is_partial =
            |rule: &Rule| !rule.is_group && rule.names != Names::All && matches!(&*rule.operation, "read" | "write");
        let warning = rules.iter().any(is_partial).then(|| {
            format!("'write' and 'read' of user '{name}' in '{}' select queues, not exchanges; a binding needs 'read' on .*", vhost.name)
        });
        Ok(Self {
            vhost,
            user,
            warnings: Vec::from_iter(warning),
            expressions: pick(given, "configure write read"),
            rules,
        })
    }

    /// How many ACLs it adds, less those that it removes.
    pub(crate) async fn acl_growth(&self, session: &Session) -> Result<i64> {
        let role = self.user.to_string();
        let stored = found(stored_rules(session, &self.vhost, Some(role.as_str())).await)?.unwrap_or_default();
        Ok(self.rules.len() as i64 - stored.get(&role).map_or(0, BTreeSet::len) as i64)
    }

    pub(crate) fn property(&self) -> (String, String) {
        (format!("{PROPERTY}{}", self.user), self.expressions.to_string())
    }

    /// If a quota refuses the new ACLs, those that the permission no longer has still go.
    pub(crate) async fn apply(&mut self, session: &Session) -> Result<()> {
        let result = self.store(session).await;
        if let Err(Error { status: 412, .. }) = result {
            let role = self.user.to_string();
            let mut kept =
                stored_rules(session, &self.vhost, Some(role.as_str())).await?.remove(&role).unwrap_or_default();
            kept.retain(|rule| self.rules.contains(rule));
            replace(session, &self.vhost, &role, &kept).await?;
        }
        result
    }

    async fn store(&mut self, session: &Session) -> Result<()> {
        let role = self.user.to_string();
        let (key, value) = self.property();
        session.send("PUT", &self.vhost.properties(), &json!({ key: value })).await?;
        if is_enforced(session, &self.vhost).await? {
            return replace(session, &self.vhost, &role, &self.rules).await;
        }
        self.warnings.push(
            "this server enforces no permissions; enable authentication and authorization, and set them again"
                .to_owned(),
        );
        Ok(())
    }
}
