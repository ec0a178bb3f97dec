//! Execution of admin commands: the main request, and any extra steps that a command needs.

use super::manifest;
use super::request::merge;
use super::show::OutputFormat;
use super::verbs::Action;
use super::{listings, messages, nodes, offload, recovery, services, show, tenants};
use client::admin::api::{Api, strings};
use client::admin::functions::Component::Function;
use client::admin::request::{Request, argument};
use client::admin::value::scalar;
use client::admin::{schema, yaml};
use client::clock::wall_ms;
use client::exit::Failure;
use client::http::encode;
use client::pulsar::full_topic;
use serde_json::{Value, json};
use std::time::Duration;

/// Interval between status polls of a long-running operation.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) async fn perform(
    api: &Api,
    action: Action,
    mut request: Request,
    form: OutputFormat,
) -> Result<(), Failure> {
    let form = if request.is("indent") && form == OutputFormat::Table { OutputFormat::Json } else { form };
    if let Some(file) = &request.file {
        request.body = Some(overlay(read_body(file, action)?, request.body.take()));
    }
    let response = match action {
        Action::Unsupported(reason) => return Err(Failure::with_code(64, reason)),
        Action::Worker(action) => return super::functions::perform(api, Function, action, &request, form).await,
        Action::Connector(kind, action) => return super::functions::perform(api, kind, action, &request, form).await,
        Action::Export => return manifest::export(api, &request, form).await,
        Action::Apply => return manifest::apply(api, &request, form).await,
        Action::Peek => return messages::peek(api, &request, form).await,
        Action::Entry => return messages::entry(api, &request, form).await,
        Action::Transactions => return listings::print_transactions(&api.send(&request).await?, form, wall_ms()),
        Action::Delayed => return listings::print_delayed(&api.send(&request).await?, form, wall_ms()),
        Action::ListGroups => return super::kafka_groups::list(api, &request, form).await,
        Action::DescribeGroup => return super::kafka_groups::describe(&api.send(&request).await?, form),
        Action::ResetOffsets => return super::kafka_groups::print_reset(&api.send(&request).await?, form),
        Action::List(columns) => return services::list(api, &request, columns, form).await,
        Action::DeleteRetained => services::delete_retained(api, &request).await?,
        Action::Usage => return super::usage::print(api, &request, form).await,
        Action::TenantMetrics => return super::tenant_views::metrics(api, &request, form).await,
        Action::TenantAudit => return super::tenant_views::audit(&api.send(&request).await?, form),
        Action::Stats => return super::stats::print(api, &request, form).await,
        Action::Nodes if form == OutputFormat::Table => return show::lines(&nodes::table(&api.send(&request).await?)),
        Action::Send | Action::Nodes => api.send(&request).await?,
        Action::SendSchema => match api.send(&request).await? {
            // The API nests the number: `{"version": {"version": 0}}`.
            nested if nested["version"].is_object() && form == OutputFormat::Table && term::is_terminal() => {
                nested["version"].clone()
            }
            response => response,
        },
        Action::Pick(key) => api.send(&request).await?[key].clone(),
        Action::Switch(on) => api.send(&Request { body: Some(json!(on)), ..request }).await?,
        Action::WriteRoleQuota => api.send(&super::role_quotas::with_patch(request)?).await?,
        Action::WriteTenant => tenants::write(api, request).await?,
        Action::Suspend(on) => {
            tenants::write(api, Request { body: Some(json!({ "suspended": on })), ..request }).await?
        }
        Action::ListClusters => list_clusters(api, &request).await?,
        Action::DeleteCluster => delete_cluster(api, &request).await?,
        Action::ClearBacklog => clear_backlog(api, &request).await?,
        Action::Offload => offload::trigger(api, &request).await?,
        Action::OffloadStatus => offload::status(api, &request).await?,
        Action::OffloadThresholds => offload::thresholds(api, &request).await?,
        Action::Recover => recovery::recover(api, &request).await?,
        Action::RecoverRegion => return super::lost_majority::recover(api, &request, form).await,
        Action::ListTopics => list_topics(api, &request.path, request.text("domain")).await?,
        Action::CreatePartitions => create_partitions(api, request).await?,
        Action::DeleteTopics => delete_topics(api, &request).await?,
        Action::LookUpPartitions => look_up_partitions(api, &request).await?,
        Action::Progress => progress(api, &request).await?,
        Action::Schemas => schemas(api, &request).await?,
    };
    show::print(&response, form)
}

/// `record`, with the keys of `given` overriding its own.
fn overlay(mut record: Value, given: Option<Value>) -> Value {
    merge(&mut record, given.unwrap_or_else(|| json!({})));
    record
}

fn read_body(file: &str, action: Action) -> Result<Value, Failure> {
    let text = yaml::read_text(file)?;
    let body = match action {
        Action::SendSchema => schema::request_body(file, &text),
        _ => yaml::read(&text, std::marker::PhantomData)
            .and_then(|body: Value| {
                body.is_object().then_some(body).ok_or_else(|| "expected an object with keys".to_owned())
            })
            .map_err(|error| yaml::explain(&text, error)),
    };
    body.map_err(|reason| Failure::config(format!("{file}: {reason}")))
}

async fn list_clusters(api: &Api, request: &Request) -> Result<Value, Failure> {
    let names = api.send(request).await?;
    if !request.is("current") {
        return Ok(names);
    }
    let own = &api.get("/admin/v2/brokers/configuration/runtime").await?["clusterName"];
    Ok(strings(&names).map(|name| if own == name { format!("{name}(*)") } else { name.to_owned() }).collect())
}

