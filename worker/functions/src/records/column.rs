//! Collects decoded values in the buffers of an Arrow array.

use crate::records::datum::Datum;
use arrow_buffer::{BooleanBuffer, Buffer, MutableBuffer, NullBufferBuilder};
use arrow_data::ArrayData;
use arrow_schema::DataType;

pub(crate) struct Column {
    kind: DataType,
    nulls: NullBufferBuilder,
    values: MutableBuffer,
    /// Where each string, list or map ends.
    ends: Vec<i64>,
    children: Vec<Column>,
}

impl Column {
    pub(crate) fn new(kind: &DataType) -> Self {
        let children = match kind {
            DataType::List(item) | DataType::Map(item, _) => vec![Self::new(item.data_type())],
            DataType::Struct(fields) => fields.iter().map(|field| Self::new(field.data_type())).collect(),
            _ => Vec::new(),
        };
        Self {
            kind: kind.clone(),
            nulls: NullBufferBuilder::new(0),
            values: MutableBuffer::new(0),
            ends: Vec::new(),
            children,
        }
    }

    pub(crate) fn rows(&self) -> usize {
        self.nulls.len()
    }

    /// Returns about the memory that it has added.
    pub(crate) fn push(&mut self, datum: &Datum) -> usize {
        self.nulls.append(!matches!(datum, Datum::Null));
        let before = self.values.len();
        match (datum, &self.kind) {
            (_, DataType::Struct(_) | DataType::List(_) | DataType::Map(..)) => {
                return self.push_children(if let Datum::Many(items) = datum { items } else { &[] });
            }
            (_, DataType::Boolean) => self.values.push(u8::from(matches!(datum, Datum::Boolean(true)))),
            (Datum::Integer(number), DataType::Int32 | DataType::Date32) => self.values.push(*number as i32),
            (Datum::Integer(number), _) => self.values.push(*number),
            (Datum::Real(number), DataType::Float32) => self.values.push(*number as f32),
            (Datum::Real(number), _) => self.values.push(*number),
            (Datum::Decimal(number), _) => self.values.push(*number),
            (Datum::Text(text), _) => self.values.extend_from_slice(text.as_bytes()),
            (Datum::Bytes(bytes), _) => self.values.extend_from_slice(bytes),
            (_, kind) => self.values.extend_zeros(kind.primitive_width().unwrap_or(0)),
        }
        let has_offsets = matches!(self.kind, DataType::Utf8 | DataType::LargeBinary);
        if has_offsets {
            self.ends.push(self.values.len() as i64);
        }
        self.values.len() - before + 8 * usize::from(has_offsets)
    }

    fn push_children(&mut self, items: &[Datum]) -> usize {
        let bytes: usize = match (&self.kind, &mut self.children[..]) {
            (DataType::List(_), [column]) => items.iter().map(|item| column.push(item)).sum(),
            (DataType::Map(..), [entries]) => {
                entries.nulls.append_n_non_nulls(items.len() / 2);
                items.chunks(2).map(|entry| entries.push_children(entry)).sum()
            }
            (_, fields) => {
                let values = items.iter().chain(std::iter::repeat(&Datum::Null));
                return fields.iter_mut().zip(values).map(|(column, value)| column.push(value)).sum();
            }
        };
        self.ends.push(self.children[0].rows() as i64);
        bytes + 8
    }

    pub(crate) fn finish(mut self) -> Result<ArrayData, String> {
        if self.ends.last().is_some_and(|end| *end > i32::MAX.into()) {
            return Err("a column has more than 2 GiB in one batch".to_owned());
        }
        let rows = self.rows();
        let wide = std::iter::once(0).chain(self.ends.iter().copied());
        let narrow = wide.clone().map(|offset| offset as i32);
        let buffers: Vec<Buffer> = match self.kind {
            DataType::Boolean => vec![BooleanBuffer::collect_bool(rows, |row| self.values[row] == 1).into_inner()],
            DataType::Utf8 => vec![narrow.collect(), self.values.into()],
            DataType::LargeBinary => vec![wide.collect(), self.values.into()],
            DataType::List(_) | DataType::Map(..) => vec![narrow.collect()],
            DataType::Struct(_) => Vec::new(),
            _ => vec![self.values.into()],
        };
        let children = self.children.into_iter().map(Self::finish).collect::<Result<_, _>>()?;
        let data =
            ArrayData::builder(self.kind).len(rows).nulls(self.nulls.finish()).buffers(buffers).child_data(children);
        data.build().map_err(|error| error.to_string())
    }
}
