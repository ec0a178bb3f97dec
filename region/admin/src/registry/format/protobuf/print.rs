//! Prints a linked descriptor as a `.proto` file. Messages keep their order, because records name them by index.

use super::link::{FIELD_NUMBER_MAX, is_map_entry, oneof_of};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, ServiceDescriptorProto,
    UninterpretedOption,
};
use std::collections::BTreeMap;

/// The options of a descriptor as sorted `name = value`: the listed flags and strings, and all that came from a text.
macro_rules! options {
    ($descriptor:expr; $($flag:ident)*; $($text:ident)*) => {{
        let mut all: Vec<String> = Vec::new();
        if let Some(options) = &$descriptor.options {
            $(all.extend(options.$flag.map(|flag| format!("{} = {flag}", stringify!($flag))));)*
            $(all.extend(options.$text.as_ref().map(|text| format!("{} = {}", stringify!($text), quote(text))));)*
            all.extend(options.uninterpreted_option.iter().map(uninterpreted));
        }
        all.sort();
        all
    }};
}

/// The types of a scope that are not printed yet. A map or group prints its own.
type Nested<'a> = BTreeMap<&'a str, &'a DescriptorProto>;

struct Printer {
    out: String,
    depth: usize,
    is_proto3: bool,
    /// Sorts imports and fields.
    is_sorted: bool,
}

pub(super) fn file(file: &FileDescriptorProto, is_sorted: bool) -> String {
    let is_proto3 = file.syntax() == "proto3";
    let mut printer = Printer { out: String::new(), depth: 0, is_proto3, is_sorted };
    printer.line(if is_proto3 { "syntax = \"proto3\";" } else { "syntax = \"proto2\";" });
    if !file.package().is_empty() {
        printer.line(&format!("package {};", file.package()));
    }
    let mut imports: Vec<_> = file.dependency.iter().map(|path| (path, "")).collect();
    for index in &file.public_dependency {
        if let Some((_, modifier)) = usize::try_from(*index).ok().and_then(|index| imports.get_mut(index)) {
            *modifier = "public ";
        }
    }
    if is_sorted {
        imports.sort();
    }
    imports.iter().for_each(|(path, modifier)| printer.line(&format!("import {modifier}{};", quote(path))));
    let mut options = options!(file; java_multiple_files java_string_check_utf8 cc_enable_arenas deprecated;
        java_package java_outer_classname go_package csharp_namespace objc_class_prefix php_namespace ruby_package swift_prefix);
    let optimized = file.options.as_ref().filter(|options| options.optimize_for.is_some());
    options.extend(optimized.map(|options| format!("optimize_for = {}", options.optimize_for().as_str_name())));
    options.sort();
    printer.options(&options);
    printer.line("");
    printer.types(&file.message_type, &file.enum_type, &file.extension, by_name(&file.message_type));
    file.service.iter().for_each(|service| printer.service(service));
    printer.out
}

impl Printer {
    fn line(&mut self, text: &str) {
        self.out.extend(std::iter::repeat_n("  ", self.depth).chain([text, "\n"]));
    }

    fn block(&mut self, head: &str, body: impl FnOnce(&mut Self)) {
        self.line(&format!("{head} {{"));
        self.depth += 1;
        body(self);
        self.depth -= 1;
        self.line("}");
    }

    fn options(&mut self, options: &[String]) {
        options.iter().for_each(|option| self.line(&format!("option {option};")));
    }

    fn types(
        &mut self,
        messages: &[DescriptorProto],
        enums: &[EnumDescriptorProto],
        extensions: &[FieldDescriptorProto],
        mut nested: Nested<'_>,
    ) {
        for field in extensions {
            self.block(&format!("extend {}", field.extendee()), |printer| printer.field(field, &mut nested));
        }
        for message in messages.iter().filter(|message| nested.contains_key(message.name())) {
            self.message(&format!("message {}", message.name()), message);
        }
        enums.iter().for_each(|symbols| self.enumeration(symbols));
    }

    fn message(&mut self, head: &str, message: &DescriptorProto) {
        let mut fields = Vec::from_iter(&message.field);
        let mut nested = by_name(&message.nested_type);
        if self.is_sorted {
            fields.sort_by_key(|field| field.number());
        }
        fields.sort_by_key(|field| oneof_of(field));
        self.block(head, |printer| {
            printer.options(&options!(message; deprecated;));
            let reserved = message.reserved_range.iter().map(|range| ("reserved", range.start(), range.end()));
            for (word, start, end) in
                reserved.chain(message.extension_range.iter().map(|range| ("extensions", range.start(), range.end())))
            {
                printer.line(&format!("{word} {start} to {};", end.saturating_sub(1).min(FIELD_NUMBER_MAX)));
            }
            message.reserved_name.iter().for_each(|name| printer.line(&format!("reserved {};", quote(name))));
            for members in fields.chunk_by(|a, b| oneof_of(a) == oneof_of(b)) {
                let mut print = |printer: &mut Self| members.iter().for_each(|field| printer.field(field, &mut nested));
                match oneof_of(members[0]).and_then(|index| message.oneof_decl.get(usize::try_from(index).ok()?)) {
                    Some(oneof) => printer.block(&format!("oneof {}", oneof.name()), print),
                    None => print(printer),
                }
            }
            printer.types(&message.nested_type, &message.enum_type, &message.extension, nested);
        });
    }

