//! Encodes the server's messages.

use crate::error::Error;
use bytes::BufMut;

pub fn message(out: &mut Vec<u8>, tag: u8, body: &[u8]) {
    out.push(tag);
    out.put_u32((body.len() + 4) as u32);
    out.put_slice(body);
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    out.extend(text.bytes().filter(|byte| *byte != 0).chain([0]));
}

/// A message that consists of strings.
pub(crate) fn texts(out: &mut Vec<u8>, tag: u8, texts: &[&str]) {
    let mut body = Vec::new();
    texts.iter().for_each(|text| put_text(&mut body, text));
    message(out, tag, &body);
}

/// An ErrorResponse, or for a warning a NoticeResponse.
pub(crate) fn report(out: &mut Vec<u8>, severity: &str, Error { reason, sql_state }: &Error) {
    let tag = if severity == "WARNING" { b'N' } else { b'E' };
    texts(
        out,
        tag,
        &[&format!("S{severity}"), &format!("V{severity}"), &format!("C{sql_state}"), &format!("M{reason}"), ""],
    );
}

/// The last message of a connection.
pub fn fatal(error: &Error) -> Vec<u8> {
    let mut out = Vec::new();
    report(&mut out, "FATAL", error);
    out
}

pub fn parameter_description(out: &mut Vec<u8>, types: &[u32]) {
    let mut body = Vec::new();
    body.put_u16(types.len() as u16);
    types.iter().for_each(|oid| body.put_u32(*oid));
    message(out, b't', &body);
}

#[derive(Debug)]
pub struct Column<'a> {
    pub name: &'a str,
    pub type_oid: u32,
    /// -1 if it varies.
    pub bytes: i16,
    pub is_binary: bool,
}

pub fn row_description(out: &mut Vec<u8>, columns: &[Column<'_>]) {
    let mut body = Vec::new();
    body.put_u16(columns.len() as u16);
    for column in columns {
        put_text(&mut body, column.name);
        // No source table and column.
        body.put_bytes(0, 6);
        body.put_u32(column.type_oid);
        body.put_i16(column.bytes);
        // No type modifier.
        body.put_i32(-1);
        body.put_u16(column.is_binary.into());
    }
    message(out, b'T', &body);
}
