//! The functions that describe the session, objects and privileges.

use super::Function;
use crate::catalog::DATABASE_OID;
use crate::catalog::rows::{MODIFIER_OFFSET, UTF8};
use crate::eval::Context;
use crate::session::Session;
use crate::types::Type;
use crate::value::Value;
use crate::{Result, invalid, unsupported};
use postgres_wire::{Error, sql_state};

const ANY: Type = Type::ANY;
const BOOL: Type = Type::BOOL;
const INT4: Type = Type::INT4;
const NAME: Type = Type::NAME;
const OID: Type = Type::OID;
const TEXT: Type = Type::TEXT;
const PRIVILEGES: &str =
    "select insert update delete truncate references trigger rule usage create connect temp temporary execute member";

pub(super) const FUNCTIONS: &[Function] = &[
    // The session.
    Function("version", &[], 0, TEXT, |_, _| Ok(Session::version().into())),
    Function("current_database current_catalog", &[], 0, NAME, |context, _| Ok(Value::from(&context.session().tenant))),
    Function("current_schema", &[], 0, NAME, |context, _| Ok(Value::from(&context.session().schema))),
    Function("current_schemas", &[BOOL], 1, Type::NAMES, |context, args| {
        let implicit = (args[0].truth() == Some(true)).then_some("pg_catalog");
        Ok(implicit.into_iter().chain([context.session().schema.as_str()]).collect())
    }),
    Function("current_user current_role session_user user", &[], 0, NAME, |context, _| {
        Ok(Value::from(&context.session().role))
    }),
    Function("current_setting", &[TEXT, BOOL], 1, TEXT, |context, args| {
        match context.session().setting(args[0].str()) {
            Err(_) if args.get(1) == Some(&Value::Bool(true)) => Ok(Value::Null),
            found => found.map(Value::from),
        }
    }),
    Function("set_config", &[TEXT, TEXT, BOOL], 3, TEXT, set_config),
    Function("pg_backend_pid", &[], 0, INT4, |context, _| Ok(context.session().process_id.into())),
    Function("pg_is_in_recovery", &[], 0, BOOL, |_, _| Ok(false.into())),
    Function("pg_my_temp_schema", &[], 0, OID, |_, _| Ok(0.into())),
    // A session cannot take a lock, so it has none to release.
    Function("pg_advisory_unlock_all", &[], 0, Type::VOID, |_, _| Ok("".into())),
    Function("getdatabaseencoding pg_client_encoding", &[], 0, NAME, |_, _| Ok("UTF8".into())),
    Function("pg_encoding_to_char", &[INT4], 1, NAME, |_, args| {
        Ok(if args[0].integer() == UTF8 { "UTF8" } else { "" }.into())
    }),
    Function("pg_char_to_encoding", &[NAME], 1, INT4, |_, args| {
        Ok(if args[0].str() == "UTF8" { UTF8 } else { -1 }.into())
    }),
    // Objects.
    Function("to_regclass", &[TEXT], 1, Type::REGCLASS, |context, args| find(context, args, Type::REGCLASS)),
    Function("to_regtype", &[TEXT], 1, Type::REGTYPE, |context, args| find(context, args, Type::REGTYPE)),
    Function("to_regproc", &[TEXT], 1, Type::REGPROC, |context, args| find(context, args, Type::REGPROC)),
    Function("to_regrole", &[TEXT], 1, Type::REGROLE, |context, args| find(context, args, Type::REGROLE)),
    Function("to_regnamespace", &[TEXT], 1, Type::REGNAMESPACE, |context, args| {
        find(context, args, Type::REGNAMESPACE)
    }),
    Function("pg_get_userbyid", &[OID], 1, NAME, |context, args| {
        let role = context.catalog.roles().into_iter().find(|(oid, _)| *oid == args[0].oid());
        Ok(role.map_or_else(|| format!("unknown (OID={})", args[0].oid()), |(_, name)| name.to_owned()).into())
    }),
    Function("pg_table_is_visible", &[OID], 1, BOOL, |context, args| {
        Ok(context.relation(args[0].oid())?.map(|(.., is_visible)| is_visible).into())
    }),
    // All other objects are in pg_catalog.
    Function(
        "pg_type_is_visible pg_function_is_visible pg_collation_is_visible pg_conversion_is_visible pg_operator_is_visible \
         pg_opclass_is_visible pg_opfamily_is_visible pg_statistics_obj_is_visible pg_ts_config_is_visible \
         pg_ts_dict_is_visible pg_ts_parser_is_visible pg_ts_template_is_visible",
        &[OID],
        1,
        BOOL,
        |_, _| Ok(true.into()),
    ),
    Function("pg_relation_is_publishable pg_is_other_temp_schema", &[OID], 1, BOOL, |_, _| Ok(false.into())),
    Function("pg_tablespace_location", &[OID], 1, TEXT, |_, _| Ok("".into())),
    Function("pg_get_function_result", &[OID], 1, TEXT, |context, args| {
        Ok(context.signature(args[0].oid()).map(|(result, _)| result).into())
    }),
    Function("pg_get_function_arguments pg_get_function_identity_arguments", &[OID], 1, TEXT, |context, args| {
        Ok(context.signature(args[0].oid()).map(|(_, arguments)| arguments.join(", ")).into())
    }),
    Function("oidvectortypes", &[Type::OIDVECTOR], 1, TEXT, |_, args| {
        Ok(args[0].elements().iter().map(|oid| Type(oid.oid()).sql_name()).collect::<Vec<_>>().join(", ").into())
    }),
    // There are no comments, and no objects of these kinds. PostgreSQL also returns null for one that does not exist.
    Function("obj_description shobj_description", &[OID, NAME], 1, TEXT, null),
    Function("col_description", &[OID, INT4], 2, TEXT, null),
    Function("pg_get_expr", &[ANY, OID, BOOL], 2, TEXT, null),
    Function("pg_get_indexdef", &[OID, INT4, BOOL], 1, TEXT, null),
    Function("pg_get_serial_sequence", &[TEXT, TEXT], 2, TEXT, null),
    Function("pg_get_viewdef", &[Type::REGCLASS, ANY], 1, TEXT, null),
    Function("pg_get_constraintdef pg_get_ruledef pg_get_triggerdef", &[OID, BOOL], 1, TEXT, null),
    Function("pg_get_partkeydef pg_get_partition_constraintdef pg_get_function_sqlbody", &[OID], 1, TEXT, null),
    Function("pg_get_statisticsobjdef pg_get_statisticsobjdef_columns", &[OID], 1, TEXT, null),
    // Sizes are unknown.
    Function("pg_relation_size pg_table_size pg_total_relation_size", &[Type::REGCLASS, TEXT], 1, Type::INT8, null),
    Function("pg_database_size pg_tablespace_size pg_stat_get_numscans", &[ANY], 1, Type::INT8, null),
    Function("pg_indexes_size", &[Type::REGCLASS], 1, Type::INT8, |_, _| Ok(0.into())),
    Function("pg_size_pretty", &[Type::INT8], 1, TEXT, |_, args| Ok(pretty_size(args[0].integer()).into())),
    // Privileges. The first argument, a role, is optional.
    Function("has_table_privilege has_any_column_privilege", &[ANY; 3], 2, BOOL, |context, args| {
        has_privilege(context, args, Type::REGCLASS, "select")
    }),
    Function("has_column_privilege", &[ANY; 4], 3, BOOL, has_column_privilege),
    Function("has_schema_privilege", &[ANY; 3], 2, BOOL, |context, args| {
        has_privilege(context, args, Type::REGNAMESPACE, "usage")
    }),
    Function("has_type_privilege", &[ANY; 3], 2, BOOL, |context, args| {
        has_privilege(context, args, Type::REGTYPE, "usage")
    }),
    Function("has_database_privilege", &[ANY; 3], 2, BOOL, |context, args| {
        let (database, is_granted) = requested(context, args, "connect")?;
        let session = context.session();
        let own = [
            Value::from(&session.tenant),
            Value::from(&session.database),
            DATABASE_OID.into(),
            (DATABASE_OID + 1).into(),
        ];
        Ok(own.contains(database).then_some(is_granted).into())
    }),
    Function("pg_has_role", &[ANY; 3], 2, BOOL, |context, args| {
        let (role, is_granted) = requested(context, args, "usage member")?;
        Ok((is_granted && is_caller(context, role)).into())
    }),
];

