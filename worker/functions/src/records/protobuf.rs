//! Decodes Protobuf's wire format.

use crate::records::datum::Datum;
use crate::records::input::{Input, unzigzag};
use crate::records::protobuf_schema::{Encoding, Member};
use crate::records::types::{Budget, Type, in_field};
use prost_types::field_descriptor_proto::Type as Scalar;
use std::collections::BTreeMap;

const VARINT: u64 = 0;
const FIXED64: u64 = 1;
const DELIMITED: u64 = 2;
const FIXED32: u64 = 5;
const WRONG_WIRE_TYPE: &str = "the wire type is not that of the schema";

/// One occurrence of a field.
#[derive(Clone, Copy, Default)]
struct Occurrence<'a> {
    number: u64,
    wire_type: u64,
    bits: u64,
    bytes: &'a [u8],
}

pub(crate) fn decode<'a>(kind: &Type, encoding: &'a Encoding, bytes: &'a [u8]) -> Result<Datum<'a>, String> {
    single(
        kind,
        encoding,
        &[Occurrence { wire_type: DELIMITED, bytes, ..Occurrence::default() }],
        &mut Budget::default(),
    )
}

/// The last occurrence of a scalar wins, and those of a message are merged.
fn single<'a>(
    kind: &Type,
    encoding: &'a Encoding,
    found: &[Occurrence<'a>],
    budget: &mut Budget,
) -> Result<Datum<'a>, String> {
    match (encoding, kind) {
        (Encoding::Scalar(kind), _) => scalar(*kind, found),
        (Encoding::Wrapper(kind), _) => scalar(*kind, numbered(&split(found, budget)?, 1)),
        (Encoding::Enum(symbols), _) => {
            let number = last(found, VARINT)?.bits as i32;
            let symbol = symbols.get(&number);
            budget.take(symbol.map_or(0, String::len))?;
            Ok(Datum::Text(symbol.map_or_else(|| number.to_string().into(), Into::into)))
        }
        (Encoding::Timestamp, _) => {
            let fields = split(found, budget)?;
            let part = |number| last(numbered(&fields, number), VARINT).map(|part| i128::from(part.bits.cast_signed()));
            let micros = part(1)? * 1_000_000 + part(2)? / 1000;
            Ok(Datum::Integer(micros.try_into().map_err(|_| "the timestamp is out of range")?))
        }
        (Encoding::Message(members), Type::Record(names)) => {
            let fields = split(found, budget)?;
            let values = names
                .iter()
                .zip(members)
                .map(|((name, kind), member)| field(kind, member, &fields, budget).map_err(in_field(name)));
            values.collect::<Result<_, _>>().map(Datum::record)
        }
        (Encoding::Message(_), _) => Err("the key of a map is a message".to_owned()),
    }
}

fn field<'a>(
    kind: &Type,
    member: &'a Member,
    fields: &[Occurrence<'a>],
    budget: &mut Budget,
) -> Result<Datum<'a>, String> {
    let found = numbered(fields, member.number);
    match (kind, &member.encoding) {
        (Type::Map(value), Encoding::Message(entry)) => {
            budget.take_items(found.len(), value)?;
            let mut entries = BTreeMap::new();
            for each in found {
                let fields = split(&[*each], budget)?;
                let key = match field(&Type::Long, &entry[0], &fields, budget)? {
                    Datum::Decimal(unsigned) => unsigned.to_string().into(),
                    key => key.into_text(&Type::Long),
                };
                entries.insert(key, field(value, &entry[1], &fields, budget)?);
            }
            Ok(Datum::map(entries))
        }
        (Type::List(item), encoding) => list(item, encoding, found, budget),
        _ if found.is_empty() && member.is_optional => Ok(Datum::Null),
        (_, encoding) => single(kind, encoding, found, budget),
    }
}

