//! Converts between the OIDs and the names of objects, and between types.

use super::Context;
use super::identifiers::{parse_name, quote_ident};
use super::relations::Relation;
use super::rows::PROCEDURE_ROWS;
use super::{INFORMATION_SCHEMA_OID, PG_CATALOG_OID};
use crate::Result;
use crate::types::{Class, Type};
use crate::value::Value;
use postgres_wire::{Error, sql_state};
use std::sync::LazyLock;

pub(super) const SYSTEM_SCHEMAS: [(u32, &str); 2] =
    [(PG_CATALOG_OID, "pg_catalog"), (INFORMATION_SCHEMA_OID, "information_schema")];

/// The OID, the name, the result type and the argument types of a row of `pg_proc`.
type Procedure = (u32, &'static str, Type, Vec<Type>);

static PROCEDURES: LazyLock<Vec<Procedure>> = LazyLock::new(|| {
    let parse = |line: &'static str| {
        let [oid, name, result, arguments] = *line.split('\t').collect::<Vec<_>>().first_chunk()?;
        let arguments = arguments.split(' ').filter_map(|oid| oid.parse().ok().map(Type)).collect();
        Some((oid.parse().ok()?, name, Type(result.parse().ok()?), arguments))
    };
    PROCEDURE_ROWS.lines().skip(1).filter_map(parse).collect()
});

impl Context<'_> {
    /// The names of the result type and of the argument types of a function.
    pub(crate) fn signature(&self, oid: u32) -> Option<(String, Vec<String>)> {
        let (.., result, arguments) = PROCEDURES.iter().find(|procedure| procedure.0 == oid)?;
        Some((result.sql_name(), arguments.iter().map(|kind| kind.sql_name()).collect()))
    }

    /// The schema and name of a relation, and whether the name alone refers to it.
    pub(crate) fn relation(&self, oid: u32) -> Result<Option<(&str, &str, bool)>> {
        if let Some(relation) = Relation::with_oid(oid) {
            return Ok(Some((relation.schema, relation.name, relation.schema == "pg_catalog")));
        }
        let session = self.session();
        let table = self.tables()?.get(oid);
        Ok(table.map(|table| {
            (&*table.schema, &*table.name, table.schema == session.schema && table.tenant == session.tenant)
        }))
    }

    /// The schemas, roles or functions.
    fn objects(&self, kind: Type) -> Result<Vec<(u32, &str)>> {
        Ok(match kind {
            Type::REGNAMESPACE => {
                let own = self.tables()?.schemas.iter().filter(|((tenant, _), _)| *tenant == self.session().tenant);
                own.map(|((_, name), oid)| (*oid, name.as_str())).chain(SYSTEM_SCHEMAS).collect()
            }
            Type::REGROLE => self.catalog.roles(),
            _ => PROCEDURES.iter().map(|(oid, name, ..)| (*oid, *name)).collect(),
        })
    }

    /// `kind` is `regclass` or a type like it.
    pub(crate) fn oid_of(&self, text: &str, kind: Type) -> Result<Option<u32>> {
        if kind == Type::REGTYPE {
            let without_modifier: String = text.split(['(', ')']).step_by(2).collect();
            return Ok(Type::named(&without_modifier).map(|kind| kind.0));
        }
        let mut parts = parse_name(text)?;
        let session = self.session();
        let name = parts.pop().unwrap_or_default();
        let schema = parts.pop();
        let tenant = parts.pop();
        if kind != Type::REGCLASS {
            return Ok(self.objects(kind)?.into_iter().find(|(_, known)| *known == name).map(|(oid, _)| oid));
        }
        if let Some(relation) = Relation::find(schema.as_deref().unwrap_or("pg_catalog"), &name) {
            return Ok(Some(relation.oid));
        }
        let full = [tenant.as_ref().unwrap_or(&session.tenant), schema.as_ref().unwrap_or(&session.schema), &name];
        Ok(self.tables()?.find(full.map(String::as_str)).map(|table| table.oid))
    }

    pub(crate) fn name_of(&self, oid: u32, kind: Type) -> Result<Option<String>> {
        Ok(match kind {
            Type::REGTYPE => Type(oid).exists().then(|| Type(oid).sql_name()),
            Type::REGCLASS => self.relation(oid)?.map(|(schema, name, is_visible)| {
                if is_visible { quote_ident(name) } else { format!("{}.{}", quote_ident(schema), quote_ident(name)) }
            }),
            Type::REGPROCEDURE => {
                let found = self.name_of(oid, Type::REGPROC)?.zip(self.signature(oid));
                found.map(|(name, (_, arguments))| format!("{name}({})", arguments.join(",")))
            }
            _ => self.objects(kind)?.into_iter().find(|(known, _)| *known == oid).map(|(_, name)| quote_ident(name)),
        })
    }

    /// Replaces the OIDs of `regclass` and the types like it by names.
    pub(crate) fn with_names(&self, value: Value, kind: Type) -> Result<Value> {
        Ok(match &value {
            Value::Integer(0) if kind.is_alias() => "-".into(),
            Value::Integer(oid) if kind.is_alias() => {
                self.name_of(value.oid(), kind)?.unwrap_or_else(|| oid.to_string()).into()
            }
            Value::Array(elements) if let Some(kind) = kind.element() => {
                elements.iter().map(|element| self.with_names(element.clone(), kind)).collect::<Result<Value>>()?
            }
            _ => value,
        })
    }

    pub(crate) fn convert(&self, value: Value, from: Type, to: Type) -> Result<Value> {
        match (&value, to.class()) {
            _ if from == to || value.is_null() => Ok(value),
            (Value::Text(_), Class::Text) if to != Type::CHAR => Ok(value),
            (Value::Integer(number), Class::Integer) => Value::in_range(Some(*number), to),
            (Value::Integer(number), Class::Bool) => Ok((*number != 0).into()),
            (Value::Bool(truth), Class::Integer) => Ok(i64::from(*truth).into()),
            (Value::Bool(truth), Class::Text) => Ok(truth.to_string().into()),
            (Value::Array(elements), Class::Array) => {
                let from = from.element_or_error()?;
                let to = to.element_or_error()?;
                elements.iter().map(|element| self.convert(element.clone(), from, to)).collect()
            }
            (Value::Text(name), _) if to.is_alias() && &**name == "-" => Ok(0.into()),
            (Value::Text(name), _) if to.is_alias() && name.parse::<u32>().is_err() => {
                self.oid_of(name, to)?.map(Value::from).ok_or_else(|| missing(name, to))
            }
            _ => Value::parse(&self.with_names(value, from)?.text(from).unwrap_or_default(), to),
        }
    }
}

fn missing(name: &str, kind: Type) -> Error {
    let (state, object) = match kind {
        Type::REGCLASS => (sql_state::UNDEFINED_TABLE, "relation"),
        Type::REGTYPE => (sql_state::UNDEFINED_OBJECT, "type"),
        Type::REGNAMESPACE => (sql_state::UNDEFINED_OBJECT, "schema"),
        Type::REGROLE => (sql_state::UNDEFINED_OBJECT, "role"),
        _ => (sql_state::UNDEFINED_OBJECT, "function"),
    };
    Error::new(state, format!("{object} \"{name}\" does not exist, or the role may not read it"))
}
