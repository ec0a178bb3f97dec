//! Decodes the payloads of one schema.

use crate::changes::Table;
use crate::message::Schema;
use crate::records::column::Column;
use crate::records::datum::Datum;
use crate::records::framing::{PREFIX_BYTES, read_path};
use crate::records::input::Input;
use crate::records::protobuf_schema::{Encoding, parse_native, parse_registered};
use crate::records::types::{Type, Unit};
use crate::records::{avro, avro_schema, change, json, json_schema, protobuf};
use arrow_array::{ArrayRef, StructArray, make_array};
use arrow_schema::{DataType, Field, Fields};
use serde_json::Value;

pub struct Decoder {
    layout: Layout,
    fields: Fields,
    root: DataType,
    column: Column,
    bytes: usize,
}

impl Decoder {
    /// # Errors
    /// The schema is invalid, recursive or too large.
    pub fn new(schema: Option<&Schema>) -> Result<Self, String> {
        let (name, definition) = schema.map_or(("NONE", ""), |schema| (&schema.kind, &schema.definition));
        let layout = Layout::new(name, definition).map_err(|reason| format!("the schema cannot be used: {reason}"))?;
        Ok(Self::with_layout(layout))
    }

    /// For the rows of a table's change events. `text_columns` are strings, whatever their types in PostgreSQL.
    pub fn of_table(table: &Table, text_columns: &[String]) -> Result<Self, String> {
        let kind = change::row_type(table, text_columns)?;
        let decoder = Self::with_layout(Layout { kind, format: Format::ChangedRow, has_prefix: false });
        let pairs = decoder.fields.iter().zip(&table.columns);
        let fields = pairs.map(|(field, column)| change::with_source_type(Field::clone(field), column)).collect();
        Ok(Self { fields, ..decoder })
    }

    fn with_layout(layout: Layout) -> Self {
        let root = layout.kind.to_arrow();
        let fields = match &root {
            DataType::Struct(fields) => fields.clone(),
            other => vec![Field::new("value", other.clone(), true)].into(),
        };
        Self { layout, fields, column: Column::new(&root), root, bytes: 0 }
    }

    /// The fields of a record, or else one column `value`. All are nullable.
    pub fn fields(&self) -> &Fields {
        &self.fields
    }

    /// Adds a row, or nothing after an error. Without a payload, every column is null.
    pub fn append(&mut self, payload: Option<&[u8]>) -> Result<(), String> {
        let datum = payload.map_or(Ok(Datum::Null), |payload| self.layout.decode(payload))?;
        self.bytes += self.column.push(&datum);
        Ok(())
    }

    pub fn rows(&self) -> usize {
        self.column.rows()
    }

    /// About the memory of the rows. It can be far more than that of their payloads.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Takes the rows, as an array per field.
    pub fn finish(&mut self) -> Result<Vec<ArrayRef>, String> {
        self.bytes = 0;
        let data = std::mem::replace(&mut self.column, Column::new(&self.root)).finish()?;
        Ok(if matches!(self.root, DataType::Struct(_)) {
            StructArray::from(data).into_parts().1
        } else {
            vec![make_array(data)]
        })
    }

    /// Times become ISO 8601, decimals text, and binary values Base64. A payload without a schema must be JSON.
    pub fn to_json(&self, payload: &[u8]) -> Result<Value, String> {
        let Layout { kind, format, .. } = &self.layout;
        match (format, kind) {
            (Format::Plain, Type::Bytes(_)) => json::parse(payload),
            (Format::Json, _) => {
                // Fields that the schema does not declare are kept.
                let mut value: Value = json::parse(self.layout.body(payload)?)?;
                let is_converted = |kind: &Type| {
                    matches!(kind.decoded(), Type::Date | Type::Time(_) | Type::Timestamp { .. } | Type::Decimal { .. })
                };
                if let Type::Record(fields) = kind
                    && fields.iter().any(|(_, kind)| is_converted(kind))
                    && let Datum::Many(typed) = self.layout.decode(payload)?
                {
                    for ((name, kind), datum) in fields.iter().zip(typed) {
                        if let Some(field) = value.get_mut(name).filter(|_| is_converted(kind)) {
                            *field = datum.into_json(kind);
                        }
                    }
                }
                Ok(value)
            }
            _ => Ok(self.layout.decode(payload)?.into_json(kind)),
        }
    }
}

struct Layout {
    kind: Type,
    format: Format,
    has_prefix: bool,
}

enum Format {
    Avro,
    Json,
    ChangedRow,
    Protobuf(Encoding),
    /// Pulsar's primitive schemas, in big-endian byte order.
    Plain,
    /// Seconds and nanoseconds.
    Instant,
    /// Days, and the nanoseconds of the day.
    LocalDateTime,
}