    fn field(&mut self, field: &FieldDescriptorProto, nested: &mut Nested<'_>) {
        let label = match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if oneof_of(field).is_some() || (self.is_proto3 && !field.proto3_optional()) => "",
            Label::Optional => "optional ",
        };
        let mut options = options!(field; packed deprecated;);
        options.extend(field.default_value.as_ref().map(|value| match field.r#type() {
            Type::String => format!("default = {}", quote(value)),
            // Already escaped.
            Type::Bytes => format!("default = \"{value}\""),
            _ => format!("default = {value}"),
        }));
        let json_name = field.json_name.as_ref().filter(|name| **name != camel_case(field.name()));
        options.extend(json_name.map(|name| format!("json_name = {}", quote(name))));
        let name = field.name();
        let tail = format!("= {}{}", field.number(), bracketed(&options));
        let simple = field.type_name().rsplit('.').next().unwrap_or_default();
        let is_group = field.r#type() == Type::Group;
        let is_inline = nested.get(simple).is_some_and(|own| is_group || is_map_entry(own));
        let inline = if is_inline { nested.remove(simple) } else { None };
        match inline {
            Some(group) if is_group => self.message(&format!("{label}group {simple} {tail}"), group),
            Some(entry) => self
                .line(&format!("map<{}> {name} {tail};", Vec::from_iter(entry.field.iter().map(type_of)).join(", "))),
            None => self.line(&format!("{label}{} {name} {tail};", type_of(field))),
        }
    }

    fn enumeration(&mut self, symbols: &EnumDescriptorProto) {
        self.block(&format!("enum {}", symbols.name()), |printer| {
            printer.options(&options!(symbols; allow_alias deprecated;));
            symbols
                .reserved_range
                .iter()
                .for_each(|range| printer.line(&format!("reserved {} to {};", range.start(), range.end())));
            symbols.reserved_name.iter().for_each(|name| printer.line(&format!("reserved {};", quote(name))));
            for value in &symbols.value {
                let options = bracketed(&options!(value; deprecated;));
                printer.line(&format!("{} = {}{options};", value.name(), value.number()));
            }
        });
    }

    fn service(&mut self, service: &ServiceDescriptorProto) {
        let side = |is_stream, name: &str| format!("({}{name})", if is_stream { "stream " } else { "" });
        self.block(&format!("service {}", service.name()), |printer| {
            for method in &service.method {
                let input = side(method.client_streaming(), method.input_type());
                let output = side(method.server_streaming(), method.output_type());
                printer.line(&format!("rpc {}{input} returns {output};", method.name()));
            }
        });
    }
}

fn by_name(messages: &[DescriptorProto]) -> Nested<'_> {
    messages.iter().map(|message| (message.name(), message)).collect()
}

fn type_of(field: &FieldDescriptorProto) -> String {
    field.type_name.clone().unwrap_or_else(|| field.r#type().as_str_name().trim_start_matches("TYPE_").to_lowercase())
}

fn quote(text: impl AsRef<[u8]>) -> String {
    format!("\"{}\"", text.as_ref().escape_ascii())
}

fn bracketed(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

/// The default JSON name of a field.
fn camel_case(name: &str) -> String {
    let pairs = std::iter::once(' ').chain(name.chars()).zip(name.chars()).filter(|(_, c)| *c != '_');
    pairs.map(|(before, c)| if before == '_' { c.to_ascii_uppercase() } else { c }).collect()
}

fn uninterpreted(option: &UninterpretedOption) -> String {
    let parts = option
        .name
        .iter()
        .map(|part| if part.is_extension { format!("({})", part.name_part) } else { part.name_part.clone() });
    let values = [
        option.identifier_value.clone(),
        option.positive_int_value.map(|value| value.to_string()),
        option.negative_int_value.map(|value| value.to_string()),
        option.double_value.map(|value| format!("{value:?}")),
        option.string_value.as_ref().map(quote),
        option.aggregate_value.as_ref().map(|value| format!("{{ {value} }}")),
    ];
    format!("{} = {}", Vec::from_iter(parts).join("."), values.into_iter().flatten().next().unwrap_or_default())
}
