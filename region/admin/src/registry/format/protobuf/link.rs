//! Resolves the type names of a file to full names, and validates its fields.
//!
//! Clients import Google's and Confluent's files without a reference. Their types are recognized by package.

use crate::registry::format::qualify;
use prost_types::field_descriptor_proto::Type;
use prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, UninterpretedOption,
};
use std::collections::{BTreeMap, BTreeSet};

/// The directory and the package of the built-in files.
const BUILT_IN: [(&str, &str); 3] =
    [("google/protobuf/", "google.protobuf."), ("google/type/", "google.type."), ("confluent/", "confluent.")];
const BUILT_IN_ENUMS: [&str; 7] =
    ["NullValue", "Syntax", "Field.Kind", "Field.Cardinality", "CalendarPeriod", "DayOfWeek", "Month"];
pub(super) const FIELD_NUMBER_MAX: i32 = (1 << 29) - 1;

#[derive(Default)]
pub(super) struct Linker {
    /// Messages and enums by full name.
    types: BTreeMap<String, Type>,
    built_in_packages: BTreeSet<&'static str>,
}

impl Linker {
    pub(super) fn new(root: &FileDescriptorProto, imports: &[FileDescriptorProto]) -> Result<Self, String> {
        let mut linker = Self::default();
        for file in imports.iter().chain([root]) {
            linker.declare(file.package(), &file.message_type, &file.enum_type)?;
            for path in file.dependency.iter().filter(|path| imports.iter().all(|import| import.name() != *path)) {
                let built_in = BUILT_IN.iter().find(|(directory, _)| path.starts_with(directory));
                let (_, package) = built_in.ok_or_else(|| {
                    format!("it imports \"{path}\": register that file, and add a reference of this name")
                })?;
                linker.built_in_packages.insert(package);
            }
        }
        Ok(linker)
    }

    fn declare(
        &mut self,
        scope: &str,
        messages: &[DescriptorProto],
        enums: &[EnumDescriptorProto],
    ) -> Result<(), String> {
        let names = messages.iter().map(|message| (message.name(), Type::Message));
        for (name, kind) in names.chain(enums.iter().map(|symbols| (symbols.name(), Type::Enum))) {
            if !is_identifier(name) || self.types.insert(qualify(scope, name)?, kind).is_some() {
                return Err(format!("the type name '{name}' is invalid, or defined twice"));
            }
        }
        messages.iter().try_for_each(|message| {
            self.declare(&qualify(scope, message.name())?, &message.nested_type, &message.enum_type)
        })
    }

    pub(super) fn link(&self, file: &mut FileDescriptorProto) -> Result<(), String> {
        let scope = file.package().to_owned();
        file.enum_type.iter_mut().try_for_each(link_enum)?;
        file.extension.iter_mut().try_for_each(|field| self.link_field(&scope, field))?;
        for method in file.service.iter_mut().flat_map(|service| &mut service.method) {
            method.input_type = Some(self.resolve(&scope, method.input_type())?.0);
            method.output_type = Some(self.resolve(&scope, method.output_type())?.0);
        }
        file.message_type.iter_mut().try_for_each(|message| self.link_message(&scope, message))
    }

    fn link_message(&self, scope: &str, message: &mut DescriptorProto) -> Result<(), String> {
        let scope = qualify(scope, message.name())?;
        let mut numbers = BTreeSet::new();
        let mut names = message.reserved_name.iter().map(String::as_str).collect::<BTreeSet<_>>();
        for field in &message.field {
            let has_oneof = |index| usize::try_from(index).is_ok_and(|index| index < message.oneof_decl.len());
            let is_valid = is_identifier(field.name())
                && (1..=FIELD_NUMBER_MAX).contains(&field.number())
                && field.oneof_index.is_none_or(has_oneof);
            if !(is_valid && numbers.insert(field.number()) && names.insert(field.name())) {
                return Err(format!(
                    "field '{}' of {scope} has an invalid, reserved or duplicate name or number",
                    field.name()
                ));
            }
        }
        for range in &message.reserved_range {
            if let Some(number) = numbers.range(range.start()..).next().filter(|number| **number < range.end()) {
                return Err(format!("{scope} uses the reserved number {number}"));
            }
        }
        message.enum_type.iter_mut().try_for_each(link_enum)?;
        message.field.iter_mut().chain(&mut message.extension).try_for_each(|field| self.link_field(&scope, field))?;
        message.nested_type.iter_mut().try_for_each(|nested| self.link_message(&scope, nested))
    }

    fn link_field(&self, scope: &str, field: &mut FieldDescriptorProto) -> Result<(), String> {
        if let Some(name) = &field.type_name {
            let (name, kind) = self.resolve(scope, name)?;
            field.type_name = Some(name);
            field.r#type.get_or_insert(kind as i32);
        }
        if let Some(name) = &field.extendee {
            field.extendee = Some(self.resolve(scope, name)?.0);
        }
        if let Some(options) = &mut field.options {
            options.packed = take_flag(&mut options.uninterpreted_option, "packed").or(options.packed);
        }
        Ok(())
    }

    /// Searches from the innermost scope outwards.
    fn resolve(&self, scope: &str, name: &str) -> Result<(String, Type), String> {
        let (scope, name) = name.strip_prefix('.').map_or((scope, name), |absolute| ("", absolute));
        for scope in std::iter::successors(Some(scope), |scope| Some(scope.rsplit_once('.')?.0)).chain([""]) {
            let full = qualify(scope, name)?;
            if let Some(kind) = self.types.get(&full) {
                return Ok((format!(".{full}"), *kind));
            }
        }
        match self.built_in_packages.iter().find_map(|package| name.strip_prefix(package)) {
            Some(simple) => {
                Ok((format!(".{name}"), if BUILT_IN_ENUMS.contains(&simple) { Type::Enum } else { Type::Message }))
            }
            None => Err(format!("the type '{name}' is neither defined nor imported")),
        }
    }
}

fn link_enum(symbols: &mut EnumDescriptorProto) -> Result<(), String> {
    if let Some(options) = &mut symbols.options {
        options.allow_alias = take_flag(&mut options.uninterpreted_option, "allow_alias").or(options.allow_alias);
    }
    if symbols.value.is_empty() { Err(format!("enum '{}' has no values", symbols.name())) } else { Ok(()) }
}

/// Interprets an option that a client needs to load the descriptor or to encode with it.
fn take_flag(options: &mut Vec<UninterpretedOption>, name: &str) -> Option<bool> {
    let index = options
        .iter()
        .position(|option| matches!(&option.name[..], [part] if !part.is_extension && part.name_part == name))?;
    Some(options.remove(index).identifier_value() == "true")
}

fn is_identifier(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

/// The index of a field's `oneof`, unless that only stands for `optional`.
pub(super) fn oneof_of(field: &FieldDescriptorProto) -> Option<i32> {
    field.oneof_index.filter(|_| !field.proto3_optional())
}

pub(super) fn is_map_entry(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(|options| options.map_entry())
}
