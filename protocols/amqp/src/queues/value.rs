//! The typed values of headers and arguments, in both versions of AMQP.

use bytes::Bytes;

/// Fields in wire order.
pub(crate) type Table = Vec<(String, Value)>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Null,
    Bool(bool),
    I8(i8),
    U8(u8),
    I16(i16),
    U16(u16),
    I32(i32),
    U32(u32),
    I64(i64),
    U64(u64),
    F32(f32),
    F64(f64),
    /// `value / 10^scale`, in 0-9-1.
    Decimal {
        scale: u8,
        value: i32,
    },
    /// Unix milliseconds. The type holds both 0-9-1's unsigned seconds and 1.0's signed milliseconds.
    Timestamp(i128),
    Char(char),
    Uuid([u8; 16]),
    Text(String),
    Symbol(String),
    /// A string of 0-9-1 that is not UTF-8.
    RawText(Bytes),
    Binary(Bytes),
    Array(Vec<Value>),
    Table(Table),
    /// Any other value of 1.0, in its wire encoding. A Pulsar producer can forge the bytes.
    Encoded(Bytes),
}

/// The last field with this name.
pub(crate) fn field<'a>(table: &'a [(String, Value)], name: &str) -> Option<&'a Value> {
    table.iter().rfind(|(own, _)| own == name).map(|(_, value)| value)
}

pub(crate) fn set_field(table: &mut Table, name: &str, value: Value) {
    table.retain(|(own, _)| own != name);
    table.push((name.to_owned(), value));
}

/// Roughly the memory that a table takes.
pub(crate) fn table_size(table: &Table) -> usize {
    table.iter().map(|(name, value)| size_of::<String>() + name.len() + value.size()).sum()
}

impl Value {
    pub(crate) fn as_str(&self) -> Option<&str> {
        match self {
            Self::Text(text) | Self::Symbol(text) => Some(text),
            _ => None,
        }
    }

    /// An integer of any width.
    pub(crate) fn as_i64(&self) -> Option<i64> {
        match *self {
            Self::I8(number) => Some(number.into()),
            Self::U8(number) => Some(number.into()),
            Self::I16(number) => Some(number.into()),
            Self::U16(number) => Some(number.into()),
            Self::I32(number) => Some(number.into()),
            Self::U32(number) => Some(number.into()),
            Self::I64(number) => Some(number),
            Self::U64(number) => number.try_into().ok(),
            _ => None,
        }
    }

    pub(crate) fn size(&self) -> usize {
        let heap = match self {
            Self::Text(text) | Self::Symbol(text) => text.len(),
            Self::RawText(bytes) | Self::Binary(bytes) | Self::Encoded(bytes) => bytes.len(),
            Self::Array(items) => items.iter().map(Self::size).sum(),
            Self::Table(table) => table_size(table),
            _ => 0,
        };
        size_of::<Self>() + heap
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}
