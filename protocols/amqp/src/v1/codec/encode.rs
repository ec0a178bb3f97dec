//! Appends values to a buffer. Lists and maps may mix new values with those that a client has encoded.

use super::decode::Encoded;
use super::descriptor::ERROR;
use crate::v1::error::Error;
use serde_amqp::format_code::EncodingCodes as Code;
use serde_amqp::primitives::{Array, BinaryRef, SymbolRef, Timestamp, Uuid};
use serde_amqp::ser::Serializer;
use serde_amqp::serde::Serialize;

pub(crate) trait Encode {
    fn encode(&self, output: &mut Vec<u8>);

    fn to_bytes(&self) -> Vec<u8> {
        let mut output = Vec::new();
        self.encode(&mut output);
        output
    }
}

pub(crate) const NULL: &dyn Encode = &Encoded::NULL;

fn serialize(value: &impl Serialize, output: &mut Vec<u8>) {
    value.serialize(&mut Serializer::new(output)).expect("a value is smaller than 4 GiB");
}

macro_rules! encode_scalars {
    ($($type:ty),*) => {$(
        impl Encode for $type {
            fn encode(&self, output: &mut Vec<u8>) {
                serialize(self, output);
            }
        }
    )*};
}

encode_scalars!(bool, u8, u16, u32, u64, i8, i16, i32, i64, f32, f64, &str, char, String, Timestamp, Uuid);

impl<T: Encode> Encode for Option<T> {
    fn encode(&self, output: &mut Vec<u8>) {
        match self {
            Some(value) => value.encode(output),
            None => NULL.encode(output),
        }
    }
}

impl Encode for Encoded<'_> {
    fn encode(&self, output: &mut Vec<u8>) {
        self.copy_to(output);
    }
}

impl Encode for &Error {
    fn encode(&self, output: &mut Vec<u8>) {
        Composite(ERROR, &[&Symbol(self.condition), &self.description]).encode(output);
    }
}

/// The bytes of one encoded value.
pub(crate) struct Raw<'a>(pub(crate) &'a [u8]);

impl Encode for Raw<'_> {
    fn encode(&self, output: &mut Vec<u8>) {
        output.extend_from_slice(self.0);
    }
}

pub(crate) struct Binary<'a>(pub(crate) &'a [u8]);

impl Encode for Binary<'_> {
    fn encode(&self, output: &mut Vec<u8>) {
        serialize(&BinaryRef(self.0), output);
    }
}

pub(crate) struct Symbol<'a>(pub(crate) &'a str);

impl Encode for Symbol<'_> {
    fn encode(&self, output: &mut Vec<u8>) {
        serialize(&SymbolRef(self.0), output);
    }
}

/// An array, or null if it is empty.
pub(crate) struct Symbols<'a>(pub(crate) &'a [&'a str]);

impl Encode for Symbols<'_> {
    fn encode(&self, output: &mut Vec<u8>) {
        let symbols: Array<_> = self.0.iter().copied().map(SymbolRef).collect();
        serialize(&(!symbols.is_empty()).then_some(symbols), output);
    }
}

pub(crate) struct Described<'a>(pub(crate) u64, pub(crate) &'a dyn Encode);

impl Encode for Described<'_> {
    fn encode(&self, output: &mut Vec<u8>) {
        output.push(Code::DescribedType as u8);
        self.0.encode(output);
        self.1.encode(output);
    }
}

/// A described list, without its trailing nulls.
pub(crate) struct Composite<'a>(pub(crate) u64, pub(crate) &'a [&'a dyn Encode]);

impl Encode for Composite<'_> {
    fn encode(&self, output: &mut Vec<u8>) {
        Described(self.0, &Raw(&[])).encode(output);
        write_list(output, |output| {
            let mut count = 0;
            let mut end = output.len();
            for (index, field) in self.1.iter().enumerate() {
                let start = output.len();
                field.encode(output);
                if output[start..] != [Code::Null as u8] {
                    count = index + 1;
                    end = output.len();
                }
            }
            output.truncate(end);
            count
        });
    }
}

#[derive(Default)]
pub(crate) struct Map {
    entries: Vec<u8>,
    count: usize,
}

impl Map {
    pub(crate) fn of(entries: &[(&str, &dyn Encode)]) -> Self {
        let mut map = Self::default();
        entries.iter().for_each(|(key, value)| map.insert(&Symbol(key), *value));
        map
    }

    pub(crate) fn insert(&mut self, key: &dyn Encode, value: &dyn Encode) {
        key.encode(&mut self.entries);
        value.encode(&mut self.entries);
        self.count += 2;
    }

    pub(crate) fn non_empty(self) -> Option<Self> {
        (self.count > 0).then_some(self)
    }
}

impl Encode for Map {
    fn encode(&self, output: &mut Vec<u8>) {
        write_compound(output, Code::Map8, Code::Map32, |output| {
            output.extend_from_slice(&self.entries);
            self.count
        });
    }
}

/// `elements` appends the elements, and returns their number.
pub(crate) fn write_list(output: &mut Vec<u8>, elements: impl FnOnce(&mut Vec<u8>) -> usize) {
    write_compound(output, Code::List8, Code::List32, elements);
}

fn write_compound(output: &mut Vec<u8>, short: Code, long: Code, elements: impl FnOnce(&mut Vec<u8>) -> usize) {
    let header = output.len()..output.len() + 3;
    output.resize(header.end, 0);
    let count = elements(output);
    let length = output.len() - header.end;
    if let Ok(size) = u8::try_from(length + 1) {
        output[header].copy_from_slice(&[short as u8, size, count as u8]);
    } else {
        let size = (length + 4) as u32;
        let count = count as u32;
        output.splice(header, [long as u8].into_iter().chain(size.to_be_bytes()).chain(count.to_be_bytes()));
    }
}
