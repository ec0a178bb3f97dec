//! Checks the tables in `docs/reference/permissions.md` against tables generated from the code.

use super::fixture::Fixture;
use crate::Method;
use crate::handler::access::Access;
use crate::router::routes::all;
use auth::{AuthMethod, Principal};
use base::{RegionName, SubscriptionName, TopicName};
use std::fmt::Write;
use tenancy::{Object, Operation, authorize};

const PAGE: &str = include_str!("../../../../docs/reference/permissions.md");

/// The columns: a role of the seeded region, and its title.
const ROLES: [(&str, &str); 5] = [
    ("super", "super user"),
    ("boss", "admin of the tenant"),
    ("producer", "`produce`"),
    ("consumer", "`consume`"),
    ("stranger", "any other role"),
];

/// The roles that `authorize` allows for each operation.
fn operations() -> String {
    let fixture = Fixture::seeded();
    let core = fixture.broker.core();
    let cluster = RegionName::parse("east").unwrap();
    let topic = TopicName::parse("persistent://acme/orders/t").unwrap();
    let subscription = SubscriptionName::parse("s").unwrap();
    let objects = [
        ("region", Object::Broker),
        ("cluster", Object::Cluster(&cluster)),
        ("tenant", Object::Tenant(topic.tenant())),
        ("namespace", Object::Namespace(topic.namespace())),
        ("topic", Object::Topic(&topic)),
        ("subscription", Object::Subscription(&topic, &subscription)),
        ("transactional id", Object::TransactionalId(topic.namespace(), "id")),
    ];
    let mut text = String::from("| operation | of a |");
    ROLES.iter().for_each(|(_, title)| write!(text, " {title} |").unwrap());
    text.push_str("\n|---|---|---|---|---|---|---|\n");
    for operation in Operation::ALL {
        let (kind, object) = objects.into_iter().find(|(_, object)| operation.applies_to(*object)).unwrap();
        write!(text, "| {operation:?} | {kind} |").unwrap();
        for (role, _) in ROLES {
            let principal = Principal::new(role, AuthMethod::Token);
            let may =
                authorize(&core.directory, Some((&principal).into()), &core.authorization, *operation, object).is_ok();
            text.push_str(if may { " yes |" } else { " |" });
        }
        text.push('\n');
    }
    text
}

/// The permission that each route requires.
fn routes() -> String {
    let mut text = String::from("| request | needs |\n|---|---|\n");
    for route in all() {
        let needs = match route.access {
            Access::Open => "nothing".to_owned(),
            Access::Metrics => {
                "nothing; for [tenants' series](metrics.md#access) a super user or one of `metrics_roles`".to_owned()
            }
            Access::AnyRole => "any role".to_owned(),
            Access::On(operation, _) => format!("{operation:?}"),
        };
        let method = match route.method {
            Method::Get => "GET",
            Method::Put => "PUT",
            Method::Post => "POST",
            Method::Delete => "DELETE",
        };
        writeln!(text, "| `{method} /{}` | {needs} |", route.pattern).unwrap();
    }
    text
}

#[test]
fn the_permissions_doc_matches_the_code() {
    let missing: Vec<String> = [operations(), routes()].into_iter().filter(|table| !PAGE.contains(table)).collect();
    assert!(missing.is_empty(), "docs/reference/permissions.md lacks what the code has:\n\n{}", missing.join("\n"));
}
