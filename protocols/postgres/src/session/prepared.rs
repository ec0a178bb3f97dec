//! Prepared statements and portals, and the limits on them.

use super::cursor::Cursor;
use crate::command::Command;
use crate::error::{Error, sql_state};
use crate::frontend::{Fields, HEADER_BYTES, message_size};
use crate::request::Binding;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

const BYTES_MAX: usize = 2 << 20;

#[derive(Debug)]
pub(super) struct Statement {
    pub command: Command,
    pub parameter_types: Vec<u32>,
    /// Of its first result. Clients decode all later ones with these.
    pub column_types: OnceLock<Vec<u32>>,
}

#[derive(Debug)]
pub(super) struct Portal {
    pub statement: Arc<Statement>,
    pub binding: Binding,
    pub result: Option<ResultSet>,
    /// Set by `DECLARE`. It has the rows, and `result` only describes them.
    pub cursor: Option<Cursor>,
}

/// A worker's response, as encoded messages.
#[derive(Debug)]
pub(super) struct ResultSet {
    pub parameters: Bytes,
    pub columns: Bytes,
    /// Those that are not sent yet.
    pub rows: Bytes,
}

impl ResultSet {
    pub(super) fn parse(mut rows: Bytes) -> Result<Self, Error> {
        let mut next = || match message_size(&rows, usize::MAX)? {
            // A copy, so that the response is freed with its last row.
            Some(size) => Ok(Bytes::copy_from_slice(&rows.split_to(size))),
            None => {
                Err(Error::unavailable("the worker's response is incomplete; run the server's version of the worker"))
            }
        };
        Ok(Self { parameters: next()?, columns: next()?, rows })
    }

    pub(super) fn check_types(self, statement: &Statement) -> Result<Self, Error> {
        let types = Fields(&self.columns[HEADER_BYTES..]).list(|fields| {
            fields.text()?;
            Fields(&fields.bytes(18)?[6..]).u32()
        })?;
        if *statement.column_types.get_or_init(|| types.clone()) != types {
            // Drivers recognize this text, and prepare the statement again.
            return Err(Error::new(sql_state::FEATURE_NOT_SUPPORTED, "cached plan must not change result type"));
        }
        Ok(self)
    }

    /// The next rows and their number. A limit of 0 is none.
    pub(super) fn take_rows(&mut self, limit: u32) -> (Bytes, u32) {
        let mut end = 0;
        let mut count = 0;
        while let Ok(Some(size)) = message_size(&self.rows[end..], usize::MAX)
            && (limit == 0 || count < limit)
        {
            end += size;
            count += 1;
        }
        (self.rows.split_to(end), count)
    }
}

/// Objects by name, each with its size.
#[derive(Debug)]
pub(super) struct Named<T> {
    objects: BTreeMap<String, (T, usize)>,
    bytes: usize,
    kind: &'static str,
    count_max: usize,
    missing_state: &'static str,
}

impl<T> Named<T> {
    pub(super) fn new(kind: &'static str, count_max: usize, missing_state: &'static str) -> Self {
        Self { objects: BTreeMap::new(), bytes: 0, kind, count_max, missing_state }
    }

    pub(super) fn insert(&mut self, name: &str, object: T, bytes: usize) -> Result<(), Error> {
        self.remove(name);
        if self.objects.len() >= self.count_max || self.bytes + bytes > BYTES_MAX {
            let count = self.count_max;
            let kind = self.kind;
            let mib = BYTES_MAX >> 20;
            let reason = format!("a session has at most {count} {kind}s, of {mib} MiB together; close some");
            return Err(Error::new(sql_state::LIMIT_EXCEEDED, reason));
        }
        self.bytes += bytes;
        self.objects.insert(name.to_owned(), (object, bytes));
        Ok(())
    }

    pub(super) fn get(&mut self, name: &str) -> Result<&mut (T, usize), Error> {
        let missing = || Error::new(self.missing_state, format!("{} \"{name}\" does not exist", self.kind));
        self.objects.get_mut(name).ok_or_else(missing)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.objects.keys()
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &T> {
        self.objects.values().map(|(object, _)| object)
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.bytes -= self.objects.remove(name).map_or(0, |(_, bytes)| bytes);
    }

    pub(super) fn retain(&mut self, keeps: impl Fn(&T) -> bool) {
        self.objects.retain(|_, (object, _)| keeps(object));
        self.bytes = self.objects.values().map(|(_, bytes)| bytes).sum();
    }

    pub(super) fn clear(&mut self) {
        self.objects = BTreeMap::new();
        self.bytes = 0;
    }
}
