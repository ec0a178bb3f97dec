//! A compact JSON tree for schema definitions.
//!
//! `serde_json::Value` allocates a hash table per object, about 90 times the size of hostile input. This tree takes at most 16
//! times. The parser accepts what Java Avro's does and `serde_json` does not: comments, invalid UTF-8, unpaired surrogates and
//! [`DEPTH_MAX`] levels of nesting. That limit bounds every recursive walk of the tree, including its drop.

use serde_json::Number;

/// Levels of nested arrays and objects, as in Java's JSON parser.
const DEPTH_MAX: usize = 1000;
pub(crate) const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// A JSON value. Equality and hashing ignore the order of keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Json {
    #[default]
    Null,
    Bool(bool),
    Number(Number),
    Text(Box<str>),
    List(Box<[Json]>),
    /// Sorted by key. Of duplicate keys the last one is kept.
    Object(Box<[(Box<str>, Json)]>),
}

impl Json {
    /// Parses a document, skipping a byte order mark.
    pub(crate) fn parse(data: &[u8]) -> Result<Self, String> {
        let text = String::from_utf8_lossy(data.strip_prefix(BYTE_ORDER_MARK).unwrap_or(data));
        let mut parser = Parser { rest: &text };
        parser.document().map_err(|problem| {
            let before = &text[..text.len() - parser.rest.len()];
            let line = before.matches('\n').count() + 1;
            let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
            format!("it is not JSON: {problem} at line {line} column {column}")
        })
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Self> {
        let members = self.members();
        members.binary_search_by(|(name, _)| (**name).cmp(key)).ok().map(|index| &members[index].1)
    }

    /// The members of an object; other values have none.
    pub(crate) fn members(&self) -> &[(Box<str>, Self)] {
        if let Self::Object(members) = self { members } else { &[] }
    }

    /// The member `key`, if it is a string.
    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.get(key)?.as_text()
    }

    /// The member `key`, if it is an array.
    pub(crate) fn list(&self, key: &str) -> Option<&[Self]> {
        if let Self::List(items) = self.get(key)? { Some(items) } else { None }
    }

    /// The member `key`, if it is an array of strings.
    pub(crate) fn texts(&self, key: &str) -> Option<Vec<&str>> {
        self.list(key)?.iter().map(Self::as_text).collect()
    }

    pub(crate) fn as_text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }
}

type Problem = &'static str;

struct Parser<'a> {
    rest: &'a str,
}

