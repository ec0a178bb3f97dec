//! A list response, with RabbitMQ's parameters for filtering, sorting, columns and pages.

use crate::http::{Error, Request, Response, Result, text};
use regex::{Regex, RegexBuilder};
use serde_json::{Value, json};

pub(crate) const BYTES_MAX: usize = 32 << 20;
const REGEX_BYTES_MAX: usize = 1 << 20;
const COLUMNS_MAX: usize = 200;
const PAGE_SIZE_MAX: usize = 500;

#[derive(Default)]
pub(crate) struct Listing {
    name: Option<Regex>,
    columns: Vec<String>,
    sort: Option<String>,
    is_reversed: bool,
    /// Its number and size.
    page: Option<(usize, usize)>,
    /// With their sort keys. Text takes a tenth of the memory of values.
    rows: Vec<(Value, String)>,
    bytes: usize,
    total: usize,
}

fn at<'a>(item: &'a Value, path: &str) -> Option<&'a Value> {
    path.split('.').try_fold(item, |value, name| value.get(name))
}

pub(crate) fn too_long() -> Error {
    Error::invalid("the response would exceed 32 MiB; request one virtual host, or select with 'name' or 'columns'")
}

impl Listing {
    pub(crate) fn new(request: &Request) -> Result<Self> {
        let given = |name: &str| request.parameter(name).filter(|text| !text.is_empty());
        let number = |name: &str, max: usize| {
            let parsed = given(name).map(|text| text.parse::<usize>().ok().filter(|number| (1..=max).contains(number)));
            let rule = || Error::invalid(format!("the parameter '{name}' must be a number from 1 to {max}"));
            parsed.map(|number| number.ok_or_else(rule)).transpose()
        };
        let is_regex = request.flag("use_regex")?;
        let size = number("page_size", PAGE_SIZE_MAX)?.unwrap_or(100);
        let pattern = given("name").map(|name| if is_regex { name } else { regex::escape(&name) });
        let name =
            pattern.map(|text| RegexBuilder::new(&text).case_insensitive(true).size_limit(REGEX_BYTES_MAX).build());
        let columns = given("columns").unwrap_or_default();
        Ok(Self {
            name: name
                .transpose()
                .map_err(|error| Error::invalid(format!("the parameter 'name' is invalid: {error}")))?,
            columns: columns.split_terminator(',').take(COLUMNS_MAX).map(str::to_owned).collect(),
            sort: given("sort"),
            is_reversed: request.flag("sort_reverse")?,
            page: number("page", 1_000_000)?.map(|page| (page, size)),
            ..Self::default()
        })
    }

    /// Keeps the requested columns.
    pub(crate) fn select(&self, item: Value) -> Value {
        if self.columns.is_empty() {
            return item;
        }
        let mut selected = json!({});
        for (path, value) in self.columns.iter().filter_map(|path| Some((path, at(&item, path)?))) {
            *path.split('.').fold(&mut selected, |parent, name| &mut parent[name]) = value.clone();
        }
        selected
    }

    pub(crate) fn push(&mut self, item: Value) -> Result<()> {
        self.total += 1;
        if self.name.as_ref().is_none_or(|name| name.is_match(text(&item["name"]))) {
            let key =
                self.sort.as_ref().and_then(|path| at(&item, path)).filter(|key| key.is_number() || key.is_string());
            let key = key.cloned().unwrap_or_default();
            let row = (key, self.select(item).to_string());
            self.bytes += size_of_val(&row) + text(&row.0).len() + row.1.len();
            self.rows.push(row);
        }
        if self.bytes > BYTES_MAX { Err(too_long()) } else { Ok(()) }
    }

    pub(crate) fn extend(&mut self, all: impl IntoIterator<Item = Value>) -> Result<()> {
        all.into_iter().try_for_each(|item| self.push(item))
    }

    pub(crate) fn finish(mut self) -> Result<Response> {
        let number = |key: &Value| key.as_f64().unwrap_or(0.0);
        self.rows.sort_by(|(a, _), (b, _)| number(a).total_cmp(&number(b)).then_with(|| text(a).cmp(text(b))));
        if self.is_reversed {
            self.rows.reverse();
        }
        let (page, size) = self.page.unwrap_or((1, usize::MAX));
        let total = self.total;
        let filtered = self.rows.len();
        let rows: Vec<&str> = self.rows.iter().skip((page - 1) * size).take(size).map(|row| row.1.as_str()).collect();
        let count = rows.len();
        let pages = filtered.div_ceil(size);
        let mut body = format!("[{}]", rows.join(","));
        if page > pages.max(1) {
            return Err(Error::invalid(format!("page {page} is out of range: the list has {pages} pages")));
        }
        if self.page.is_some() {
            let counts = format!(r#""filtered_count":{filtered},"item_count":{count},"total_count":{total}"#);
            body = format!(r#"{{{counts},"items":{body},"page":{page},"page_count":{pages},"page_size":{size}}}"#);
        }
        Ok(Response { status: 200, location: None, body })
    }
}
