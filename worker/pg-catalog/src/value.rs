//! The values in catalogs, and their wire formats.

use crate::types::{Class, Type};
use crate::{Result, array, invalid};
use std::sync::Arc;

pub type Row = Arc<[Value]>;

/// Ordered as in PostgreSQL with the collation `C`: null is last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Value {
    Bool(bool),
    Integer(i64),
    Text(Arc<str>),
    /// Also a record.
    Array(Row),
    Null,
}

impl Value {
    pub(crate) fn parse(text: &str, kind: Type) -> Result<Self> {
        let malformed = || invalid(format!("\"{text}\" is not a valid {}", kind.sql_name()));
        match kind.class() {
            Class::Bool => match text.trim().to_lowercase().as_str() {
                "t" | "true" | "y" | "yes" | "on" | "1" => Ok(true.into()),
                "f" | "false" | "n" | "no" | "off" | "0" => Ok(false.into()),
                _ => Err(malformed()),
            },
            Class::Integer => Self::in_range(Some(text.trim().parse().map_err(|_| malformed())?), kind),
            Class::Array if kind.is_vector() => {
                text.split_whitespace().map(|word| Self::parse(word, Type::INT8)).collect()
            }
            Class::Array => {
                let elements = array::from_text(text).ok_or_else(malformed)?;
                let kind = kind.element_or_error()?;
                elements.into_iter().map(|text| text.map_or(Ok(Self::Null), |text| Self::parse(&text, kind))).collect()
            }
            Class::Text if kind == Type::CHAR => Ok(text[..text.floor_char_boundary(1)].into()),
            Class::Text | Class::Opaque => Ok(text.into()),
        }
    }

    /// `None` is a number that has overflowed.
    pub(crate) fn in_range(number: Option<i64>, kind: Type) -> Result<Self> {
        let fits = |number: &i64| match kind {
            Type::INT2 => i16::try_from(*number).is_ok(),
            Type::INT4 => i32::try_from(*number).is_ok(),
            Type::INT8 | Type::FLOAT4 => true,
            _ => u32::try_from(*number).is_ok() || i32::try_from(*number).is_ok(),
        };
        number.filter(fits).map(Self::Integer).ok_or_else(|| invalid(format!("{} out of range", kind.sql_name())))
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    pub(crate) fn truth(&self) -> Option<bool> {
        if let Self::Bool(truth) = self { Some(*truth) } else { None }
    }

    /// Like the next three, for a value whose type has been checked. Null gives 0, or nothing.
    pub(crate) fn integer(&self) -> i64 {
        if let Self::Integer(number) = self { *number } else { 0 }
    }

    pub(crate) fn oid(&self) -> u32 {
        self.integer() as u32
    }

    pub(crate) fn str(&self) -> &str {
        if let Self::Text(text) = self { text } else { "" }
    }

    pub(crate) fn elements(&self) -> &[Self] {
        if let Self::Array(elements) = self { elements } else { &[] }
    }

    pub fn text(&self, kind: Type) -> Option<String> {
        let texts = self.elements().iter().map(|element| element.text(Type::ANY));
        Some(match self {
            Self::Null => return None,
            Self::Bool(truth) => if *truth { "t" } else { "f" }.to_owned(),
            Self::Integer(number) => number.to_string(),
            Self::Text(text) => text.to_string(),
            Self::Array(_) if kind.is_vector() => texts.flatten().collect::<Vec<_>>().join(" "),
            Self::Array(_) if kind == Type::RECORD => {
                format!("({})", texts.map(Option::unwrap_or_default).collect::<Vec<_>>().join(","))
            }
            Self::Array(_) => array::to_text(texts),
        })
    }

    pub fn binary(&self, kind: Type) -> Option<Vec<u8>> {
        Some(match self {
            Self::Null => return None,
            Self::Bool(truth) => vec![u8::from(*truth)],
            Self::Integer(number) if kind == Type::FLOAT4 => (*number as f32).to_be_bytes().into(),
            Self::Integer(number) => number.to_be_bytes()[8 - kind.bytes().clamp(2, 8) as usize..].into(),
            Self::Text(text) if kind == Type::CHAR && text.is_empty() => vec![0],
            Self::Text(text) => text.as_bytes().into(),
            Self::Array(elements) => {
                let kind = kind.element().unwrap_or(Type::INT8);
                array::to_binary(kind.0, &elements.iter().map(|element| element.binary(kind)).collect::<Vec<_>>())
            }
        })
    }

    pub fn json(&self) -> serde_json::Value {
        match self {
            Self::Null => serde_json::Value::Null,
            Self::Bool(truth) => (*truth).into(),
            Self::Integer(number) => (*number).into(),
            Self::Text(text) => text.to_string().into(),
            Self::Array(elements) => elements.iter().map(Self::json).collect(),
        }
    }
}

macro_rules! conversions {
    ($($source:ty => $variant:ident),*) => {$(
        impl From<$source> for Value {
            fn from(value: $source) -> Self {
                Self::$variant(value.into())
            }
        }
    )*};
}

conversions!(bool => Bool, i16 => Integer, i32 => Integer, u32 => Integer, i64 => Integer, &str => Text, String => Text);

impl From<&String> for Value {
    fn from(text: &String) -> Self {
        text.as_str().into()
    }
}

impl From<usize> for Value {
    fn from(count: usize) -> Self {
        Self::Integer(count as i64)
    }
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

impl<T: Into<Self>> FromIterator<T> for Value {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> Self {
        Self::Array(elements.into_iter().map(Into::into).collect())
    }
}