impl Parser<'_> {
    fn document(&mut self) -> Result<Json, Problem> {
        let value = self.value(0)?;
        self.rest = self.rest.trim_start_matches(|c| c <= ' ');
        if self.rest.is_empty() { Ok(value) } else { Err("nothing may follow the definition, not even a comment") }
    }

    /// Skips white space and comments.
    fn skip(&mut self) -> Result<(), Problem> {
        loop {
            self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\r']);
            if let Some(comment) = self.rest.strip_prefix("//") {
                self.rest = comment.split_once(['\n', '\r']).map_or("", |(_, after)| after);
            } else if let Some(comment) = self.rest.strip_prefix("/*") {
                self.rest = comment.split_once("*/").ok_or("unterminated comment")?.1;
            } else {
                return Ok(());
            }
        }
    }

    /// Consumes `token` if it comes next.
    fn accept(&mut self, token: char) -> Result<bool, Problem> {
        self.skip()?;
        let Some(after) = self.rest.strip_prefix(token) else { return Ok(false) };
        self.rest = after;
        Ok(true)
    }

    fn expect(&mut self, token: char, problem: Problem) -> Result<(), Problem> {
        if self.accept(token)? { Ok(()) } else { Err(problem) }
    }

    fn value(&mut self, depth: usize) -> Result<Json, Problem> {
        self.skip()?;
        match self.rest.as_bytes().first() {
            Some(b'[' | b'{') if depth == DEPTH_MAX => Err("more than 1000 levels of nesting"),
            Some(b'[') => self.list(depth + 1),
            Some(b'{') => self.object(depth + 1),
            Some(b'"') => self.string().map(Json::Text),
            _ => self.literal(),
        }
    }

    fn list(&mut self, depth: usize) -> Result<Json, Problem> {
        self.rest = &self.rest[1..];
        let mut items = Vec::with_capacity(1);
        while !self.is_closed(']', items.is_empty())? {
            items.push(self.value(depth)?);
        }
        Ok(Json::List(items.into()))
    }

    fn object(&mut self, depth: usize) -> Result<Json, Problem> {
        self.rest = &self.rest[1..];
        let mut members = Vec::with_capacity(2);
        while !self.is_closed('}', members.is_empty())? {
            members.push((self.key()?, self.value(depth)?));
        }
        members.reverse();
        members.sort_by(|a, b| a.0.cmp(&b.0));
        members.dedup_by(|a, b| a.0 == b.0);
        Ok(Json::Object(members.into()))
    }

    /// Consumes the closing bracket, or else the comma before any item but the first.
    fn is_closed(&mut self, bracket: char, is_first: bool) -> Result<bool, Problem> {
        let is_closed = self.accept(bracket)?;
        if !is_closed && !is_first {
            self.expect(',', "expected a comma or a closing bracket")?;
        }
        Ok(is_closed)
    }

    fn key(&mut self) -> Result<Box<str>, Problem> {
        let key = self.string()?;
        self.expect(':', "expected a colon").map(|()| key)
    }

    fn string(&mut self) -> Result<Box<str>, Problem> {
        self.expect('"', "expected a string")?;
        let mut text = String::new();
        loop {
            let end = self.rest.bytes().position(|byte| matches!(byte, b'"' | b'\\' | ..b' '));
            let (plain, rest) = self.rest.split_at(end.ok_or("unterminated string")?);
            self.rest = rest;
            if let Some(after) = rest.strip_prefix('"') {
                self.rest = after;
                return Ok(if text.is_empty() { plain.into() } else { (text + plain).into() });
            }
            // Consecutive escapes are decoded together because two of them can form one character.
            let mut units = Vec::new();
            while let Some(escape) = self.rest.strip_prefix('\\') {
                let (unit, length) = unescape(escape).ok_or("invalid escape")?;
                units.push(unit);
                self.rest = &escape[length..];
            }
            if units.is_empty() {
                return Err("control character in a string");
            }
            text.push_str(plain);
            text.push_str(&String::from_utf16_lossy(&units));
        }
    }

    fn literal(&mut self) -> Result<Json, Problem> {
        let after = self.rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '-' | '.'));
        let value = match &self.rest[..self.rest.len() - after.len()] {
            "null" => Json::Null,
            "true" => Json::Bool(true),
            "false" => Json::Bool(false),
            "-0" => Json::Number(0.into()),
            token => Json::Number(number(token).ok_or("expected a value")?),
        };
        self.rest = after;
        Ok(value)
    }
}

/// The UTF-16 code unit that the text after a backslash stands for, and the length of that text.
fn unescape(text: &str) -> Option<(u16, usize)> {
    let unit = match text.as_bytes().first()? {
        byte @ (b'"' | b'\\' | b'/') => *byte,
        b'b' => 8,
        b'f' => 12,
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'u' => {
            let digits = text.get(1..5).filter(|digits| !digits.starts_with('+'))?;
            return Some((u16::from_str_radix(digits, 16).ok()?, 5));
        }
        _ => return None,
    };
    Some((unit.into(), 1))
}

/// A number beyond the range of a double becomes the nearest one.
fn number(token: &str) -> Option<Number> {
    token.parse().ok().or_else(|| {
        let is_numeric = token.trim_start_matches('-').starts_with(|c: char| c.is_ascii_digit());
        let value = token.parse::<f64>().ok().filter(|value| is_numeric && value.is_infinite())?;
        Number::from_f64(f64::MAX.copysign(value))
    })
}
