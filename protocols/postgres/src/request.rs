//! The body of `POST /admin/v2/sql` for a statement of a PostgreSQL client.
//!
//! The response is a ParameterDescription, a RowDescription, and a DataRow for each row.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Request {
    pub query: String,
    pub namespace: String,
    pub timeout_ms: Option<u64>,
    pub postgres: Binding,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Binding {
    /// The type OIDs of the parameters. One that is 0 or missing is inferred.
    pub types: Vec<u32>,
    /// In Base64. Without them, the statement is described and not executed.
    pub values: Option<Vec<Option<String>>>,
    pub value_formats: Vec<u16>,
    pub result_formats: Vec<u16>,
    /// What the session has set, by lower-case name.
    pub settings: BTreeMap<String, String>,
    /// The database that the client has named at login.
    #[serde(default)]
    pub database: String,
    /// The process ID that the client has received at login.
    #[serde(default)]
    pub process_id: u32,
    /// The names of its open cursors and portals.
    #[serde(default)]
    pub cursors: Vec<String>,
}

/// A single format code applies to all values.
pub fn is_binary(formats: &[u16], index: usize) -> bool {
    formats.get(if formats.len() == 1 { 0 } else { index }) == Some(&1)
}
