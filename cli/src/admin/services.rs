//! Paged requests to the MQTT and AMQP services.

use super::show::{self, OutputFormat};
use crate::finding::one_line;
use client::admin::api::Api;
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use client::http::encode;
use serde_json::{Value, json};

const PAGE_ITEMS: usize = 1000;
/// One long name must not widen every row.
const CELL_CHARS_MAX: usize = 120;

async fn for_each_page(api: &Api, request: &Request, mut visit: impl FnMut(&Value)) -> Result<(), Failure> {
    let first = format!("{}{}limit={PAGE_ITEMS}", request.path, if request.path.contains('?') { '&' } else { '?' });
    let mut path = first.clone();
    loop {
        let page = api.send(&Request::new(request.method, path, None)).await?;
        visit(&page);
        let Some(next) = page["next"].as_str() else { return Ok(()) };
        path = format!("{first}&after={}", encode(next));
    }
}

pub(super) async fn list(api: &Api, request: &Request, columns: &str, form: OutputFormat) -> Result<(), Failure> {
    let mut items = Vec::new();
    let collect = |page: &Value| {
        items.extend(page["items"].as_array().into_iter().flatten().cloned());
        if page["truncated"] == true {
            term::error_line("the list is incomplete: it exceeds the limit of one response");
        }
    };
    for_each_page(api, request, collect).await?;
    if form != OutputFormat::Table || items.is_empty() {
        return show::print(&items.into(), form);
    }
    let columns = || columns.split(' ').filter_map(|column| column.split_once('='));
    let mut rows: Vec<Vec<String>> = vec![columns().map(|(title, _)| title.to_owned()).collect()];
    rows.extend(items.iter().map(|item| columns().map(|(_, key)| cell(&item[key])).collect()));
    show::lines(&show::columns(&rows))
}

fn cell(value: &Value) -> String {
    let text = match value {
        Value::Null => String::new(),
        Value::Array(items) => items.iter().map(scalar).collect::<Vec<_>>().join(","),
        other => scalar(other),
    };
    match text.chars().count() {
        0 => "-".to_owned(),
        1..=CELL_CHARS_MAX => one_line(&text),
        _ => one_line(&format!("{text:.CELL_CHARS_MAX$}…")),
    }
}

pub(super) async fn delete_retained(api: &Api, request: &Request) -> Result<Value, Failure> {
    let mut deleted = 0;
    for_each_page(api, request, |page| deleted += page["deleted"].as_u64().unwrap_or(0)).await?;
    Ok(json!({ "deleted": deleted }))
}