async fn delete_cluster(api: &Api, request: &Request) -> Result<Value, Failure> {
    let tenants = if request.is("all") { api.get("/admin/v2/tenants").await? } else { Value::Null };
    let path = |tenant: &str| format!("/admin/v2/tenants/{}", encode(tenant));
    let mut to_delete = Vec::new();
    for tenant in strings(&tenants) {
        if api.get(&path(tenant)).await?["allowedClusters"] == json!([request.text("cluster")]) {
            to_delete.push(tenant);
        }
    }
    if !to_delete.is_empty() && !request.is("yes") {
        term::confirm(
            &term::escape_controls(&format!("Delete the tenants {} with all their data?", to_delete.join(", "))),
            "--yes",
        )?;
    }
    for tenant in to_delete {
        api.send(&Request::new("DELETE", format!("{}?force=true", path(tenant)), None)).await?;
        term::error_line(&term::escape_controls(&format!("deleted tenant {tenant}")));
    }
    api.send(request).await
}

async fn clear_backlog(api: &Api, request: &Request) -> Result<Value, Failure> {
    if !request.is("yes") {
        term::confirm(&format!("Skip unconsumed messages in {}?", request.text("ns")), "--force")?;
    }
    api.send(request).await
}

/// `path` is the path for persistent topics; an empty `only` selects both domains.
async fn list_topics(api: &Api, path: &str, only: &str) -> Result<Value, Failure> {
    let mut names = Vec::new();
    for domain in ["persistent", "non-persistent"].into_iter().filter(|domain| only.is_empty() || only == *domain) {
        names.extend(strings(&api.get(&path.replacen("persistent", domain, 1)).await?).map(Value::from));
    }
    Ok(Value::Array(names))
}

async fn create_partitions(api: &Api, mut request: Request) -> Result<Value, Failure> {
    if let Some(properties) = request.local.get("properties") {
        request.body = Some(json!({ "partitions": request.body, "properties": properties }));
    }
    api.send(&request).await
}

async fn delete_topics(api: &Api, request: &Request) -> Result<Value, Failure> {
    let given = request.text("topic");
    let names: Vec<String> = match (request.is("regex"), request.is("list")) {
        (false, false) => return api.send(request).await,
        (true, true) => return Err(Failure::usage("give --regex or --from-file, not both")),
        (true, false) => matching(api, &full_topic(given)).await?,
        (false, true) => {
            yaml::read_text(given)?.lines().map(str::trim).filter(|line| !line.is_empty()).map(full_topic).collect()
        }
    };
    let paths: Result<Vec<String>, _> = names.iter().map(|name| argument("topic", name)).collect();
    for (done, path) in paths.map_err(Failure::usage)?.iter().enumerate() {
        let rebuild = if request.is("rebuild") { "&rebuild=true" } else { "" };
        let delete = Request::new("DELETE", format!("/admin/v2/{path}?force={}{rebuild}", request.is("force")), None);
        let (gone, left) = names.split_at(done);
        let with_progress =
            |failure: Failure| failure.hint(&format!("deleted: {}\nleft: {}", gone.join(" "), left.join(" ")));
        api.send(&delete).await.map_err(with_progress)?;
    }
    Ok(json!(names))
}

/// The topics of one namespace whose last part matches that of `pattern`.
async fn matching(api: &Api, pattern: &str) -> Result<Vec<String>, Failure> {
    let (front, last) = pattern.rsplit_once('/').unwrap_or_default();
    let (domain, namespace) = front.split_once("://").unwrap_or_default();
    let whole = regex::Regex::new(&format!("^{}/(?:{last})$", regex::escape(front))).map_err(Failure::usage)?;
    let names = api.get(&format!("/admin/v2/{domain}/{}", argument("ns", namespace).map_err(Failure::usage)?)).await?;
    Ok(strings(&names).filter(|name| whole.is_match(name)).map(str::to_owned).collect())
}

async fn look_up_partitions(api: &Api, request: &Request) -> Result<Value, Failure> {
    let topic = full_topic(request.text("topic"));
    let count = api.send(request).await?["partitions"].as_u64().filter(|count| *count > 0);
    let count = count.ok_or_else(|| Failure::refused(format!("{topic} has no partitions: use `topics lookup`")))?;
    let mut owners = json!({});
    for name in (0..count).map(|index| format!("{topic}-partition-{index}")) {
        let found = api.get(&format!("/lookup/v2/topic/{}", argument("topic", &name).map_err(Failure::usage)?)).await?;
        let owner = scalar(if found["brokerUrl"].is_null() { &found["brokerUrlTls"] } else { &found["brokerUrl"] });
        match request.is("sort") {
            true => merge(&mut owners[owner], json!([name])),
            false => owners[name] = json!(owner),
        }
    }
    Ok(owners)
}

async fn progress(api: &Api, request: &Request) -> Result<Value, Failure> {
    loop {
        let state = api.send(request).await?;
        match state["status"].as_str().filter(|_| request.is("wait")) {
            Some("RUNNING") => tokio::time::sleep(POLL_INTERVAL).await,
            Some("ERROR") => {
                return Err(Failure::refused(format!("the operation has failed: {}", scalar(&state["lastError"]))));
            }
            _ => return Ok(state),
        }
    }
}

async fn schemas(api: &Api, request: &Request) -> Result<Value, Failure> {
    match (request.is("all"), request.local.get("version")) {
        (false, _) => api.send(request).await,
        (true, None) => Ok(api.get(&format!("{}s", request.path)).await?["getSchemaResponses"].clone()),
        (true, Some(_)) => Err(Failure::usage("give --version or --all-version, not both")),
    }
}
