//! The simple and the extended query protocol of an authenticated connection.
//!
//! A message that needs a worker changes nothing, and is handled again once the response has arrived. Transactions only keep
//! portals and `SET LOCAL` alive, so an error does not abort one.

mod cursor;
mod prepared;
#[cfg(test)]
mod tests;

use crate::backend::{self, message};
use crate::command::{self, Command, Declaration, Direction};
use crate::error::{Error, sql_state};
use crate::frontend::{Fields, HEADER_BYTES, MESSAGE_BYTES_MAX, message_size};
use crate::request::{Binding, Request};
use crate::settings::{FIXED_SETTINGS, Settings};
use crate::startup::Startup;
use bytes::{Buf, Bytes, BytesMut};
use cursor::Cursor;
use prepared::{Named, Portal, ResultSet, Statement};
use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

const STATEMENTS_MAX: usize = 1024;
const PORTALS_MAX: usize = 32;
const OUTPUT_BYTES_MAX: usize = 16 << 10;

/// What the connection does before the next [`Session::step`].
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    Read,
    Write(Bytes),
    /// Pass the response to [`Session::complete`].
    Call(Box<Request>),
    Close,
}

enum Interrupt {
    Call(Box<Request>),
    Failed(Error),
}

impl From<Error> for Interrupt {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

#[derive(Debug)]
pub struct Session {
    settings: Settings,
    statements: Named<Arc<Statement>>,
    portals: Named<Portal>,
    /// A simple query in progress, and the offset of its next statement.
    script: Option<(String, usize)>,
    response: Option<Result<Bytes, Error>>,
    /// Output that precedes `out`. Rows are not copied.
    queued: VecDeque<Bytes>,
    out: Vec<u8>,
    in_transaction: bool,
    skips_until_sync: bool,
}

impl Session {
    /// `key` identifies the session in a request to cancel.
    pub fn new(startup: Startup, key: u64) -> Result<Self, Error> {
        let mut session = Self {
            settings: Settings::new(startup, (key >> 32) as u32)?,
            statements: Named::new("prepared statement", STATEMENTS_MAX, sql_state::INVALID_STATEMENT_NAME),
            portals: Named::new("portal", PORTALS_MAX, sql_state::INVALID_CURSOR_NAME),
            script: None,
            response: None,
            queued: VecDeque::new(),
            out: Vec::new(),
            in_transaction: false,
            skips_until_sync: false,
        };
        message(&mut session.out, b'R', &[0; 4]);
        FIXED_SETTINGS.iter().for_each(|(name, value)| backend::texts(&mut session.out, b'S', &[name, value]));
        message(&mut session.out, b'K', &key.to_be_bytes());
        session.settings.warn_about_startup(&mut session.out);
        session.ready();
        Ok(session)
    }

    pub fn complete(&mut self, response: Result<Bytes, Error>) {
        self.response = Some(response);
    }

    /// Sends a worker's warning before the result of the current call.
    pub fn warn(&mut self, text: &str) {
        backend::report(&mut self.out, "WARNING", &Error::new(sql_state::WARNING, text));
    }

    /// Whether the client has yet to fetch a part of a result, or to close a cursor.
    pub fn holds_rows(&self) -> bool {
        self.portals.values().any(|portal| {
            portal.cursor.is_some() || portal.result.as_ref().is_some_and(|result| !result.rows.is_empty())
        })
    }

    /// An error ends the connection.
    pub fn step(&mut self, input: &mut BytesMut) -> Result<Step, Error> {
        while self.queued.is_empty() && self.out.len() < OUTPUT_BYTES_MAX {
            let (tag, size, outcome) = if let Some((script, at)) = &self.script {
                let (command, length) = command::next(&script[*at..]);
                let is_first = *at == 0;
                (b'Q', 0, self.continue_script(&command, length, is_first))
            } else {
                match message_size(input, MESSAGE_BYTES_MAX)? {
                    Some(size) if input[0] != b'X' => {
                        (input[0], size, self.handle(input[0], &input[HEADER_BYTES..size]))
                    }
                    _ if !self.out.is_empty() => break,
                    Some(_) => return Ok(Step::Close),
                    None => return Ok(Step::Read),
                }
            };
            match outcome {
                Ok(()) => (),
                Err(Interrupt::Call(request)) => return Ok(Step::Call(request)),
                Err(Interrupt::Failed(error)) => self.fail(tag, error)?,
            }
            input.advance(size);
        }
        Ok(Step::Write(self.queued.pop_front().unwrap_or_else(|| std::mem::take(&mut self.out).into())))
    }

