//! The run-time parameters of a session.

use crate::backend;
use crate::error::{Error, sql_state};
use crate::request::{Binding, Request};
use crate::startup::Startup;
use base::NamespaceName;
use std::collections::BTreeMap;

/// Reported to every client, and not changed by `SET`.
pub const FIXED_SETTINGS: [(&str, &str); 12] = [
    ("server_version", "15.0"),
    ("server_version_num", "150000"),
    ("server_encoding", "UTF8"),
    ("client_encoding", "UTF8"),
    ("DateStyle", "ISO, MDY"),
    ("IntervalStyle", "postgres"),
    ("TimeZone", "UTC"),
    ("integer_datetimes", "on"),
    ("standard_conforming_strings", "on"),
    ("transaction_isolation", "read committed"),
    ("transaction_read_only", "on"),
    ("max_identifier_length", "255"),
];
const SETTINGS_MAX: usize = 64;
const SETTING_BYTES_MAX: usize = 1024;

type Values = BTreeMap<String, String>;

#[derive(Debug)]
pub(crate) struct Settings {
    database: NamespaceName,
    database_name: String,
    process_id: u32,
    startup: Values,
    session: Values,
    /// Until the transaction ends.
    pub local: Values,
}

impl Settings {
    pub(crate) fn new(startup: Startup, process_id: u32) -> Result<Self, Error> {
        startup.settings.iter().try_for_each(|(name, value)| check(name, value))?;
        Ok(Self {
            database: startup.namespace,
            database_name: startup.database,
            process_id,
            startup: startup.settings,
            session: Values::new(),
            local: Values::new(),
        })
    }

    /// Drivers such as JDBC send their time zone at login.
    pub(crate) fn warn_about_startup(&self, out: &mut Vec<u8>) {
        self.startup.iter().for_each(|(name, value)| warn_if_ignored(name, value, out));
    }

    pub(crate) fn set(&mut self, name: &str, value: &str, is_local: bool, out: &mut Vec<u8>) -> Result<(), Error> {
        check(name, value)?;
        self.local.remove(name);
        let values = if is_local { &mut self.local } else { &mut self.session };
        if name.len() + value.len() > SETTING_BYTES_MAX || (values.len() >= SETTINGS_MAX && !values.contains_key(name))
        {
            let reason =
                format!("a session has at most {SETTINGS_MAX} settings of {SETTING_BYTES_MAX} bytes; RESET some");
            return Err(Error::new(sql_state::LIMIT_EXCEEDED, reason));
        }
        warn_if_ignored(name, value, out);
        values.insert(name.to_owned(), value.to_owned());
        Ok(())
    }

    pub(crate) fn reset(&mut self, name: &str) {
        for values in [&mut self.session, &mut self.local] {
            values.retain(|own, _| name != "all" && own != name);
        }
    }

    pub(crate) fn request(&self, query: &str, binding: Binding) -> Request {
        let settings: Values =
            [&self.startup, &self.session, &self.local].into_iter().flat_map(Values::clone).collect();
        let mut path = settings.get("search_path").into_iter().flat_map(|path| path.split([',', ' ', '"']));
        let namespace = match path.find(|name| !["", "$user", "pg_catalog"].contains(name)) {
            Some(local) => format!("{}/{local}", self.database.tenant()),
            None => self.database.to_string(),
        };
        let timeout_ms = settings.get("statement_timeout").and_then(|text| milliseconds(text)).filter(|ms| *ms > 0);
        let postgres =
            Binding { settings, database: self.database_name.clone(), process_id: self.process_id, ..binding };
        Request { query: query.to_owned(), namespace, timeout_ms, postgres }
    }
}

fn warn_if_ignored(name: &str, value: &str, out: &mut Vec<u8>) {
    if name == "timezone" && !["utc", "etc/utc", "gmt"].contains(&value.to_lowercase().as_str()) {
        let reason = "the session's time zone is always UTC; convert times with t AT TIME ZONE 'zone'";
        backend::report(out, "WARNING", &Error::new(sql_state::WARNING, reason));
    }
}

fn check(name: &str, value: &str) -> Result<(), Error> {
    let letters = || value.to_lowercase().replace(['-', '_', '\''], "");
    let remedy = match name {
        "client_encoding" if !["utf8", "unicode", "sqlascii"].contains(&letters().as_str()) => "use UTF8",
        "statement_timeout" if milliseconds(value).is_none() => "use a duration such as '500ms' or '10s'",
        "meridian.lists" if !["json", "arrays"].contains(&value) => "use json or arrays",
        _ => return Ok(()),
    };
    Err(Error::new(sql_state::INVALID_PARAMETER_VALUE, format!("{name} cannot be \"{value}\"; {remedy}")))
}

fn milliseconds(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let units = [("", 1), ("ms", 1), ("s", 1000), ("min", 60_000), ("h", 3_600_000), ("d", 86_400_000)];
    number.parse::<u64>().ok()?.checked_mul(units.iter().find(|(name, _)| *name == unit.trim())?.1)
}
