//! The body of `POST /admin/v2/sql`.

use base::NamespaceName;
use postgres_wire::{Binding, Error, sql_state};
use serde::Deserialize;
use serde_json::Value;

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Request {
    pub query: String,
    namespace: Option<String>,
    pub max_rows: Option<usize>,
    pub timeout_ms: Option<u64>,
    #[serde(default)]
    pub parameters: Vec<Value>,
    /// Set for a client of the PostgreSQL port.
    pub postgres: Option<Binding>,
    /// The size of the body.
    #[serde(skip)]
    pub(crate) bytes: usize,
}

impl Request {
    pub fn parse(body: &[u8]) -> Result<Self, Error> {
        let request: Self =
            serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)).map_err(|error| {
                let reason = format!(r#"the body must be JSON in UTF-8, such as {{"query": "select 1"}}: {error}"#);
                Error::new(sql_state::SYNTAX_ERROR, reason)
            })?;
        Ok(Self { bytes: body.len(), ..request })
    }

    /// For names that are not fully qualified.
    pub fn namespace(&self) -> Result<NamespaceName, Error> {
        NamespaceName::parse(self.namespace.as_deref().unwrap_or("public/default"))
            .map_err(|error| Error::new(sql_state::INVALID_CATALOG_NAME, error))
    }

    /// Whether lists of scalars are sent as arrays, not as JSON.
    pub(crate) fn has_arrays(&self) -> bool {
        self.postgres
            .as_ref()
            .and_then(|binding| binding.settings.get("meridian.lists"))
            .is_some_and(|form| form == "arrays")
    }

    pub fn only_describes(&self) -> bool {
        self.postgres.as_ref().is_some_and(|binding| binding.values.is_none())
    }
}