impl Layout {
    fn new(name: &str, definition: &str) -> Result<Self, String> {
        let schema = || json::parse::<Value>(definition.as_bytes());
        let protobuf = |(kind, encoding)| (kind, Format::Protobuf(encoding));
        let (kind, format) = match name {
            "AVRO" | "REGISTRY_AVRO" => (avro_schema::parse(&schema()?)?, Format::Avro),
            // Pulsar describes JSON with an Avro schema.
            "JSON" | "REGISTRY_JSON" => match schema()? {
                schema if schema["type"] == "record" => (avro_schema::parse(&schema)?, Format::Json),
                schema => (json_schema::parse(&schema)?, Format::Json),
            },
            "PROTOBUF_NATIVE" => protobuf(parse_native(&schema()?)?),
            "REGISTRY_PROTOBUF" => protobuf(parse_registered(&schema()?)?),
            "INSTANT" => (Type::Timestamp { unit: Unit::Micros, is_utc: true }, Format::Instant),
            "LOCAL_DATE_TIME" => (Type::Timestamp { unit: Unit::Micros, is_utc: false }, Format::LocalDateTime),
            "STRING" => (Type::Text, Format::Plain),
            "BOOLEAN" => (Type::Boolean, Format::Plain),
            "INT8" | "INT16" | "INT32" => (Type::Int, Format::Plain),
            "INT64" => (Type::Long, Format::Plain),
            "FLOAT" => (Type::Float, Format::Plain),
            "DOUBLE" => (Type::Double, Format::Plain),
            "DATE" | "TIME" | "TIMESTAMP" => (Type::Timestamp { unit: Unit::Millis, is_utc: true }, Format::Plain),
            "LOCAL_DATE" => (Type::Date, Format::Plain),
            "LOCAL_TIME" => (Type::Time(Unit::Nanos), Format::Plain),
            _ => (Type::Bytes(None), Format::Plain),
        };
        Ok(Self { kind, format, has_prefix: name.starts_with("REGISTRY_") })
    }

    fn body<'a>(&self, payload: &'a [u8]) -> Result<&'a [u8], String> {
        let mut input = Input(payload);
        if self.has_prefix {
            input.take(PREFIX_BYTES)?;
            if let Format::Protobuf(_) = self.format {
                read_path(&mut input)?;
            }
        }
        Ok(input.0)
    }

    fn decode<'a>(&'a self, payload: &'a [u8]) -> Result<Datum<'a>, String> {
        let decoded = self.body(payload).and_then(|body| match &self.format {
            Format::Avro => avro::decode(&self.kind, body),
            Format::Json => json::decode(&self.kind, body),
            Format::Protobuf(encoding) => protobuf::decode(&self.kind, encoding, body),
            Format::ChangedRow => change::decode(&self.kind, body),
            Format::Plain => plain(&self.kind, body),
            Format::Instant => time_with_nanos(body, 1_000_000),
            Format::LocalDateTime => time_with_nanos(body, crate::records::datum::DAY_MICROS),
        });
        decoded.map_err(|reason| match self.format {
            Format::ChangedRow => reason,
            _ => format!("the payload does not match its schema: {reason}"),
        })
    }
}

fn plain<'a>(kind: &Type, body: &'a [u8]) -> Result<Datum<'a>, String> {
    let mut input = Input(body);
    let datum = match kind {
        Type::Text => return Datum::text(body),
        Type::Bytes(_) => return Ok(Datum::Bytes(body.into())),
        Type::Boolean => Datum::Boolean(input.array::<1>()? != [0]),
        Type::Float => Datum::Real(f32::from_be_bytes(input.array()?).into()),
        Type::Double => Datum::Real(f64::from_be_bytes(input.array()?)),
        _ => return Datum::integer(big_endian(body)?, kind),
    };
    input.end().map(|()| datum)
}

fn big_endian(bytes: &[u8]) -> Result<i64, String> {
    if !matches!(bytes.len(), 1 | 2 | 4 | 8) {
        return Err(format!("an integer cannot have {} bytes", bytes.len()));
    }
    Ok(bytes[1..].iter().fold(bytes[0].cast_signed().into(), |number: i64, byte| number << 8 | i64::from(*byte)))
}

fn time_with_nanos(body: &[u8], micros_per_unit: i64) -> Result<Datum<'_>, String> {
    let mut input = Input(body);
    let units = big_endian(input.take(8)?)?;
    let nanos = big_endian(input.0)?;
    let micros = units.checked_mul(micros_per_unit).and_then(|micros| micros.checked_add(nanos / 1000));
    Ok(Datum::Integer(micros.ok_or("the time is out of range")?))
}
