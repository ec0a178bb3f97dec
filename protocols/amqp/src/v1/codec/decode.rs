//! Reads values in place, without allocating.
//!
//! `serde_amqp` decodes only the values of fixed width. For the others it trusts sizes and counts, recurses without a limit, and
//! loses its position after an empty array or an array of lists.

use super::descriptor;
use crate::v1::error::{Error, Result};
use crate::v1::limits::NESTING_MAX;
use serde_amqp::Value;
use serde_amqp::format_code::EncodingCodes;
use serde_amqp::primitives::Timestamp;

/// The most fields that a composite type of the specification has.
const FIELDS_MAX: usize = 14;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Null,
    /// Any other type of fixed width.
    Scalar,
    Binary,
    String,
    Symbol,
    List,
    Map,
    Array,
}

/// One value. Its size has been checked, but not its elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Encoded<'a> {
    /// Each with its leading zero.
    descriptors: &'a [u8],
    code: u8,
    /// All that follows the format code.
    body: &'a [u8],
}

fn take<'a>(input: &mut &'a [u8], count: usize) -> Result<&'a [u8]> {
    input.split_off(..count).ok_or_else(|| Error::decode("a value is longer than the data that contains it"))
}

/// The width of the size and the count that follow a format code.
fn size_width(code: u8) -> usize {
    match code >> 4 {
        0xa | 0xc | 0xe => 1,
        0xb | 0xd | 0xf => 4,
        _ => 0,
    }
}

fn read_size(input: &mut &[u8], code: u8) -> Result<usize> {
    Ok(take(input, size_width(code))?.iter().fold(0, |size, byte| size << 8 | usize::from(*byte)))
}

fn read_code(input: &mut &[u8]) -> Result<u8> {
    let code = take(input, 1)?[0];
    if code == 0 || EncodingCodes::try_from(code).is_err() {
        return Err(Error::decode(format!("invalid format code {code:#04x}")));
    }
    Ok(code)
}

fn read_body<'a>(input: &mut &'a [u8], code: u8) -> Result<&'a [u8]> {
    let length = match code >> 4 {
        4 => 0,
        category @ 5..=9 => 1 << (category - 5),
        _ => read_size(&mut &**input, code)?.saturating_add(size_width(code)),
    };
    take(input, length)
}

fn read_constructor<'a>(input: &mut &'a [u8]) -> Result<(&'a [u8], u8)> {
    let start = *input;
    for _ in 0..NESTING_MAX {
        let Some(rest) = input.strip_prefix(&[0]) else {
            return Ok((&start[..start.len() - input.len()], read_code(input)?));
        };
        *input = rest;
        let code = read_code(input)?;
        if code >= EncodingCodes::List8 as u8 {
            return Err(Error::decode("a descriptor is a list, map or array"));
        }
        read_body(input, code)?;
    }
    Err(too_deep())
}

fn too_deep() -> Error {
    Error::decode(format!("a value is nested more than {NESTING_MAX} levels deep; flatten it"))
}

impl<'a> Encoded<'a> {
    pub(crate) const NULL: Self = Self { descriptors: &[], code: EncodingCodes::Null as u8, body: &[] };

    pub(crate) fn read(input: &mut &'a [u8]) -> Result<Self> {
        let (descriptors, code) = read_constructor(input)?;
        Ok(Self { descriptors, code, body: read_body(input, code)? })
    }

    pub(crate) fn copy_to(self, output: &mut Vec<u8>) {
        output.extend_from_slice(self.descriptors);
        output.push(self.code);
        output.extend_from_slice(self.body);
    }

    pub(crate) fn kind(self) -> Kind {
        match self.code {
            0x40 => Kind::Null,
            0xa0 | 0xb0 => Kind::Binary,
            0xa1 | 0xb1 => Kind::String,
            0xa3 | 0xb3 => Kind::Symbol,
            0x45 | 0xc0 | 0xd0 => Kind::List,
            0xc1 | 0xd1 => Kind::Map,
            0xe0 | 0xf0 => Kind::Array,
            _ => Kind::Scalar,
        }
    }

    pub(crate) fn is_null(self) -> bool {
        self.kind() == Kind::Null
    }

    pub(crate) fn is_described(self) -> bool {
        !self.descriptors.is_empty()
    }

    /// The outermost descriptor, and the value that it describes.
    pub(crate) fn described(self) -> Option<(u64, Self)> {
        let mut descriptors = self.descriptors.strip_prefix(&[0])?;
        let first = Encoded::read(&mut descriptors).ok()?;
        let code = first.get().or_else(|| descriptor::by_name(first.get()?))?;
        Some((code, Self { descriptors, ..self }))
    }

    pub(crate) fn without_descriptors(self) -> Self {
        Self { descriptors: &[], ..self }
    }

