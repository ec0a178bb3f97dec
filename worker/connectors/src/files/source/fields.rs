//! Splits one record of a delimited file into its fields. Quotes that break the rules are an error, where CSV libraries guess.

const COLUMNS_MAX: usize = 2000;
pub(super) const AFTER_QUOTE: &str = "a field goes on after its closing quote; set escape to backslash if quotes are written as \\\", \
                           or quoting to none if they are ordinary characters";

#[derive(Clone, Copy)]
pub(super) struct Dialect {
    pub(super) delimiter: char,
    pub(super) has_quoting: bool,
    pub(super) has_escapes: bool,
}

/// `None` is a null, which is written as `\N`.
pub(super) type Fields = Vec<Option<String>>;

#[derive(Clone, Copy, Default, PartialEq)]
enum State {
    #[default]
    Start,
    Plain,
    Null,
    Quoted,
    /// The quote closes the field, unless a second one follows.
    Quote,
    Closed,
}

#[derive(Default)]
pub(super) struct Splitter {
    pub(super) fields: Fields,
    /// The record is still read to its end, so that its other lines do not become rows.
    pub(super) has_text_after_quote: bool,
    field: String,
    state: State,
}

impl Splitter {
    /// Takes a line with its line end, if it has one. Returns whether the record is complete.
    pub(super) fn push_line(&mut self, line: &str, dialect: Dialect) -> Result<bool, String> {
        let mut rest = line.chars().chain((!line.ends_with(['\r', '\n'])).then_some('\n'));
        while let Some(next) = rest.next() {
            let (state, kept) = match (self.state, next) {
                (State::Quoted, '\\') if self.has_text_after_quote => (State::Quoted, rest.next()),
                (State::Quoted, '"') => (State::Quote, None),
                (State::Quoted, '\\') if dialect.has_escapes => (State::Quoted, rest.next().map(unescape)),
                (State::Quoted, _) | (State::Quote, '"') => (State::Quoted, Some(next)),
                (_, '\r' | '\n') => return self.end_field().map(|()| true),
                _ if next == dialect.delimiter => self.end_field().map(|()| (State::Start, None))?,
                (State::Quote | State::Closed, ' ' | '\t') => (State::Closed, Some(next)),
                (State::Quote | State::Closed, _) => {
                    self.has_text_after_quote = true;
                    (if self.field.trim_end().ends_with('\\') { State::Quoted } else { State::Plain }, Some(next))
                }
                (State::Start, '"') if dialect.has_quoting => (State::Quoted, None),
                (state, '\\') if dialect.has_escapes => match rest.next() {
                    Some('N') if state == State::Start => (State::Null, Some('N')),
                    escaped => (State::Plain, escaped.map(unescape)),
                },
                _ => (State::Plain, Some(next)),
            };
            self.state = state;
            self.field.extend(kept);
        }
        Ok(false)
    }

    fn end_field(&mut self) -> Result<(), String> {
        if self.fields.len() == COLUMNS_MAX {
            return Err(format!("a row has at most {COLUMNS_MAX} fields"));
        }
        let field = std::mem::take(&mut self.field);
        self.fields.push((self.state != State::Null).then_some(field));
        Ok(())
    }
}

/// The escapes that PostgreSQL's `COPY` and MySQL write.
fn unescape(escaped: char) -> char {
    match escaped {
        '0' => '\0',
        'b' => '\x08',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        'Z' => '\x1a',
        other => other,
    }
}