fn list<'a>(
    item: &Type,
    encoding: &'a Encoding,
    found: &[Occurrence<'a>],
    budget: &mut Budget,
) -> Result<Datum<'a>, String> {
    let expected = match encoding {
        Encoding::Scalar(kind) => wire_type(*kind),
        Encoding::Enum(_) => VARINT,
        _ => DELIMITED,
    };
    let mut items = Vec::new();
    let mut push = |each| {
        budget.take_items(1, item)?;
        single(item, encoding, &[each], budget).map(|datum| items.push(datum))
    };
    for each in found {
        if each.wire_type == DELIMITED && expected != DELIMITED {
            let mut packed = Input(each.bytes);
            while !packed.0.is_empty() {
                push(read(&mut packed, each.number, expected)?)?;
            }
        } else {
            push(*each)?;
        }
    }
    Ok(Datum::Many(items))
}

fn scalar<'a>(kind: Scalar, found: &[Occurrence<'a>]) -> Result<Datum<'a>, String> {
    let Occurrence { bits, bytes, .. } = last(found, wire_type(kind))?;
    Ok(match kind {
        Scalar::Double => Datum::Real(f64::from_bits(bits)),
        Scalar::Float => Datum::Real(f32::from_bits(bits as u32).into()),
        Scalar::Int32 | Scalar::Sfixed32 | Scalar::Enum => Datum::Integer((bits as i32).into()),
        Scalar::Uint32 | Scalar::Fixed32 => Datum::Integer((bits as u32).into()),
        Scalar::Int64 | Scalar::Sfixed64 => Datum::Integer(bits.cast_signed()),
        Scalar::Sint32 => Datum::Integer(unzigzag((bits as u32).into())),
        Scalar::Sint64 => Datum::Integer(unzigzag(bits)),
        Scalar::Uint64 | Scalar::Fixed64 => Datum::Decimal(bits.into()),
        Scalar::Bool => Datum::Boolean(bits != 0),
        Scalar::String => Datum::text(bytes)?,
        Scalar::Bytes | Scalar::Message | Scalar::Group => Datum::Bytes(bytes.into()),
    })
}

fn wire_type(kind: Scalar) -> u64 {
    match kind {
        Scalar::Double | Scalar::Fixed64 | Scalar::Sfixed64 => FIXED64,
        Scalar::Float | Scalar::Fixed32 | Scalar::Sfixed32 => FIXED32,
        Scalar::String | Scalar::Bytes | Scalar::Message | Scalar::Group => DELIMITED,
        _ => VARINT,
    }
}

/// Zero, if there is none.
fn last<'a>(found: &[Occurrence<'a>], wire_type: u64) -> Result<Occurrence<'a>, String> {
    match found.last() {
        Some(last) if last.wire_type != wire_type => Err(WRONG_WIRE_TYPE.to_owned()),
        last => Ok(last.copied().unwrap_or_default()),
    }
}

/// The fields in the occurrences of a message, sorted by number.
fn split<'a>(found: &[Occurrence<'a>], budget: &mut Budget) -> Result<Vec<Occurrence<'a>>, String> {
    let mut fields = Vec::new();
    for each in found {
        let mut input = Input(last(&[*each], DELIMITED)?.bytes);
        while !input.0.is_empty() {
            let tag = input.varint()?;
            budget.take(size_of::<Occurrence>())?;
            fields.push(read(&mut input, tag >> 3, tag & 7)?);
        }
    }
    fields.sort_by_key(|field| field.number);
    Ok(fields)
}

fn numbered<'a, 'b>(fields: &'b [Occurrence<'a>], number: u64) -> &'b [Occurrence<'a>] {
    &fields
        [fields.partition_point(|field| field.number < number)..fields.partition_point(|field| field.number <= number)]
}

fn read<'a>(input: &mut Input<'a>, number: u64, wire_type: u64) -> Result<Occurrence<'a>, String> {
    let bits = match wire_type {
        _ if number == 0 => return Err("a field has the number 0".to_owned()),
        VARINT | DELIMITED => input.varint()?,
        FIXED64 => u64::from_le_bytes(input.array()?),
        FIXED32 => u32::from_le_bytes(input.array()?).into(),
        _ => return Err(WRONG_WIRE_TYPE.to_owned()),
    };
    let bytes = if wire_type == DELIMITED { input.take(bits as usize)? } else { &[] };
    Ok(Occurrence { number, wire_type, bits, bytes })
}