    /// `None` for a value of another type.
    pub(crate) fn get<T: Decode<'a>>(self) -> Option<T> {
        T::decode(self)
    }

    /// The bytes after the size.
    pub(crate) fn content(self) -> &'a [u8] {
        &self.body[size_width(self.code)..]
    }

    pub(crate) fn scalar(self) -> Option<Value> {
        if self.kind() != Kind::Scalar {
            return None;
        }
        // An element of an array has no format code of its own.
        let mut bytes = [self.code; 17];
        bytes.get_mut(1..=self.body.len())?.copy_from_slice(self.body);
        serde_amqp::from_slice(&bytes).ok()
    }

    fn try_elements(self) -> Result<Elements<'a>> {
        if !matches!(self.kind(), Kind::List | Kind::Map | Kind::Array) {
            return Ok(Elements::default());
        }
        let mut input = self.content();
        let left = read_size(&mut input, self.code)?;
        let has_constructor = self.kind() == Kind::Array && !input.is_empty();
        let constructor = has_constructor.then(|| read_constructor(&mut input)).transpose()?;
        Ok(Elements { input, left, constructor })
    }

    /// The elements of a validated list or array, or the keys and values of a map.
    pub(crate) fn elements(self) -> Elements<'a> {
        self.try_elements().unwrap_or_default()
    }

    pub(crate) fn entries(self) -> impl Iterator<Item = (Self, Self)> {
        let mut elements = self.elements();
        std::iter::from_fn(move || elements.next().zip(elements.next()))
    }

    /// Whether this symbol, or array of symbols, has `symbol`.
    pub(crate) fn contains(self, symbol: &str) -> bool {
        self.elements().chain([self]).any(|element| element.get() == Some(symbol))
    }

    /// Checks all nested values, and subtracts their number from `values_left`.
    pub(crate) fn validate(self, values_left: &mut usize) -> Result {
        self.validate_at(0, values_left)
    }

    fn validate_at(self, depth: usize, values_left: &mut usize) -> Result {
        let too_many = || Error::decode("a frame or message has too many values; send large content as binary data");
        *values_left = values_left.checked_sub(1).ok_or_else(too_many)?;
        match self.kind() {
            Kind::String | Kind::Symbol if self.get::<&str>().is_none() => Err(Error::decode("a string is not UTF-8")),
            Kind::List | Kind::Map | Kind::Array if depth == NESTING_MAX => Err(too_deep()),
            kind @ (Kind::List | Kind::Map | Kind::Array) => {
                let mut elements = self.try_elements()?;
                if kind == Kind::Map && elements.left % 2 == 1 {
                    return Err(Error::decode("a map has a key without a value"));
                }
                for _ in 0..elements.left {
                    elements.read()?.validate_at(depth + 1, values_left)?;
                }
                if elements.input.is_empty() {
                    Ok(())
                } else {
                    Err(Error::decode("a value is longer than its elements"))
                }
            }
            _ => Ok(()),
        }
    }
}

#[derive(Default)]
pub(crate) struct Elements<'a> {
    input: &'a [u8],
    left: usize,
    /// Shared by the elements of an array.
    constructor: Option<(&'a [u8], u8)>,
}

impl<'a> Elements<'a> {
    fn read(&mut self) -> Result<Encoded<'a>> {
        match self.constructor {
            Some((descriptors, code)) => Ok(Encoded { descriptors, code, body: read_body(&mut self.input, code)? }),
            None => Encoded::read(&mut self.input),
        }
    }
}

impl<'a> Iterator for Elements<'a> {
    type Item = Encoded<'a>;

    fn next(&mut self) -> Option<Encoded<'a>> {
        self.left = self.left.checked_sub(1)?;
        self.read().ok()
    }
}

/// A described list. Its missing fields are null.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fields<'a> {
    pub(crate) descriptor: u64,
    pub(crate) values: [Encoded<'a>; FIELDS_MAX],
}

impl<'a> Fields<'a> {
    pub(crate) const fn empty(descriptor: u64) -> Self {
        Self { descriptor, values: [Encoded::NULL; FIELDS_MAX] }
    }

    pub(crate) fn optional<T: Decode<'a>>(&self, index: usize) -> Result<Option<T>> {
        (!self.values[index].is_null()).then(|| self.required(index)).transpose()
    }

    pub(crate) fn required<T: Decode<'a>>(&self, index: usize) -> Result<T> {
        self.values[index].get().ok_or_else(|| {
            Error::decode(format!("field {index} of type {:#04x} is missing or has the wrong type", self.descriptor))
        })
    }

    pub(crate) fn flag(&self, index: usize) -> Result<bool> {
        Ok(self.optional(index)?.unwrap_or(false))
    }
}

pub(crate) trait Decode<'a>: Sized {
    fn decode(value: Encoded<'a>) -> Option<Self>;
}

macro_rules! decode_scalars {
    ($($type:ty),*) => {$(
        impl Decode<'_> for $type {
            fn decode(value: Encoded<'_>) -> Option<Self> {
                value.scalar()?.try_into().ok()
            }
        }
    )*};
}

decode_scalars!(bool, u8, u16, u32, u64, Timestamp);

impl<'a> Decode<'a> for &'a str {
    fn decode(value: Encoded<'a>) -> Option<Self> {
        matches!(value.kind(), Kind::String | Kind::Symbol).then(|| str::from_utf8(value.content()).ok())?
    }
}

impl<'a> Decode<'a> for &'a [u8] {
    fn decode(value: Encoded<'a>) -> Option<Self> {
        (value.kind() == Kind::Binary).then(|| value.content())
    }
}

impl<'a> Decode<'a> for Fields<'a> {
    fn decode(value: Encoded<'a>) -> Option<Self> {
        let (descriptor, list) = value.described().filter(|_| value.kind() == Kind::List)?;
        let mut fields = Self::empty(descriptor);
        fields.values.iter_mut().zip(list.elements()).for_each(|(field, element)| *field = element);
        Some(fields)
    }
}