fn null(_: &Context<'_>, _: &[Value]) -> Result<Value> {
    Ok(Value::Null)
}

fn find(context: &Context<'_>, arguments: &[Value], kind: Type) -> Result<Value> {
    context.oid_of(arguments[0].str(), kind).map(Value::from)
}

/// The node keeps the settings, so a query can only confirm one.
fn set_config(context: &Context<'_>, arguments: &[Value]) -> Result<Value> {
    let name = arguments[0].str();
    if context.session().setting(name).is_ok_and(|value| value == arguments[1].str()) {
        return Ok(arguments[1].clone());
    }
    Err(Error::new(sql_state::FEATURE_NOT_SUPPORTED, format!("set_config cannot change \"{name}\"; use SET")))
}

pub(super) fn format_type(arguments: &[Value]) -> Value {
    let kind = Type(arguments[0].oid());
    let modifier = arguments.get(1).map_or(0, Value::integer) - i64::from(MODIFIER_OFFSET);
    let (element, brackets) = kind.element().map_or((kind, ""), |element| (element, "[]"));
    match element {
        _ if arguments[0].is_null() => Value::Null,
        Type(0) => "-".into(),
        _ if !kind.exists() => "???".into(),
        Type::NUMERIC if modifier >= 0 => format!("numeric({},{}){brackets}", modifier >> 16, modifier & 0xffff).into(),
        Type::VARCHAR | Type::BPCHAR if modifier >= 0 => format!("{}({modifier}){brackets}", element.sql_name()).into(),
        _ => kind.sql_name().into(),
    }
}

