//! The type system of AMQP 1.0, independent of the server's codec.

/// The descriptors of the specification.
pub(crate) mod code {
    pub(crate) const OPEN: u64 = 0x10;
    pub(crate) const BEGIN: u64 = 0x11;
    pub(crate) const ATTACH: u64 = 0x12;
    pub(crate) const FLOW: u64 = 0x13;
    pub(crate) const TRANSFER: u64 = 0x14;
    pub(crate) const DISPOSITION: u64 = 0x15;
    pub(crate) const DETACH: u64 = 0x16;
    pub(crate) const END: u64 = 0x17;
    pub(crate) const CLOSE: u64 = 0x18;
    pub(crate) const ACCEPTED: u64 = 0x24;
    pub(crate) const REJECTED: u64 = 0x25;
    pub(crate) const RELEASED: u64 = 0x26;
    pub(crate) const MODIFIED: u64 = 0x27;
    pub(crate) const SOURCE: u64 = 0x28;
    pub(crate) const TARGET: u64 = 0x29;
    pub(crate) const COORDINATOR: u64 = 0x30;
    pub(crate) const DECLARE: u64 = 0x31;
    pub(crate) const DISCHARGE: u64 = 0x32;
    pub(crate) const DECLARED: u64 = 0x33;
    pub(crate) const TRANSACTIONAL_STATE: u64 = 0x34;
    pub(crate) const SASL_MECHANISMS: u64 = 0x40;
    pub(crate) const SASL_INIT: u64 = 0x41;
    pub(crate) const SASL_OUTCOME: u64 = 0x44;
    pub(crate) const HEADER: u64 = 0x70;
    pub(crate) const ANNOTATIONS: u64 = 0x72;
    pub(crate) const PROPERTIES: u64 = 0x73;
    pub(crate) const APPLICATION_PROPERTIES: u64 = 0x74;
    pub(crate) const DATA: u64 = 0x75;
    pub(crate) const SEQUENCE: u64 = 0x76;
    pub(crate) const VALUE: u64 = 0x77;
    pub(crate) const FOOTER: u64 = 0x78;
    pub(crate) const NO_LOCAL_FILTER: u64 = 0x468C_0000_0003;
    pub(crate) const SELECTOR_FILTER: u64 = 0x468C_0000_0004;
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) enum Value {
    #[default]
    Null,
    Bool(bool),
    Ubyte(u8),
    Uint(u32),
    Ulong(u64),
    Long(i64),
    Binary(Vec<u8>),
    Text(String),
    Symbol(String),
    List(Vec<Value>),
    /// Keys and values alternate.
    Map(Vec<Value>),
    Described(u64, Box<Value>),
    /// Any other type: its constructor and its content.
    Other(u8, Vec<u8>),
}

pub(crate) fn text(text: &str) -> Value {
    Value::Text(text.to_owned())
}

pub(crate) fn symbol(name: &str) -> Value {
    Value::Symbol(name.to_owned())
}

pub(crate) fn symbols(names: &[&str]) -> Value {
    let mut content = vec![names.len() as u8, 0xA3];
    for name in names {
        content.push(name.len() as u8);
        content.extend(name.as_bytes());
    }
    Value::Other(0xE0, content)
}

pub(crate) fn described(code: u64, value: Value) -> Value {
    Value::Described(code, Box::new(value))
}

pub(crate) fn composite(code: u64, fields: &[Value]) -> Value {
    described(code, Value::List(fields.to_vec()))
}

impl Value {
    pub(crate) fn code(&self) -> Option<u64> {
        if let Self::Described(code, _) = self { Some(*code) } else { None }
    }

    /// A field of a list or composite; null if it is missing.
    pub(crate) fn field(&self, index: usize) -> &Self {
        match self {
            Self::Described(_, inner) => inner.field(index),
            Self::List(fields) if index < fields.len() => &fields[index],
            _ => &Self::Null,
        }
    }

    pub(crate) fn uint(&self) -> Option<u32> {
        if let Self::Uint(number) = self { Some(*number) } else { None }
    }

    pub(crate) fn is_true(&self) -> bool {
        *self == Self::Bool(true)
    }

