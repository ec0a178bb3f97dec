//! PostgreSQL's built-in types, by OID.

use crate::{Result, unsupported};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Rows of `pg_type`, after a line with the names of their columns.
pub(crate) const TYPE_ROWS: &str = include_str!("../data/pg_type.tsv");
/// The types whose name in SQL is not their `typname`. The first entry for a type is the one that is shown.
const SQL_NAMES: [(&str, &str); 19] = [
    ("bool", "boolean"),
    ("char", "\"char\""),
    ("int2", "smallint"),
    ("int4", "integer"),
    ("int4", "int"),
    ("int8", "bigint"),
    ("float4", "real"),
    ("float8", "double precision"),
    ("float8", "float"),
    ("numeric", "numeric"),
    ("numeric", "decimal"),
    ("bpchar", "character"),
    ("bpchar", "char"),
    ("varchar", "character varying"),
    ("time", "time without time zone"),
    ("timetz", "time with time zone"),
    ("varbit", "bit varying"),
    ("timestamp", "timestamp without time zone"),
    ("timestamptz", "timestamp with time zone"),
];

#[derive(Clone, Copy, Default)]
pub(crate) struct Definition {
    pub name: &'static str,
    pub bytes: i16,
    category: &'static str,
    element: u32,
    array: u32,
    pub is_by_value: bool,
    pub alignment: &'static str,
    pub storage: &'static str,
    pub collation: u32,
}

static DEFINITIONS: LazyLock<BTreeMap<u32, Definition>> =
    LazyLock::new(|| TYPE_ROWS.lines().skip(1).filter_map(parse_definition).collect());

fn parse_definition(line: &'static str) -> Option<(u32, Definition)> {
    let fields: Vec<_> = line.split('\t').collect();
    let [oid, name, bytes, category, element, array, by_value, alignment, storage, collation] =
        *fields.first_chunk()?;
    let element = element.parse().ok()?;
    let array = array.parse().ok()?;
    let collation = collation.parse().ok()?;
    let bytes = bytes.parse().ok()?;
    let is_by_value = by_value == "t";
    Some((
        oid.parse().ok()?,
        Definition { name, bytes, category, element, array, is_by_value, alignment, storage, collation },
    ))
}

/// How the values of a type are held and compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    Bool,
    /// Also OIDs, and `real`, of which the catalogs have only whole numbers.
    Integer,
    Text,
    Array,
    /// Passed on as text, without operators.
    Opaque,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Type(pub u32);

impl Type {
    pub(crate) const BOOL: Self = Self(16);
    pub(crate) const CHAR: Self = Self(18);
    pub(crate) const NAME: Self = Self(19);
    pub(crate) const INT8: Self = Self(20);
    pub(crate) const INT2: Self = Self(21);
    pub(crate) const INT2VECTOR: Self = Self(22);
    pub(crate) const INT4: Self = Self(23);
    pub(crate) const REGPROC: Self = Self(24);
    pub(crate) const TEXT: Self = Self(25);
    pub(crate) const OID: Self = Self(26);
    pub(crate) const XID: Self = Self(28);
    pub(crate) const OIDVECTOR: Self = Self(30);
    pub(crate) const JSON: Self = Self(114);
    pub(crate) const FLOAT4: Self = Self(700);
    /// Of a string literal, a null or a parameter, until its use decides the type.
    pub(crate) const UNKNOWN: Self = Self(705);
    pub(crate) const NAMES: Self = Self(1003);
    pub(crate) const TEXTS: Self = Self(1009);
    pub(crate) const BPCHAR: Self = Self(1042);
    pub(crate) const VARCHAR: Self = Self(1043);
    pub(crate) const NUMERIC: Self = Self(1700);
    pub(crate) const REGPROCEDURE: Self = Self(2202);
    pub(crate) const REGCLASS: Self = Self(2205);
    pub(crate) const REGTYPE: Self = Self(2206);
    pub(crate) const RECORD: Self = Self(2249);
    pub(crate) const ANY: Self = Self(2276);
    pub(crate) const VOID: Self = Self(2278);
    pub(crate) const REGNAMESPACE: Self = Self(4089);
    pub(crate) const REGROLE: Self = Self(4096);