    fn fail(&mut self, tag: u8, error: Error) -> Result<(), Error> {
        // A token that has expired ends the connection, so that a pool logs in again.
        if [sql_state::PROTOCOL_VIOLATION, sql_state::INVALID_PASSWORD].contains(&error.sql_state.as_str()) {
            return Err(error);
        }
        backend::report(&mut self.out, "ERROR", &error);
        self.skips_until_sync = true;
        if tag == b'Q' {
            self.ready();
        }
        Ok(())
    }

    fn handle(&mut self, tag: u8, body: &[u8]) -> Result<(), Interrupt> {
        let mut fields = Fields(body);
        match tag {
            b'S' => self.ready(),
            _ if self.skips_until_sync => (),
            // Flush: output is always written before the next read.
            b'H' => (),
            b'Q' => self.script = Some((fields.text()?.to_owned(), 0)),
            b'P' => self.parse(body)?,
            b'B' => self.bind(body)?,
            b'D' => match (fields.array()?, fields.text()?) {
                ([b'S'], name) => self.describe_statement(name)?,
                (_, name) => match self.result_of(name)?.map(|result| result.columns.clone()) {
                    Some(columns) => self.out.extend_from_slice(&columns),
                    None => message(&mut self.out, b'n', &[]),
                },
            },
            b'E' => self.execute(fields.text()?, fields.u32()?)?,
            b'C' => {
                match (fields.array()?, fields.text()?) {
                    ([b'S'], name) => self.statements.remove(name),
                    (_, name) => self.portals.remove(name),
                }
                message(&mut self.out, b'3', &[]);
            }
            _ => {
                return Err(Error::protocol(format!("messages of type {:?} are not supported", char::from(tag))).into());
            }
        }
        Ok(())
    }

    fn continue_script(&mut self, command: &Command, length: usize, is_first: bool) -> Result<(), Interrupt> {
        let binding = Binding { values: Some(Vec::new()), ..Binding::default() };
        let result = match command {
            Command::Query(query) => Some(self.call(query, binding.clone())?),
            Command::Fetch(name, direction) => Some(self.fetch(name, *direction)?),
            _ => None,
        };
        if let Some(mut result) = result {
            self.out.extend_from_slice(&result.columns);
            self.send_rows(command, result.take_rows(0), true);
        } else if is_first || *command != Command::Empty {
            self.apply(command, binding)?;
        }
        match &mut self.script {
            Some((_, at)) if *command != Command::Empty => *at += length,
            _ => self.ready(),
        }
        Ok(())
    }

    fn parse(&mut self, body: &[u8]) -> Result<(), Error> {
        let mut fields = Fields(body);
        let name = fields.text()?;
        let text = fields.text()?;
        let parameter_types = fields.list(Fields::u32)?;
        let (command, length) = command::next(text);
        if command::next(&text[length..]).0 != Command::Empty {
            return Err(Error::new(
                sql_state::SYNTAX_ERROR,
                "a prepared statement has one command; prepare each separately",
            ));
        }
        self.statements.insert(
            name,
            Arc::new(Statement { command, parameter_types, column_types: OnceLock::new() }),
            body.len(),
        )?;
        message(&mut self.out, b'1', &[]);
        Ok(())
    }

    fn bind(&mut self, body: &[u8]) -> Result<(), Error> {
        let mut fields = Fields(body);
        let name = fields.text()?;
        let (statement, statement_bytes) = self.statements.get(fields.text()?)?.clone();
        let binding = fields.binding()?;
        let bytes = statement_bytes + body.len() + binding.values.as_deref().map_or(0, size_of_val);
        self.portals.insert(name, Portal { statement, binding, result: None, cursor: None }, bytes)?;
        message(&mut self.out, b'2', &[]);
        Ok(())
    }

    fn describe_statement(&mut self, name: &str) -> Result<(), Interrupt> {
        let statement = Arc::clone(&self.statements.get(name)?.0);
        let binding = Binding { types: statement.parameter_types.clone(), ..Binding::default() };
        let (parameters, columns) = match &statement.command {
            Command::Query(query) => {
                let result = self.call(query, binding)?.check_types(&statement)?;
                (Some(result.parameters), Some(result.columns))
            }
            Command::Declare(declaration) => (Some(self.call(&declaration.query, binding)?.parameters), None),
            Command::Fetch(cursor, _) => (None, Some(self.cursor(cursor)?.1)),
            _ => (None, None),
        };
        match parameters {
            Some(parameters) => self.out.extend_from_slice(&parameters),
            None => backend::parameter_description(&mut self.out, &[]),
        }
        match columns {
            Some(columns) => self.out.extend_from_slice(&columns),
            None => message(&mut self.out, b'n', &[]),
        }
        Ok(())
    }

