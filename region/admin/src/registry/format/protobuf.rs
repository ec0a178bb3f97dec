//! Protobuf, given as the text of a `.proto` file or as a Base64-encoded `FileDescriptorProto`.

mod compatibility;
mod expansion;
mod link;
mod print;

use super::Source;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost::Message;
use prost_types::{FileDescriptorProto, FileDescriptorSet};
use serde_json::json;

/// The file name of a schema that is not imported.
const ROOT_NAME: &str = "default";
/// What the parser may copy for a schema and its imports.
const COPIED_BYTES_MAX: usize = 256 << 10;

pub(super) struct Protobuf {
    file: FileDescriptorProto,
    imports: Vec<FileDescriptorProto>,
}

/// Every statement of a `.proto` file has a character that Base64 lacks.
pub(crate) fn is_serialized(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte))
}

fn parse(name: &str, text: &str) -> Result<FileDescriptorProto, String> {
    let file = if is_serialized(text) {
        let file = STANDARD.decode(text).ok().and_then(|bytes| FileDescriptorProto::decode(&bytes[..]).ok());
        file.ok_or("it is neither a .proto file nor a Base64-encoded file descriptor")?
    } else {
        // The debug format has the line and column.
        protox_parse::parse(name, text).map_err(|error| format!("{error:?}"))?
    };
    if !matches!(file.syntax(), "" | "proto2" | "proto3") {
        return Err("editions are not supported; use proto2 or proto3".to_owned());
    }
    Ok(FileDescriptorProto { name: Some(name.to_owned()), source_code_info: None, ..file })
}

impl Protobuf {
    pub(super) fn new(text: &str, imports: &[Source<'_>]) -> Result<Self, String> {
        let texts = imports.iter().map(|import| import.text).chain([text]);
        if texts.map(expansion::copied_bytes).fold(0, usize::saturating_add) > COPIED_BYTES_MAX {
            return Err(format!(
                "its `extensions` and `extend` statements, with those of its imports, repeat more than {COPIED_BYTES_MAX} \
                 bytes of options and names; use fewer ranges or fields"
            ));
        }
        let mut file = parse(ROOT_NAME, text)?;
        let mut imports =
            imports.iter().map(|import| parse(import.name, import.text)).collect::<Result<Vec<_>, _>>()?;
        let linker = link::Linker::new(&file, &imports)?;
        imports.iter_mut().chain([&mut file]).try_for_each(|file| linker.link(file))?;
        Ok(Self { file, imports })
    }

    pub(super) fn text(&self, is_sorted: bool) -> String {
        print::file(&self.file, is_sorted)
    }

    pub(super) fn serialized(&self) -> String {
        STANDARD.encode(self.file.encode_to_vec())
    }

    pub(super) fn reads(&self, writer: &Self) -> Result<(), String> {
        compatibility::check(&self.file, &writer.file)?;
        writer.imports.iter().try_for_each(|written| {
            let read = self.imports.iter().find(|read| read.name == written.name);
            read.map_or(Ok(()), |read| compatibility::check(read, written))
        })
    }

    /// Pulsar's PROTOBUF_NATIVE definition of the first message.
    pub(super) fn into_native(mut self) -> String {
        let root =
            self.file.message_type.first().and_then(|message| super::qualify(self.file.package(), message.name()).ok());
        self.imports.push(self.file);
        let set = STANDARD.encode(FileDescriptorSet { file: self.imports }.encode_to_vec());
        json!({ "fileDescriptorSet": set, "rootMessageTypeName": root, "rootFileDescriptorName": ROOT_NAME })
            .to_string()
    }
}
