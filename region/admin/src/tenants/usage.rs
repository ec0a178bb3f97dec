//! Tenant usage in this region, as JSON or CSV.
//!
//! **Invariants**
//! - I1  records are read from the metadata store, not from this node's view, so totals are monotonic across nodes.

use crate::HttpResponse;
use crate::handler::call::Call;
use crate::handler::record::meta_error;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, text};
use crate::tenants::function_usage::FunctionUsage;
use api::usage::Usage;
use base::{NamespaceName, TenantName};
use meta_api::{MetaRequest, MetaResponse};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tenancy::keys;

const RECORDS_PER_PAGE: u32 = 1_000;
/// Where the counters of functions begin. Newer counters follow them, so that no column of the CSV moves.
const FUNCTIONS_COLUMN: usize = 14;

type Namespaces = BTreeMap<NamespaceName, Totals>;
type Tenants = BTreeMap<TenantName, Namespaces>;

/// The counters of topics and of functions.
#[derive(Clone, Copy, Default)]
struct Totals(Usage, FunctionUsage);

impl Totals {
    fn decode(record: &[u8]) -> Option<Self> {
        Some(Self(Usage::decode(record)?, serde_json::from_slice(record).ok()?))
    }

    fn fields(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.0.fields().take(FUNCTIONS_COLUMN).chain(self.1.fields()).chain(self.0.fields().skip(FUNCTIONS_COLUMN))
    }
}

impl std::ops::AddAssign for Totals {
    fn add_assign(&mut self, more: Self) {
        self.0 += more.0;
        self.1.include(more.1);
    }
}

#[derive(Clone, Copy)]
enum Format {
    Json,
    Csv,
}

/// One request's paged scan of the usage records.
struct UsageScan {
    /// `None` for all tenants.
    tenant: Option<TenantName>,
    format: Format,
    tenants: Tenants,
}

pub(crate) fn of_tenant(context: &Context<'_>, call: Call) -> Next {
    let tenant = call.known_tenant(context)?;
    let tenants = Tenants::from([(tenant.clone(), Namespaces::new())]);
    UsageScan { tenant: Some(tenant), format: format_of(&call)?, tenants }.read(None)
}

pub(crate) fn of_all(context: &Context<'_>, call: Call) -> Next {
    let tenants = context.directory().tenants().map(|(name, _)| (name.clone(), Namespaces::new())).collect();
    UsageScan { tenant: None, format: format_of(&call)?, tenants }.read(None)
}

fn format_of(call: &Call) -> Result<Format, ApiError> {
    match call.query_param("format").map(|word| word.trim().to_ascii_lowercase()).as_deref() {
        None | Some("" | "json") => Ok(Format::Json),
        Some("csv") => Ok(Format::Csv),
        Some(other) => Err(ApiError::bad_value(format!("format '{other:.32}' is unknown: write json or csv"))),
    }
}

impl UsageScan {
    fn read(mut self, after: Option<String>) -> Next {
        let prefix = self.tenant.as_ref().map_or_else(|| keys::USAGE.to_owned(), keys::usage_prefix);
        let request = MetaRequest::Range { prefix: prefix.clone(), after, limit: RECORDS_PER_PAGE }; // I1
        Step::meta(request, move |context, response| {
            let MetaResponse::Range { mut items, more } = response else { return Err(read_error(&prefix, response)) };
            for (key, record) in &items {
                let Some(((namespace, _), usage)) = keys::read_usage_key(key).zip(Totals::decode(&record.value)) else {
                    return Err(ApiError::new(500, format!("metadata record {key} is damaged: usage is not known")));
                };
                *self.tenants.entry(namespace.tenant().clone()).or_default().entry(namespace).or_default() += usage;
            }
            match items.pop().filter(|_| more) {
                Some((last, _)) => self.read(Some(last)),
                None => Ok(Step::Reply(self.respond(context))),
            }
        })
    }

    fn respond(&self, context: &Context<'_>) -> HttpResponse {
        let mut all = self.tenants.iter().map(|(tenant, namespaces)| shown(context, tenant, namespaces));
        match (self.format, &self.tenant) {
            (Format::Json, Some(_)) => json(&all.next()),
            (Format::Json, None) => json(&all.collect::<Vec<_>>()),
            (Format::Csv, _) => {
                let table = csv(context.directory().cluster_name().as_str(), &self.tenants);
                HttpResponse { content_type: "text/csv; charset=utf-8", ..text(table) }
            }
        }
    }
}

fn read_error(prefix: &str, response: MetaResponse) -> ApiError {
    match response {
        MetaResponse::Unavailable { reason } => ApiError::new(
            503,
            format!("usage cannot be read, the metadata store did not respond ({reason}): try again"),
        ),
        other => meta_error(prefix, other),
    }
}

fn shown(context: &Context<'_>, tenant: &TenantName, namespaces: &Namespaces) -> Value {
    let with_counters = |mut object: Value, usage: &Totals| {
        usage.fields().for_each(|(name, value)| object[name] = value.into());
        object
    };
    let directory = context.directory();
    let schemas = &context.core.schemas;
    let mut sum = Totals::default();
    let mut rows = Vec::new();
    for (namespace, usage) in namespaces {
        sum += *usage;
        let deleted = directory.namespace(namespace).is_none();
        let mut row = with_counters(json!({ "namespace": namespace.to_string(), "deleted": deleted }), usage);
        row["schemaBytes"] = schemas.usage_of_namespace(namespace).bytes.into();
        rows.push(row);
    }
    let region = directory.cluster_name();
    let deleted = directory.tenant(tenant).is_none();
    let mut all =
        with_counters(json!({ "tenant": tenant, "region": region, "deleted": deleted, "namespaces": rows }), &sum);
    all["schemaBytes"] = schemas.usage_of_tenant(tenant).bytes.into();
    all
}

/// One row for each namespace and no sums, so that every column can be added up.
fn csv(region: &str, tenants: &Tenants) -> String {
    let mut table = "region,tenant,namespace".to_owned();
    table.extend(Totals::default().fields().map(|(name, _)| format!(",{name}")));
    for (namespace, usage) in tenants.values().flatten() {
        table += "\r\n";
        table += &[region, namespace.tenant().as_str(), &namespace.to_string()].map(cell).join(",");
        table.extend(usage.fields().map(|(_, value)| format!(",{value}")));
    }
    table + "\r\n"
}

/// Names contain no commas or quotes, but may start like a spreadsheet formula.
fn cell(name: &str) -> String {
    if name.starts_with(['=', '+', '-', '@']) { format!("'{name}") } else { name.to_owned() }
}
