//! String functions.

use super::Function;
use crate::catalog::identifiers::{parse_name, quote_ident};
use crate::eval::Context;
use crate::types::Type;
use crate::value::Value;
use crate::{Result, invalid, unsupported};

const TEXT: Type = Type::TEXT;
const INT4: Type = Type::INT4;

pub(super) const FUNCTIONS: &[Function] = &[
    Function("lower", &[TEXT], 1, TEXT, |_, args| Ok(args[0].str().to_lowercase().into())),
    Function("upper", &[TEXT], 1, TEXT, |_, args| Ok(args[0].str().to_uppercase().into())),
    Function("length char_length", &[TEXT], 1, INT4, |_, args| Ok(args[0].str().chars().count().into())),
    Function("btrim", &[TEXT, TEXT], 1, TEXT, |_, args| Ok(args[0].str().trim_matches(&trimmed(args)[..]).into())),
    Function("ltrim", &[TEXT, TEXT], 1, TEXT, |_, args| {
        Ok(args[0].str().trim_start_matches(&trimmed(args)[..]).into())
    }),
    Function("rtrim", &[TEXT, TEXT], 1, TEXT, |_, args| Ok(args[0].str().trim_end_matches(&trimmed(args)[..]).into())),
    Function("starts_with", &[TEXT, TEXT], 2, Type::BOOL, |_, args| {
        Ok(args[0].str().starts_with(args[1].str()).into())
    }),
    Function("strpos", &[TEXT, TEXT], 2, INT4, |_, args| {
        Ok(args[0].str().split_once(args[1].str()).map_or(0, |(before, _)| before.chars().count() + 1).into())
    }),
    Function("replace", &[TEXT, TEXT, TEXT], 3, TEXT, |_, args| Ok(split(args).join(args[2].str()).into())),
    Function("string_to_array", &[TEXT, TEXT], 2, Type::TEXTS, |_, args| Ok(split(args).into_iter().collect())),
    Function("split_part", &[TEXT, TEXT, INT4], 3, TEXT, |_, args| {
        let mut parts = split(args).into_iter();
        let position = args[2].integer();
        let skipped = (position.unsigned_abs() as usize)
            .checked_sub(1)
            .ok_or_else(|| invalid("field position must not be zero"))?;
        Ok(if position < 0 { parts.nth_back(skipped) } else { parts.nth(skipped) }.unwrap_or_default().into())
    }),
    Function("substring", &[TEXT, TEXT], 2, TEXT, |context, args| {
        let groups = context.regex(args[1].str(), false)?.captures(args[0].str());
        Ok(groups.and_then(|groups| groups.get(usize::from(groups.len() > 1))).map(|found| found.as_str()).into())
    }),
    Function("substring substr", &[TEXT, INT4, INT4], 2, TEXT, |_, args| match args.get(2).map(Value::integer) {
        Some(..0) => Err(invalid("the length of a substring must not be negative")),
        length => {
            Ok(characters(&args[0], args[1].integer()..length.map_or(i64::MAX, |length| args[1].integer() + length)))
        }
    }),
    Function("left", &[TEXT, INT4], 2, TEXT, |_, args| {
        let origin = if args[1].integer() < 0 { args[0].str().chars().count() as i64 } else { 0 };
        Ok(characters(&args[0], 1..origin + args[1].integer() + 1))
    }),
    Function("regexp_replace", &[TEXT, TEXT, TEXT, TEXT], 3, TEXT, regexp_replace),
    Function("quote_ident", &[TEXT], 1, TEXT, |_, args| Ok(quote_ident(args[0].str()).into())),
    Function("quote_literal", &[TEXT], 1, TEXT, |_, args| Ok(quote_literal(args[0].str()).into())),
    Function("parse_ident", &[TEXT], 1, Type::TEXTS, |_, args| Ok(parse_name(args[0].str())?.into_iter().collect())),
];

fn trimmed(arguments: &[Value]) -> Vec<char> {
    arguments.get(1).map_or(" ", Value::str).chars().collect()
}

fn split(arguments: &[Value]) -> Vec<&str> {
    match (arguments[0].str(), arguments[1].str()) {
        ("", _) => Vec::new(),
        (text, "") => vec![text],
        (text, separator) => text.split(separator).collect(),
    }
}

/// Positions count from 1.
fn characters(text: &Value, positions: std::ops::Range<i64>) -> Value {
    let numbered = (1_i64..).zip(text.str().chars());
    numbered
        .filter(|(position, _)| positions.contains(position))
        .map(|(_, character)| character)
        .collect::<String>()
        .into()
}

fn regexp_replace(context: &Context<'_>, arguments: &[Value]) -> Result<Value> {
    let flags = arguments.get(3).map_or("", Value::str);
    if flags.contains(|flag| !matches!(flag, 'g' | 'i')) {
        return unsupported(format!("regexp_replace with the flags \"{flags}\""));
    }
    let regex = context.regex(arguments[1].str(), flags.contains('i'))?;
    let reference = context.regex(r"\\([1-9&\\])", false)?;
    let replacement = |groups: &regex::Captures<'_>| {
        let expand = |found: &regex::Captures<'_>| match &found[1] {
            "\\" => "\\".to_owned(),
            number => groups.get(number.parse().unwrap_or(0)).map_or("", |group| group.as_str()).to_owned(),
        };
        reference.replace_all(arguments[2].str(), expand).into_owned()
    };
    Ok(regex.replacen(arguments[0].str(), usize::from(!flags.contains('g')), replacement).into_owned().into())
}

fn quote_literal(text: &str) -> String {
    format!("{}'{}'", if text.contains('\\') { "E" } else { "" }, text.replace('\\', "\\\\").replace('\'', "''"))
}

/// Leaves out nulls.
pub(super) fn join(values: &[Value], separator: &str) -> String {
    values.iter().filter_map(|value| value.text(Type::ANY)).collect::<Vec<_>>().join(separator)
}

pub(super) fn format(template: &Value, arguments: &[Value]) -> Result<Value> {
    let mut characters = template.str().chars();
    let mut arguments = arguments.iter();
    let mut out = String::new();
    while let Some(character) = characters.next() {
        let specifier = if character == '%' { characters.next() } else { Some('%') };
        if specifier == Some('%') {
            out.push(character);
            continue;
        }
        match (specifier, arguments.next().ok_or_else(|| invalid("format has too few arguments"))?) {
            (Some('s'), value) => out.push_str(value.str()),
            (Some('I'), Value::Null) => return Err(invalid("format cannot write null as an identifier")),
            (Some('I'), value) => out.push_str(&quote_ident(value.str())),
            (Some('L'), Value::Null) => out.push_str("NULL"),
            (Some('L'), value) => out.push_str(&quote_literal(value.str())),
            _ => return unsupported("a format specifier other than %s, %I and %L"),
        }
    }
    Ok((!template.is_null()).then_some(out).into())
}
