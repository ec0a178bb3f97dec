//! The caller of a query, and its settings.

use crate::{Result, quote_ident};
use postgres_wire::{Error, FIXED_SETTINGS, sql_state};
use std::collections::BTreeMap;

/// The settings that a session has without `SET`, apart from the fixed ones.
const DEFAULTS: [(&str, &str); 16] = [
    ("application_name", ""),
    ("bytea_output", "hex"),
    ("client_min_messages", "notice"),
    ("default_table_access_method", "heap"),
    ("default_tablespace", ""),
    ("default_transaction_isolation", "read committed"),
    ("default_transaction_read_only", "on"),
    ("extra_float_digits", "1"),
    ("is_superuser", "off"),
    ("jit", "off"),
    ("lc_collate", "C"),
    ("lc_ctype", "C.UTF-8"),
    ("max_index_keys", "32"),
    ("meridian.lists", "json"),
    ("statement_timeout", "0"),
    ("transaction_deferrable", "off"),
];

#[derive(Clone, Debug, Default)]
pub struct Session {
    /// The current database.
    pub tenant: String,
    /// The current schema: a namespace without its tenant.
    pub schema: String,
    pub role: String,
    /// The database as the client has named it at login.
    pub database: String,
    pub process_id: u32,
    /// What the session has set, by lower-case name.
    pub settings: BTreeMap<String, String>,
    pub cursors: Vec<String>,
}

impl Session {
    pub fn version() -> String {
        format!("PostgreSQL {} (Meridian {})", FIXED_SETTINGS[0].1, env!("CARGO_PKG_VERSION"))
    }

    pub fn setting(&self, name: &str) -> Result<String> {
        let found = self.all_settings().into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        let missing = || {
            Error::new(sql_state::INVALID_PARAMETER_VALUE, format!("there is no setting \"{name}\"; see pg_settings"))
        };
        found.map(|(_, value)| value).ok_or_else(missing)
    }

    pub(crate) fn all_settings(&self) -> Vec<(&str, String)> {
        let path = quote_ident(&self.schema);
        let mut all = BTreeMap::new();
        let mut in_order: Vec<(&str, &str)> = DEFAULTS.to_vec();
        in_order.extend(self.settings.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        in_order.extend(FIXED_SETTINGS);
        in_order.push(("search_path", &path));
        for (name, value) in in_order {
            all.insert(name.to_lowercase(), (name, value.to_owned()));
        }
        all.into_values().collect()
    }
}