    /// Runs a portal's query on first use. A session command has no result.
    fn result_of(&mut self, name: &str) -> Result<Option<&mut ResultSet>, Interrupt> {
        let portal = &self.portals.get(name)?.0;
        let statement = Arc::clone(&portal.statement);
        if portal.result.is_none() {
            let binding = Binding { types: statement.parameter_types.clone(), ..portal.binding.clone() };
            let result = match &statement.command {
                Command::Query(query) => self.call(query, binding)?,
                Command::Fetch(cursor, direction) => {
                    self.set_formats(cursor, binding.result_formats)?;
                    self.fetch(cursor, *direction)?
                }
                _ => return Ok(None),
            };
            self.portals.get(name)?.0.result = Some(result.check_types(&statement)?);
        }
        Ok(self.portals.get(name)?.0.result.as_mut())
    }

    fn execute(&mut self, name: &str, rows_max: u32) -> Result<(), Interrupt> {
        let portal = &mut self.portals.get(name)?.0;
        let statement = Arc::clone(&portal.statement);
        if let Some(cursor) = &mut portal.cursor {
            let (rows, count) =
                cursor.fetch(Direction::Forward(if rows_max == 0 { i64::MAX } else { rows_max.into() }))?;
            self.send_rows(&statement.command, (rows, count), rows_max == 0 || count < rows_max);
            return Ok(());
        }
        if let Some(result) = self.result_of(name)? {
            let rows = result.take_rows(rows_max);
            let is_complete = result.rows.is_empty();
            self.send_rows(&statement.command, rows, is_complete);
            return Ok(());
        }
        let binding = Binding { types: statement.parameter_types.clone(), ..self.portals.get(name)?.0.binding.clone() };
        self.apply(&statement.command, binding)
    }

    fn declare(&mut self, declaration: &Declaration, mut binding: Binding) -> Result<(), Interrupt> {
        let Declaration { name, query, is_binary, is_held } = declaration;
        if !self.in_transaction && !is_held {
            let reason = format!("cursor \"{name}\" needs a transaction; run BEGIN first, or declare it WITH HOLD");
            return Err(Error::new(sql_state::NO_ACTIVE_TRANSACTION, reason).into());
        }
        if self.portals.get(name).is_ok() {
            let reason = format!("cursor \"{name}\" already exists; close it, or use another name");
            return Err(Error::new(sql_state::DUPLICATE_CURSOR, reason).into());
        }
        binding.result_formats = vec![u16::from(*is_binary)];
        self.open_cursor(name, query, binding, *is_held)
    }

    fn open_cursor(&mut self, name: &str, query: &str, binding: Binding, is_held: bool) -> Result<(), Interrupt> {
        let mut result = self.call(query, binding.clone())?;
        let cursor = Some(Cursor::new(std::mem::take(&mut result.rows), is_held));
        let values =
            binding.values.iter().flatten().map(|value| size_of_val(value) + value.as_ref().map_or(0, String::len));
        let bytes = name.len() + query.len() + values.sum::<usize>();
        let command = Command::Query(query.to_owned());
        let statement = Arc::new(Statement { command, parameter_types: Vec::new(), column_types: OnceLock::new() });
        Ok(self.portals.insert(name, Portal { statement, binding, result: Some(result), cursor }, bytes)?)
    }

    /// A cursor and its RowDescription.
    fn cursor(&mut self, name: &str) -> Result<(&mut Cursor, Bytes), Error> {
        match self.portals.get(name) {
            Ok((Portal { cursor: Some(cursor), result: Some(result), .. }, _)) => Ok((cursor, result.columns.clone())),
            _ => Err(Error::new(sql_state::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))),
        }
    }

    /// In the extended protocol, `FETCH` chooses the formats. The worker encodes the rows, so other formats run the query again.
    fn set_formats(&mut self, name: &str, mut formats: Vec<u16>) -> Result<(), Interrupt> {
        let first = formats.first().copied().unwrap_or(0);
        if formats.iter().all(|format| *format == first) {
            formats = vec![first];
        }
        let Cursor { is_used, is_held, .. } = *self.cursor(name)?.0;
        let portal = &self.portals.get(name)?.0;
        match &portal.statement.command {
            _ if portal.binding.result_formats == formats => Ok(()),
            Command::Query(query) if !is_used => {
                let query = query.clone();
                let binding = Binding { result_formats: formats, ..portal.binding.clone() };
                self.open_cursor(name, &query, binding, is_held)
            }
            _ => {
                let reason = format!(
                    "cursor \"{name}\" cannot change between text and binary once it has moved; use one format"
                );
                Err(Error::new(sql_state::FEATURE_NOT_SUPPORTED, reason).into())
            }
        }
    }

