//! The rows of each relation. Those of objects that do not exist here, such as indexes and triggers, have none.

use super::Context;
use super::objects::SYSTEM_SCHEMAS;
use super::relations::{RELATIONS, Relation};
use super::{Column, DATABASE_OID, OWNER_OID, PG_CATALOG_OID, Table};
use crate::Result;
use crate::types::{TYPE_ROWS, Type};
use crate::value::{Row, Value};

pub(super) const PROCEDURE_ROWS: &str = include_str!("../../data/pg_proc.tsv");
/// The fields of a row of [`table_keys`], as the relations with a row per column name them.
pub(crate) const KEY_COLUMNS: [&str; 4] = ["attrelid", "table_catalog", "table_schema", "table_name"];
pub(crate) const UTF8: i64 = 6;
const HEAP_OID: u32 = 2;
const TABLESPACE_OID: u32 = 1663;
/// PostgreSQL adds the size of a value's header to a type modifier.
pub(crate) const MODIFIER_OFFSET: i32 = 4;

type Fields = Vec<(&'static str, Value)>;
type Generator = fn(&Context<'_>, &Relation) -> Result<Vec<Fields>>;

macro_rules! fields {
    ($($name:ident: $value:expr),* $(,)?) => { vec![$((stringify!($name), Value::from($value))),*] };
}

pub(crate) enum Content {
    Empty,
    Rows(Generator),
    /// A row for each column of each table. Fetching a topic's columns takes requests, so tables are filtered first.
    PerColumn,
}

pub(crate) fn content(relation: &Relation) -> Content {
    Content::Rows(match relation.name {
        "pg_attribute" | "columns" | "column_privileges" | "role_column_grants" => return Content::PerColumn,
        "pg_type" => |_, relation| built_in(relation, TYPE_ROWS),
        "pg_proc" => |_, relation| built_in(relation, PROCEDURE_ROWS),
        "pg_am" => |_, _| Ok(vec![fields![oid: HEAP_OID, amname: "heap", amtype: "t"]]),
        "pg_language" => |_, _| Ok(vec![fields![oid: 12, lanname: "internal", lanowner: OWNER_OID]]),
        "pg_tablespace" => |_, _| Ok(vec![fields![oid: TABLESPACE_OID, spcname: "pg_default", spcowner: OWNER_OID]]),
        "pg_collation" => |_, _| Ok(vec![collation(100, "default", "d"), collation(950, "C", "c")]),
        "pg_database" => |context, _| Ok(databases(context)),
        "pg_roles" => |context, _| Ok(roles(context)),
        "pg_user" | "enabled_roles" => |context, _| Ok(roles(context).pop().into_iter().collect()),
        "pg_settings" => |context, _| Ok(context.session().all_settings().into_iter().map(setting).collect()),
        "pg_cursors" => |context, _| Ok(context.session().cursors.iter().map(|name| fields![name: name]).collect()),
        "information_schema_catalog_name" => |context, _| Ok(vec![fields![catalog_name: &context.session().tenant]]),
        "pg_namespace" | "schemata" => schemas,
        "pg_class" => |context, _| classes(context),
        "tables" | "table_privileges" | "role_table_grants" => {
            |context, _| Ok(context.tables()?.all.iter().map(|table| standard_table(context, table)).collect())
        }
        "pg_tables"
        | "pg_stat_all_tables"
        | "pg_stat_user_tables"
        | "pg_statio_all_tables"
        | "pg_statio_user_tables" => |context, _| Ok(context.tables()?.all.iter().map(table_summary).collect()),
        _ => return Content::Empty,
    })
}

fn built_in(relation: &Relation, file: &'static str) -> Result<Vec<Fields>> {
    let mut lines = file.lines();
    let kind = |name| relation.position(name).map_or(Type::TEXT, |position| relation.columns()[position].kind);
    let header: Vec<_> = lines.next().unwrap_or_default().split('\t').map(|name| (name, kind(name))).collect();
    let parse = |line: &str| -> Result<Fields> {
        header
            .iter()
            .zip(line.split('\t'))
            .map(|((name, kind), text)| Ok((*name, Value::parse(text, *kind)?)))
            .collect()
    };
    lines.map(parse).collect()
}

fn collation(oid: u32, name: &str, provider: &str) -> Fields {
    fields![
        oid: oid, collname: name, collnamespace: PG_CATALOG_OID, collowner: OWNER_OID, collprovider: provider,
        collisdeterministic: true, collencoding: -1,
    ]
}

/// Tools look up both `current_database()` and the name with which they have connected.
fn databases(context: &Context<'_>) -> Vec<Fields> {
    let mut names = vec![&context.session().tenant, &context.session().database];
    names.dedup();
    names.retain(|name| !name.is_empty());
    // At login, these names of a tenant would select another namespace.
    let is_ambiguous = |name: &String| name.contains('.') || name == "postgres" || *name == context.session().role;
    let database = |(oid, name): (u32, &String)| {
        fields![
            oid: oid, datname: name, datdba: OWNER_OID, encoding: UTF8, datlocprovider: "c",
            datallowconn: *name == context.session().database || !is_ambiguous(name),
            datconnlimit: -1, dattablespace: TABLESPACE_OID, datcollate: "C", datctype: "C.UTF-8",
        ]
    };
    (DATABASE_OID..).zip(names).map(database).collect()
}

/// The caller is last.
fn roles(context: &Context<'_>) -> Vec<Fields> {
    let role = |(oid, name): (u32, &str)| {
        fields![
            oid: oid, rolname: name, rolinherit: true, rolcanlogin: name == context.session().role, rolconnlimit: -1,
            rolpassword: "********", usesysid: oid, usename: name, passwd: "********", role_name: name,
        ]
    };
    context.catalog.roles().into_iter().map(role).collect()
}

fn setting((name, value): (&str, String)) -> Fields {
    let kind = match value.as_str() {
        "on" | "off" => "bool",
        number if number.parse::<i64>().is_ok() => "integer",
        _ => "string",
    };
    fields![name: name, setting: value, vartype: kind]
}

fn schemas(context: &Context<'_>, relation: &Relation) -> Result<Vec<Fields>> {
    let own = context.tables()?.schemas.iter().map(|((tenant, name), oid)| {
        fields![oid: *oid, nspname: name, nspowner: OWNER_OID, catalog_name: tenant, schema_name: name, schema_owner: tenant]
    });
    let system = SYSTEM_SCHEMAS.map(|(oid, name)| fields![oid: oid, nspname: name, nspowner: OWNER_OID]);
    Ok(system.into_iter().filter(|_| relation.schema == "pg_catalog").chain(own).collect())
}

fn classes(context: &Context<'_>) -> Result<Vec<Fields>> {
    let [role, owner] = [&context.session().role, &context.session().tenant].map(|name| crate::quote_ident(name));
    let privileges = Value::from_iter([format!("{role}=r/{owner}")]);
    let class = |oid: u32, name: &str, schema: u32, kind: &str| {
        fields![
            oid: oid, relname: name, relnamespace: schema, relkind: kind, relowner: OWNER_OID, reltuples: -1,
            relam: if kind == "r" { HEAP_OID } else { 0 }, relpersistence: "p", relispopulated: true, relreplident: "d",
            relacl: privileges.clone(), relnatts: Value::Null,
        ]
    };
    let system =
        RELATIONS.iter().map(|relation| class(relation.oid, relation.name, relation.schema_oid(), relation.kind));
    Ok(context
        .tables()?
        .all
        .iter()
        .map(|table| class(table.oid, &table.name, table.schema_oid, "r"))
        .chain(system)
        .collect())
}

fn table_summary(table: &Table) -> Fields {
    fields![relid: table.oid, schemaname: &table.schema, relname: &table.name, tablename: &table.name, tableowner: &table.tenant]
}

fn standard_table(context: &Context<'_>, table: &Table) -> Fields {
    let own = fields![
        table_catalog: &table.tenant, table_schema: &table.schema, table_name: &table.name, table_type: "BASE TABLE",
        is_insertable_into: "NO", is_typed: "NO", with_hierarchy: "YES",
    ];
    [own, grant(context, &table.tenant)].concat()
}

fn grant(context: &Context<'_>, tenant: &str) -> Fields {
    fields![grantor: tenant, grantee: &context.session().role, privilege_type: "SELECT", is_grantable: "NO"]
}

/// The [`KEY_COLUMNS`] of the tables whose columns `relation` lists.
pub(crate) fn table_keys(context: &Context<'_>, relation: &Relation) -> Result<Vec<Row>> {
    let key = |table: &Table| -> Row {
        [table.oid.into(), Value::from(&table.tenant), Value::from(&table.schema), Value::from(&table.name)].into()
    };
    let system =
        RELATIONS.iter().filter(|_| relation.schema == "pg_catalog").map(|system| Row::from([Value::from(system.oid)]));
    Ok(context.tables()?.all.iter().map(key).chain(system).collect())
}

/// The rows of `relation` for one table, without the [`KEY_COLUMNS`].
pub(crate) fn column_rows(context: &Context<'_>, relation: &Relation, oid: u32) -> Result<Vec<Row>> {
    let tenant = context.tables()?.get(oid).map_or("", |table| &table.tenant);
    let row = |(position, column): (i32, &Column)| match relation.name {
        "pg_attribute" => attribute(position, column),
        "columns" => standard_column(position, column, tenant),
        _ => [fields![column_name: &column.name], grant(context, tenant)].concat(),
    };
    Ok((1..).zip(context.columns(oid)?).map(row).map(|fields| relation.row(fields)).collect())
}

fn attribute(position: i32, column: &Column) -> Fields {
    let definition = column.kind.definition();
    fields![
        attname: &column.name, atttypid: column.kind.0, attnum: position, attnotnull: !column.is_nullable,
        atttypmod: column.digits.map_or(-1, |(precision, scale)| (precision << 16) + scale + MODIFIER_OFFSET),
        attlen: definition.bytes, attbyval: definition.is_by_value, attalign: definition.alignment,
        attstorage: definition.storage, attcollation: definition.collation, attstattarget: -1, attcacheoff: -1,
        attndims: i32::from(column.kind.element().is_some()), attislocal: true,
    ]
}

fn standard_column(position: i32, column: &Column, tenant: &str) -> Fields {
    let definition = column.kind.definition();
    let mut fields = fields![
        column_name: &column.name, ordinal_position: position, is_nullable: if column.is_nullable { "YES" } else { "NO" },
        data_type: column.kind.element().map_or_else(|| column.kind.sql_name(), |_| "ARRAY".to_owned()),
        udt_catalog: tenant, udt_schema: "pg_catalog", udt_name: definition.name, dtd_identifier: position.to_string(),
        is_self_referencing: "NO", is_identity: "NO", identity_cycle: "NO", is_generated: "NEVER", is_updatable: "NO",
    ];
    let (precision, scale) = column.digits.unzip();
    fields.extend(match definition.name {
        "int2" | "int4" | "int8" => {
            fields![numeric_precision: 8 * definition.bytes, numeric_precision_radix: 2, numeric_scale: 0]
        }
        "float4" => fields![numeric_precision: f32::MANTISSA_DIGITS, numeric_precision_radix: 2],
        "float8" => fields![numeric_precision: f64::MANTISSA_DIGITS, numeric_precision_radix: 2],
        "numeric" => fields![numeric_precision: precision, numeric_precision_radix: 10, numeric_scale: scale],
        "date" => fields![datetime_precision: 0],
        "time" | "timestamp" | "timestamptz" | "interval" => fields![datetime_precision: 6],
        "text" => fields![character_octet_length: 1_i64 << 30],
        _ => Vec::new(),
    });
    fields
}