    /// Takes a name as SQL writes it, without a modifier.
    pub(crate) fn named(name: &str) -> Option<Self> {
        let name = name.trim().to_lowercase();
        if let Some(element) = name.strip_suffix("[]") {
            return Self::named(element)?.array();
        }
        let name = match SQL_NAMES.iter().find(|(_, sql)| *sql == name) {
            Some((name, _)) => *name,
            None => name.trim_start_matches("pg_catalog.").trim_matches('"'),
        };
        DEFINITIONS.iter().find(|(_, definition)| definition.name == name).map(|(oid, _)| Self(*oid))
    }

    pub(crate) fn definition(self) -> Definition {
        DEFINITIONS.get(&self.0).copied().unwrap_or_default()
    }

    pub(crate) fn exists(self) -> bool {
        DEFINITIONS.contains_key(&self.0)
    }

    pub fn sql_name(self) -> String {
        let name = self.definition().name;
        match self.element() {
            Some(element) if !self.is_vector() => element.sql_name() + "[]",
            _ => SQL_NAMES.iter().find(|(known, _)| *known == name).map_or(name, |(_, sql)| sql).to_owned(),
        }
    }

    /// The size of a binary value; negative if it varies.
    pub fn bytes(self) -> i16 {
        self.definition().bytes
    }

    pub fn element(self) -> Option<Self> {
        let definition = self.definition();
        (definition.category == "A").then_some(Self(definition.element))
    }

    pub fn array(self) -> Option<Self> {
        Some(Self(self.resolved().definition().array)).filter(|array| array.element().is_some())
    }

    pub(crate) fn array_or_error(self) -> Result<Self> {
        self.array().map_or_else(|| unsupported(format!("an array of {}", self.sql_name())), Ok)
    }

    pub(crate) fn element_or_error(self) -> Result<Self> {
        self.element().map_or_else(|| unsupported(format!("{} as an array", self.sql_name())), Ok)
    }

    /// An array that is written with spaces, and counts from 0.
    pub(crate) fn is_vector(self) -> bool {
        matches!(self, Self::INT2VECTOR | Self::OIDVECTOR)
    }

    pub(crate) fn lower_bound(self) -> i64 {
        i64::from(!self.is_vector())
    }

    /// An OID that is written as its object's name.
    pub fn is_alias(self) -> bool {
        matches!(
            self,
            Self::REGPROC | Self::REGPROCEDURE | Self::REGCLASS | Self::REGTYPE | Self::REGNAMESPACE | Self::REGROLE
        )
    }

    pub fn class(self) -> Class {
        match self {
            Self::BOOL => Class::Bool,
            Self::INT2 | Self::INT4 | Self::INT8 | Self::OID | Self::XID | Self::FLOAT4 => Class::Integer,
            Self::CHAR | Self::NAME | Self::TEXT | Self::VARCHAR | Self::UNKNOWN => Class::Text,
            _ if self.is_alias() => Class::Integer,
            _ if self.element().is_some() => Class::Array,
            _ => Class::Opaque,
        }
    }

    pub(crate) fn resolved(self) -> Self {
        if self == Self::UNKNOWN { Self::TEXT } else { self }
    }

    /// The type to which both are converted in a comparison, a `CASE` or a `UNION`.
    pub(crate) fn common(self, other: Self) -> Result<Self> {
        let rank =
            |kind| [Self::INT2, Self::INT4, Self::INT8].iter().position(|known| *known == kind).unwrap_or(usize::MAX);
        match (self.class(), other.class()) {
            _ if self == other || other == Self::UNKNOWN => Ok(self),
            _ if self == Self::UNKNOWN => Ok(other),
            (Class::Integer, Class::Integer) => Ok(if rank(other) > rank(self) { other } else { self }),
            (Class::Text, Class::Text) => Ok(Self::TEXT),
            (Class::Array, Class::Array) => {
                self.element_or_error()?.common(other.element_or_error()?)?.array_or_error()
            }
            _ => unsupported(format!("combining {} with {}", self.sql_name(), other.sql_name())),
        }
    }
}
