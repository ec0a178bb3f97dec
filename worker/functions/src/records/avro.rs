//! Decodes Avro's binary encoding.

use crate::records::datum::Datum;
use crate::records::input::Input;
use crate::records::types::{Budget, Type, in_field};
use std::collections::BTreeMap;

pub(crate) fn decode<'a>(kind: &'a Type, payload: &'a [u8]) -> Result<Datum<'a>, String> {
    let mut reader = Reader { input: Input(payload), budget: Budget::default() };
    let datum = reader.read(kind)?;
    reader.input.end().map(|()| datum)
}

struct Reader<'a> {
    input: Input<'a>,
    budget: Budget,
}

impl<'a> Reader<'a> {
    fn read(&mut self, kind: &'a Type) -> Result<Datum<'a>, String> {
        Ok(match kind {
            Type::Null => Datum::Null,
            Type::Boolean => match self.input.array()? {
                [byte @ (0 | 1)] => Datum::Boolean(byte == 1),
                _ => return Err("a boolean is neither 0 nor 1".to_owned()),
            },
            Type::Int | Type::Long | Type::Date | Type::Time(_) | Type::Timestamp { .. } => {
                Datum::integer(self.input.signed()?, kind)?
            }
            Type::Float => Datum::Real(f32::from_le_bytes(self.input.array()?).into()),
            Type::Double => Datum::Real(f64::from_le_bytes(self.input.array()?)),
            Type::Text => Datum::text(self.bytes(None)?)?,
            Type::Bytes(fixed) => Datum::Bytes(self.bytes(*fixed)?.into()),
            Type::Decimal { precision, fixed, .. } => Datum::decimal(twos_complement(self.bytes(*fixed)?), *precision)?,
            Type::Enum(symbols) => {
                let symbol = symbols.get(self.input.size()?).ok_or("the enum has no symbol of that index")?;
                self.budget.take(symbol.len())?;
                Datum::Text(symbol.into())
            }
            Type::List(item) => {
                let mut items = Vec::new();
                self.blocks(item, |reader| reader.read(item).map(|each| items.push(each)))?;
                Datum::Many(items)
            }
            Type::Map(value) => {
                let mut entries = BTreeMap::new();
                self.blocks(value, |reader| {
                    entries.insert(reader.read(&Type::Text)?.into_text(&Type::Text), reader.read(value)?);
                    Ok(())
                })?;
                Datum::map(entries)
            }
            Type::Record(fields) => {
                let mut values = Vec::with_capacity(fields.len());
                for (name, kind) in fields {
                    values.push(self.read(kind).map_err(in_field(name))?);
                }
                Datum::record(values)
            }
            Type::Union(branches) => {
                let branch = branches.get(self.input.size()?).ok_or("the union has no branch of that index")?;
                match (self.read(branch)?, kind.decoded()) {
                    (datum @ (Datum::Null | Datum::Text(_)), _) => datum,
                    (datum, Type::Text) => {
                        // Each enclosing union escapes the text again.
                        let text = datum.into_text(branch);
                        self.budget.take(text.len()).map(|()| Datum::Text(text))?
                    }
                    (datum, _) => datum,
                }
            }
        })
    }

    fn bytes(&mut self, fixed: Option<usize>) -> Result<&'a [u8], String> {
        let length = fixed.map_or_else(|| self.input.size(), Ok)?;
        self.input.take(length)
    }

    fn blocks(&mut self, item: &Type, mut read: impl FnMut(&mut Self) -> Result<(), String>) -> Result<(), String> {
        loop {
            let count = self.input.signed()?;
            match count {
                0 => return Ok(()),
                // The block's size in bytes.
                ..0 => _ = self.input.size()?,
                _ => (),
            }
            self.budget.take_items(count.unsigned_abs() as usize, item)?;
            (0..count.unsigned_abs()).try_for_each(|_| read(self))?;
        }
    }
}

fn twos_complement(bytes: &[u8]) -> Option<i128> {
    let sign = -i128::from(bytes.first().is_some_and(|first| *first >= 0x80));
    bytes.iter().try_fold(sign, |number, byte| Some(number.checked_mul(256)? | i128::from(*byte)))
}