    fn fetch(&mut self, name: &str, direction: Direction) -> Result<ResultSet, Error> {
        let (cursor, columns) = self.cursor(name)?;
        Ok(ResultSet { parameters: Bytes::new(), columns, rows: cursor.fetch(direction)?.0 })
    }

    /// Returns the number of rows. Drivers also skip rows of the portals that they have bound.
    fn move_cursor(&mut self, name: &str, direction: Direction) -> Result<usize, Interrupt> {
        let portal = &self.portals.get(name)?.0;
        let is_bound_query = portal.cursor.is_none() && matches!(portal.statement.command, Command::Query(_));
        if let (true, Direction::Forward(count @ 1..)) = (is_bound_query, direction)
            && let Some(result) = self.result_of(name)?
        {
            return Ok(result.take_rows(count.try_into().unwrap_or(u32::MAX)).1 as usize);
        }
        Ok(self.cursor(name)?.0.seek(direction).len())
    }

    fn call(&mut self, query: &str, binding: Binding) -> Result<ResultSet, Interrupt> {
        let Some(response) = self.response.take() else {
            let cursors = self.portals.names().filter(|name| !name.is_empty()).cloned().collect();
            return Err(Interrupt::Call(Box::new(self.settings.request(query, Binding { cursors, ..binding }))));
        };
        Ok(ResultSet::parse(response?)?)
    }

    fn send_rows(&mut self, command: &Command, (rows, count): (Bytes, u32), is_complete: bool) {
        self.queued.extend([std::mem::take(&mut self.out).into(), rows]);
        if is_complete {
            let tag = if matches!(command, Command::Fetch(..)) { "FETCH" } else { "SELECT" };
            backend::texts(&mut self.out, b'C', &[&format!("{tag} {count}")]);
        } else {
            message(&mut self.out, b's', &[]);
        }
    }

    fn apply(&mut self, command: &Command, binding: Binding) -> Result<(), Interrupt> {
        let tag: &str = match command {
            Command::Empty | Command::Query(_) | Command::Fetch(..) => {
                message(&mut self.out, b'I', &[]);
                return Ok(());
            }
            Command::Ignored(tag) => tag,
            Command::Begin => {
                self.in_transaction = true;
                "BEGIN"
            }
            Command::End(tag) => {
                self.end_transaction();
                tag
            }
            Command::Set { name, value: Some(value), is_local } => {
                self.settings.set(name, value, *is_local, &mut self.out)?;
                "SET"
            }
            Command::Set { name, value: None, .. } => {
                self.settings.reset(name);
                "RESET"
            }
            Command::Deallocate(Some(name)) => {
                self.statements.remove(name);
                "DEALLOCATE"
            }
            Command::Deallocate(None) => {
                self.statements.clear();
                "DEALLOCATE ALL"
            }
            Command::Declare(declaration) => {
                self.declare(declaration, binding)?;
                "DECLARE CURSOR"
            }
            Command::Move(name, direction) => &format!("MOVE {}", self.move_cursor(name, *direction)?),
            Command::Close(Some(name)) => {
                self.portals.get(name)?;
                self.portals.remove(name);
                "CLOSE CURSOR"
            }
            Command::Close(None) => {
                self.portals.retain(|portal| portal.cursor.is_none());
                "CLOSE CURSOR ALL"
            }
            Command::DiscardAll => {
                self.portals.retain(|portal| portal.cursor.is_none());
                self.statements.clear();
                self.settings.reset("all");
                "DISCARD ALL"
            }
        };
        backend::texts(&mut self.out, b'C', &[tag]);
        Ok(())
    }

    fn end_transaction(&mut self) {
        self.in_transaction = false;
        self.portals.retain(|portal| portal.cursor.as_ref().is_some_and(|cursor| cursor.is_held));
        self.settings.local.clear();
    }

    fn ready(&mut self) {
        self.script = None;
        self.skips_until_sync = false;
        if !self.in_transaction {
            self.end_transaction();
        }
        message(&mut self.out, b'Z', if self.in_transaction { b"T" } else { b"I" });
    }
}
