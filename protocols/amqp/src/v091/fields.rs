//! Strings and field tables on the wire, with RabbitMQ's type codes.

use crate::queues::{Table, VALUE_DEPTH_MAX, Value, uuid_text};
use crate::v091::exception::{Code, Exception, Result};
use bytes::{BufMut, Bytes};

pub(crate) const SHORT_BYTES_MAX: usize = 255;

/// The unread part of a frame.
pub(crate) struct Reader<'a>(pub &'a [u8]);

fn truncated() -> Exception {
    Code::FRAME_ERROR.because("a field is longer than its frame or table")
}

impl<'a> Reader<'a> {
    pub(crate) fn take(&mut self, count: usize) -> Result<&'a [u8]> {
        self.0.split_off(..count).ok_or_else(truncated)
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        self.take(N)?.try_into().map_err(|_| truncated())
    }

    pub(crate) fn byte(&mut self) -> Result<u8> {
        self.array().map(u8::from_be_bytes)
    }

    pub(crate) fn short_bytes(&mut self) -> Result<&'a [u8]> {
        let length = self.byte()?;
        self.take(length.into())
    }

    pub(crate) fn short_text(&mut self) -> Result<String> {
        let bytes = self.short_bytes()?;
        let invalid = |_| Code::SYNTAX_ERROR.because(format!("invalid UTF-8 in '{}'", bytes.escape_ascii()));
        str::from_utf8(bytes).map(str::to_owned).map_err(invalid)
    }

    pub(crate) fn timestamp_ms(&mut self) -> Result<i128> {
        // Clients write times before 1970 as negative numbers.
        Ok(i128::from(i64::from_be_bytes(self.array()?)) * 1000)
    }

    fn long_bytes(&mut self) -> Result<&'a [u8]> {
        let length = u32::from_be_bytes(self.array()?);
        self.take(length as usize)
    }

    pub(crate) fn table(&mut self) -> Result<Table> {
        Reader(self.long_bytes()?).fields(0)
    }

    /// Reads the rest as the fields of a table that is nested at this depth.
    pub(crate) fn fields(self, depth: usize) -> Result<Table> {
        self.repeat(|reader| Ok((reader.short_text()?, reader.value(depth)?)))
    }

    fn repeat<T>(mut self, read: impl Fn(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = Vec::new();
        while !self.0.is_empty() {
            items.push(read(&mut self)?);
        }
        Ok(items)
    }

    fn value(&mut self, depth: usize) -> Result<Value> {
        Ok(match self.byte()? {
            b'V' => Value::Null,
            b't' => Value::Bool(self.byte()? != 0),
            b'b' => Value::I8(i8::from_be_bytes(self.array()?)),
            b'B' => Value::U8(self.byte()?),
            b's' | b'U' => Value::I16(i16::from_be_bytes(self.array()?)),
            b'u' => Value::U16(u16::from_be_bytes(self.array()?)),
            b'I' => Value::I32(i32::from_be_bytes(self.array()?)),
            b'i' => Value::U32(u32::from_be_bytes(self.array()?)),
            b'l' | b'L' => Value::I64(i64::from_be_bytes(self.array()?)),
            b'f' => Value::F32(f32::from_be_bytes(self.array()?)),
            b'd' => Value::F64(f64::from_be_bytes(self.array()?)),
            b'D' => Value::Decimal { scale: self.byte()?, value: i32::from_be_bytes(self.array()?) },
            b'T' => Value::Timestamp(self.timestamp_ms()?),
            b'S' => text_or(self.long_bytes()?, Value::RawText),
            b'x' => Value::Binary(Bytes::copy_from_slice(self.long_bytes()?)),
            b'A' | b'F' if depth >= VALUE_DEPTH_MAX => {
                let reason = format!("tables and arrays are nested more than {VALUE_DEPTH_MAX} levels deep");
                return Err(Code::SYNTAX_ERROR.because(reason));
            }
            b'A' => Value::Array(Reader(self.long_bytes()?).repeat(|reader| reader.value(depth + 1))?),
            b'F' => Value::Table(Reader(self.long_bytes()?).fields(depth + 1)?),
            other => return Err(Code::SYNTAX_ERROR.because(format!("unknown field type {other:#04x}"))),
        })
    }
}

pub(crate) fn text_or(bytes: &[u8], other: fn(Bytes) -> Value) -> Value {
    str::from_utf8(bytes).map_or_else(|_| other(Bytes::copy_from_slice(bytes)), Value::from)
}

/// Cuts text to the length of a short string.
pub(crate) fn shorten(text: &str) -> &str {
    &text[..text.floor_char_boundary(SHORT_BYTES_MAX)]
}

pub(crate) fn put_short(out: &mut Vec<u8>, text: &str) {
    let text = shorten(text);
    out.push(text.len() as u8);
    out.put_slice(text.as_bytes());
}

/// Writes a length of four bytes, and then the content.
pub(crate) fn put_sized(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    out.put_u32(0);
    let start = out.len();
    write(out);
    let length = (out.len() - start) as u32;
    out[start - 4..start].copy_from_slice(&length.to_be_bytes());
}

pub(crate) fn seconds(timestamp_ms: i128) -> [u8; 8] {
    (timestamp_ms.div_euclid(1000) as i64).to_be_bytes()
}

pub(crate) fn put_field(out: &mut Vec<u8>, name: &str, value: &Value) {
    put_short(out, name);
    put_value(out, value);
}

fn put_value(out: &mut Vec<u8>, value: &Value) {
    let mut put = |code: u8, bytes: &[u8]| {
        out.push(code);
        if matches!(code, b'S' | b'x') {
            out.put_u32(bytes.len() as u32);
        }
        out.put_slice(bytes);
    };
    match value {
        Value::Null => put(b'V', &[]),
        Value::Bool(is_set) => put(b't', &[u8::from(*is_set)]),
        Value::I8(number) => put(b'b', &number.to_be_bytes()),
        Value::U8(number) => put(b'B', &number.to_be_bytes()),
        Value::I16(number) => put(b's', &number.to_be_bytes()),
        Value::U16(number) => put(b'u', &number.to_be_bytes()),
        Value::I32(number) => put(b'I', &number.to_be_bytes()),
        Value::U32(number) => put(b'i', &number.to_be_bytes()),
        Value::I64(number) => put(b'l', &number.to_be_bytes()),
        Value::U64(number) if value.as_i64().is_some() => put(b'l', &number.to_be_bytes()),
        Value::U64(number) => put(b'S', number.to_string().as_bytes()),
        Value::F32(number) => put(b'f', &number.to_be_bytes()),
        Value::F64(number) => put(b'd', &number.to_be_bytes()),
        Value::Timestamp(ms) => put(b'T', &seconds(*ms)),
        Value::Char(character) => put(b'S', character.to_string().as_bytes()),
        Value::Uuid(uuid) => put(b'S', uuid_text(uuid).as_bytes()),
        Value::Text(text) | Value::Symbol(text) => put(b'S', text.as_bytes()),
        Value::RawText(bytes) => put(b'S', bytes),
        Value::Binary(bytes) | Value::Encoded(bytes) => put(b'x', bytes),
        Value::Decimal { scale, value } => {
            put(b'D', &[*scale]);
            out.put_i32(*value);
        }
        Value::Array(items) => {
            out.push(b'A');
            put_sized(out, |out| items.iter().for_each(|item| put_value(out, item)));
        }
        Value::Table(table) => {
            out.push(b'F');
            put_sized(out, |out| table.iter().for_each(|(name, value)| put_field(out, name, value)));
        }
    }
}
