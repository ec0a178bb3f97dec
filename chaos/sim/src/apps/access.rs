//! Workload of users and ACLs. Admins create, rotate and delete them in any region, while a reader lists them in each.
//!
//! **Out of scope**  Checking (`check::apps::access`); logins and enforcement, since every client is a super user.

use super::Layout;
use super::connection::retry;
use super::rest::{Admin, LATE_EFFECT_MAX};
use super::runtime::App;
use crate::check::wrong_access;
use crate::history::apps::access::{ACL_VALUE, Change, Listing, Subject, Written};
use crate::options::NAMESPACE;
use crate::queue::{MS, SECOND};
use admin::Method;
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn users_path() -> String {
    format!("/admin/v2/meridian/users/{}", NAMESPACE.0)
}

fn acls_path() -> String {
    format!("/admin/v2/meridian/acls/{}/{}", NAMESPACE.0, NAMESPACE.1)
}

pub(super) async fn run(app: App, layout: Layout) {
    app.history().access.has_true_clocks = layout.options.has_true_clocks();
    let users = (0..4).map(|number| Subject::User(format!("user-{number}")));
    let acls = (0..6).map(|number| Subject::Acl { role: format!("role-{number}"), denies: number > 1 });
    let subjects: Vec<Subject> = users.chain(acls).collect();
    for subject in subjects.iter().step_by(2) {
        change(&app, &layout, subject, false).await;
    }
    app.begin_faults().await;

    for region in 0..layout.regions {
        let reader = app.clone();
        app.spawn("reader of users and ACLs", async move {
            loop {
                let listing = list(&reader, region).await;
                reader.history().access.listings.push(listing);
                reader.pause(SECOND).await;
            }
        });
    }
    let admins =
        subjects.into_iter().map(|one| app.spawn("tenant admin", administer(app.clone(), layout.clone(), one)));
    app.join(admins.collect()).await;
    app.wait_for_healing().await;
    if app.history().access.changes.iter().any(|change| change.confirmed_step.is_none()) {
        app.sleep(LATE_EFFECT_MAX).await;
    }
    app.wait_for(async || divergence(&app, &layout).await).await;
}

/// Makes few changes, since a later one would repair the loss of an earlier one.
async fn administer(app: App, layout: Layout, subject: Subject) {
    let count = app.range(1, 6);
    for _ in 0..count {
        app.sleep(app.range(10 * MS, 3 * layout.options.faults_for / (2 * count))).await;
        change(&app, &layout, &subject, app.percent(40)).await;
    }
}

async fn change(app: &App, layout: &Layout, subject: &Subject, deletes: bool) {
    let requests = match subject {
        Subject::User(name) if deletes => vec![(Method::Delete, format!("{}/{name}", users_path()), json!({}))],
        Subject::User(name) => vec![
            (Method::Post, format!("{}/{name}/rotate", users_path()), json!({ "overlapSeconds": 0 })),
            (Method::Put, format!("{}/{name}", users_path()), json!({})),
        ],
        Subject::Acl { role, denies } => {
            let verb = if deletes { "delete" } else { "create" };
            let effect = if *denies { "deny" } else { "allow" };
            let acl = json!({ "role": role, "resource": "topic", "name": "t", "operation": "read", "effect": effect });
            vec![(Method::Post, acls_path(), json!({ verb: [acl] }))]
        }
    };
    let region = app.index(layout.regions);
    let nodes = if app.percent(30) { 1 } else { layout.nodes };
    let admin = Admin { app: app.clone(), region, nodes };
    for (method, path, body) in requests {
        let request_step = app.step();
        let response = match admin.request(method, &path, &body.to_string()).await {
            Ok(response) if matches!((subject, response.status), (Subject::User(_), 404 | 409)) => continue,
            Ok(response) if response.status >= 300 => {
                return app.history().invalid.push(format!("{method:?} {path} was refused: {response:?}"));
            }
            outcome => outcome.ok(),
        };
        let written = match (subject, &response) {
            _ if deletes => Written::Deletion,
            (Subject::Acl { .. }, _) => Written::Value(ACL_VALUE.to_owned()),
            (Subject::User(_), None) => Written::UnknownSecret,
            (Subject::User(_), Some(response)) => {
                let user: Value = serde_json::from_slice(&response.body).unwrap_or_default();
                Written::Value(text(&user["secrets"][0]["id"]))
            }
        };
        let subject = subject.clone();
        let confirmed_step = response.map(|response| response.step);
        let change = Change { subject, written, region, is_on_first_node: nodes == 1, request_step, confirmed_step };
        app.history().confirmed += u64::from(confirmed_step.is_some());
        return app.history().access.changes.push(change);
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// Reads from the first node, because the views of two nodes lag by different times.
async fn list(app: &App, region: usize) -> Listing {
    let admin = Admin { app: app.clone(), region, nodes: 1 };
    let attempt = async || {
        let request_step = app.step();
        let mut values = BTreeSet::new();
        for user in items(&admin.attempt(Method::Get, &users_path(), "").await?["users"]) {
            let valid = items(&user["secrets"]).filter(|secret| secret["isValid"] == true);
            values.extend(valid.map(|secret| (Subject::User(text(&user["name"])), text(&secret["id"]))));
        }
        for acl in items(&admin.attempt(Method::Get, &acls_path(), "").await?["acls"]) {
            let subject = Subject::Acl { role: text(&acl["role"]), denies: acl["effect"] == "deny" };
            values.insert((subject, ACL_VALUE.to_owned()));
        }
        Ok(Listing { region, request_step, step: app.step(), values })
    };
    retry(app, attempt).await
}

/// `None` once all regions list the same, with every confirmed change.
async fn divergence(app: &App, layout: &Layout) -> Option<String> {
    let first = list(app, 0).await;
    for region in 1..layout.regions {
        let other = list(app, region).await;
        if let Some(value) = first.values.symmetric_difference(&other.values).next() {
            return Some(format!("only one of the regions 0 and {region} has {value:?}"));
        }
    }
    wrong_access(&app.history().access, &first, |_| true)
}