    /// Empty unless it is a string, a symbol or binary text.
    pub(crate) fn as_str(&self) -> &str {
        match self {
            Self::Text(text) | Self::Symbol(text) => text,
            Self::Binary(bytes) => str::from_utf8(bytes).unwrap_or(""),
            Self::Described(_, inner) => inner.as_str(),
            _ => "",
        }
    }

    pub(crate) fn encode(&self, output: &mut Vec<u8>) {
        match self {
            Self::Null => put(output, 0x40, &[]),
            Self::Bool(flag) => put(output, 0x56, &[u8::from(*flag)]),
            Self::Ubyte(number) => put(output, 0x50, &[*number]),
            Self::Uint(number) => put(output, 0x70, &number.to_be_bytes()),
            Self::Ulong(number) => put(output, 0x80, &number.to_be_bytes()),
            Self::Long(number) => put(output, 0x81, &number.to_be_bytes()),
            Self::Binary(bytes) => put(output, 0xB0, bytes),
            Self::Text(text) => put(output, 0xB1, text.as_bytes()),
            Self::Symbol(name) => put(output, 0xA3, name.as_bytes()),
            Self::List(items) | Self::Map(items) => {
                let mut content = (items.len() as u32).to_be_bytes().to_vec();
                items.iter().for_each(|item| item.encode(&mut content));
                put(output, if matches!(self, Self::List(_)) { 0xD0 } else { 0xD1 }, &content);
            }
            Self::Described(code, inner) => {
                output.push(0);
                Self::Ulong(*code).encode(output);
                inner.encode(output);
            }
            Self::Other(constructor, content) => put(output, *constructor, content),
        }
    }

    pub(crate) fn decode(input: &mut &[u8]) -> Option<Self> {
        let constructor = *input.split_off_first()?;
        if constructor == 0 {
            let Self::Ulong(code) = Self::decode(input)? else { return None };
            return Some(described(code, Self::decode(input)?));
        }
        let width = size_width(constructor);
        let size = match width {
            0 => [0, 1, 2, 4, 8, 16][usize::from(constructor >> 4).checked_sub(4)?],
            _ => unsigned(input.split_off(..width)?) as usize,
        };
        let content = input.split_off(..size)?;
        let items = || {
            let (count, items) = content.split_at_checked(width)?;
            Self::decode_all(items).filter(|items| items.len() as u64 == unsigned(count))
        };
        Some(match constructor {
            0x40 => Self::Null,
            0x41 | 0x42 | 0x56 => Self::Bool(constructor == 0x41 || content == [1]),
            0x50 => Self::Ubyte(content[0]),
            0x43 | 0x52 | 0x70 => Self::Uint(unsigned(content) as u32),
            0x44 | 0x53 | 0x80 => Self::Ulong(unsigned(content)),
            0x55 => Self::Long(content[0].cast_signed().into()),
            0x81 => Self::Long(unsigned(content).cast_signed()),
            0xA0 | 0xB0 => Self::Binary(content.to_vec()),
            0xA1 | 0xB1 => text(str::from_utf8(content).ok()?),
            0xA3 | 0xB3 => symbol(str::from_utf8(content).ok()?),
            0x45 | 0xC0 | 0xD0 => Self::List(items()?),
            0xC1 | 0xD1 => Self::Map(items()?),
            _ => Self::Other(constructor, content.to_vec()),
        })
    }

    pub(crate) fn decode_all(mut input: &[u8]) -> Option<Vec<Self>> {
        let mut values = Vec::new();
        while !input.is_empty() {
            values.push(Self::decode(&mut input)?);
        }
        Some(values)
    }
}

/// The bytes of the size that follows a constructor. Types of fixed width have none.
fn size_width(constructor: u8) -> usize {
    match constructor >> 4 {
        0xA | 0xC | 0xE => 1,
        0xB | 0xD | 0xF => 4,
        _ => 0,
    }
}

fn put(output: &mut Vec<u8>, constructor: u8, content: &[u8]) {
    output.push(constructor);
    output.extend(&(content.len() as u32).to_be_bytes()[4 - size_width(constructor)..]);
    output.extend(content);
}

fn unsigned(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}