fn pretty_size(bytes: i64) -> String {
    let mut text = String::new();
    for (power, unit) in ["bytes", "kB", "MB", "GB", "TB", "PB"].into_iter().enumerate() {
        let size = 1_u64 << (10 * power);
        let amount = (bytes.unsigned_abs() + size / 2) / size;
        text = format!("{}{amount} {unit}", if bytes < 0 { "-" } else { "" });
        if amount < 10 * 1024 {
            break;
        }
    }
    text
}

fn is_caller(context: &Context<'_>, role: &Value) -> bool {
    context.catalog.roles().last().is_some_and(|(oid, name)| [Value::from(*oid), Value::from(*name)].contains(role))
}

/// The object among the arguments, and whether one of their privileges is among those `granted`.
fn requested<'a>(context: &Context<'_>, arguments: &'a [Value], granted: &str) -> Result<(&'a Value, bool)> {
    let (object, privileges) = match arguments {
        [role @ .., object, privileges] if role.iter().all(|role| is_caller(context, role)) => (object, privileges),
        _ => return unsupported("checking the privileges of another role"),
    };
    let mut is_granted = false;
    for privilege in privileges.str().to_lowercase().split(',').map(str::trim) {
        if !PRIVILEGES.split(' ').any(|known| privilege.split(" with ").next() == Some(known)) {
            return Err(invalid(format!("\"{privilege}\" is not a privilege")));
        }
        is_granted |= granted.split(' ').any(|known| known == privilege);
    }
    Ok((object, is_granted))
}

/// The catalogs have only what the role may read.
fn has_privilege(context: &Context<'_>, arguments: &[Value], kind: Type, granted: &str) -> Result<Value> {
    let (object, is_granted) = requested(context, arguments, granted)?;
    let object = match object {
        Value::Text(name) if kind == Type::REGNAMESPACE => crate::quote_ident(name).into(),
        other => other.clone(),
    };
    let oid = context.convert(object, ANY, kind)?.oid();
    Ok(context.name_of(oid, kind)?.map(|_| is_granted).into())
}

fn has_column_privilege(context: &Context<'_>, arguments: &[Value]) -> Result<Value> {
    let mut arguments = arguments.to_vec();
    let column = arguments.remove(arguments.len() - 2);
    let table = context.convert(arguments[arguments.len() - 2].clone(), ANY, Type::REGCLASS)?;
    let columns = context.columns(table.oid())?;
    match column {
        Value::Integer(position) if !(1..=columns.len() as i64).contains(&position) => Ok(Value::Null),
        Value::Text(name) if !columns.iter().any(|known| known.name == *name) => {
            Err(Error::new(sql_state::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist")))
        }
        _ => has_privilege(context, &arguments, Type::REGCLASS, "select"),
    }
}
