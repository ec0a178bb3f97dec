//! Errors with PostgreSQL's SQLSTATE codes.

use serde::{Deserialize, Serialize};

/// Named as in the appendix "Error Codes" of PostgreSQL's manual.
pub mod sql_state {
    pub const WARNING: &str = "01000";
    pub const PROTOCOL_VIOLATION: &str = "08P01";
    pub const FEATURE_NOT_SUPPORTED: &str = "0A000";
    pub const CARDINALITY_VIOLATION: &str = "21000";
    pub const DATA_EXCEPTION: &str = "22000";
    pub const INVALID_PARAMETER_VALUE: &str = "22023";
    pub const READ_ONLY: &str = "25006";
    pub const NO_ACTIVE_TRANSACTION: &str = "25P01";
    pub const INVALID_STATEMENT_NAME: &str = "26000";
    pub const INVALID_AUTHORIZATION: &str = "28000";
    pub const INVALID_PASSWORD: &str = "28P01";
    pub const INVALID_CURSOR_NAME: &str = "34000";
    pub const INVALID_CATALOG_NAME: &str = "3D000";
    pub const INSUFFICIENT_PRIVILEGE: &str = "42501";
    pub const SYNTAX_ERROR: &str = "42601";
    pub const UNDEFINED_COLUMN: &str = "42703";
    pub const UNDEFINED_OBJECT: &str = "42704";
    pub const UNDEFINED_TABLE: &str = "42P01";
    pub const DUPLICATE_CURSOR: &str = "42P03";
    pub const INSUFFICIENT_RESOURCES: &str = "53000";
    pub const OUT_OF_MEMORY: &str = "53200";
    pub const TOO_MANY_CONNECTIONS: &str = "53300";
    pub const LIMIT_EXCEEDED: &str = "54000";
    pub const QUERY_CANCELED: &str = "57014";
    pub const SYSTEM_ERROR: &str = "58000";
    pub const INTERNAL_ERROR: &str = "XX000";
}

const HTTP_STATUSES: [(u16, &str); 7] = [
    (401, sql_state::INVALID_PASSWORD),
    (403, sql_state::INSUFFICIENT_PRIVILEGE),
    (404, sql_state::UNDEFINED_TABLE),
    (429, sql_state::INSUFFICIENT_RESOURCES),
    (500, sql_state::INTERNAL_ERROR),
    (503, sql_state::SYSTEM_ERROR),
    (400, sql_state::SYNTAX_ERROR),
];
const REASON_BYTES_MAX: usize = 4096;

/// Also the body of an HTTP error response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Error {
    pub reason: String,
    pub sql_state: String,
}

impl Error {
    pub fn new(sql_state: &str, reason: impl ToString) -> Self {
        let mut reason = reason.to_string();
        reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
        Self { reason, sql_state: sql_state.to_owned() }
    }

    pub fn from_http(status: u16, reason: impl ToString) -> Self {
        let known = HTTP_STATUSES.iter().find(|(known, _)| *known == status);
        Self::new(known.map_or(sql_state::SYSTEM_ERROR, |(_, state)| state), reason)
    }

    pub fn unavailable(reason: impl ToString) -> Self {
        Self::new(sql_state::SYSTEM_ERROR, reason)
    }

    pub fn http_status(&self) -> u16 {
        HTTP_STATUSES.iter().find(|(_, state)| *state == self.sql_state).map_or(400, |(status, _)| *status)
    }

    pub(crate) fn protocol(reason: impl ToString) -> Self {
        Self::new(sql_state::PROTOCOL_VIOLATION, reason)
    }
}

impl std::fmt::Display for Error {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.reason)
    }
}

impl std::error::Error for Error {}
