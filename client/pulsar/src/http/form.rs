//! Request bodies of type `multipart/form-data` (RFC 7578).

use bytes::Bytes;
use serde_json::Value;
use std::hash::{BuildHasher, RandomState};

#[derive(Clone, Debug, Default)]
pub struct Form {
    /// The headers and the content of each part.
    parts: Vec<(String, Bytes)>,
}

impl Form {
    pub fn text(self, name: &str, text: &str) -> Self {
        self.part(&format!("name=\"{name}\""), "text/plain; charset=utf-8", text.to_owned().into())
    }

    pub fn json(self, name: &str, value: &Value) -> Self {
        self.part(&format!("name=\"{name}\""), "application/json", value.to_string().into())
    }

    pub fn file(self, name: &str, file_name: &str, content: Bytes) -> Self {
        let file_name = file_name.replace(|letter: char| letter.is_control() || "\"\\".contains(letter), "_");
        self.part(&format!("name=\"{name}\"; filename=\"{file_name}\""), "application/octet-stream", content)
    }

    fn part(mut self, parameters: &str, content_type: &str, content: Bytes) -> Self {
        let headers = format!("Content-Disposition: form-data; {parameters}\r\nContent-Type: {content_type}");
        self.parts.push((headers, content));
        self
    }

    /// The content type and the body. The boundary is random, so that no part contains it.
    pub(super) fn encode(&self) -> (String, Bytes) {
        let boundary = format!("meridian-{:016x}", RandomState::new().hash_one(()));
        let mut body = Vec::new();
        for (headers, content) in &self.parts {
            body.extend_from_slice(format!("--{boundary}\r\n{headers}\r\n\r\n").as_bytes());
            body.extend_from_slice(content);
            body.extend_from_slice(b"\r\n");
        }
        body.extend_from_slice(format!("--{boundary}--\r\n").as_bytes());
        (format!("multipart/form-data; boundary={boundary}"), body.into())
    }
}

#[cfg(test)]
mod tests {
    use super::Form;

    #[test]
    fn content_is_unchanged_and_a_file_name_stays_inside_its_header() {
        let (content_type, body) = Form::default().file("data", "a\"\r\n.py", "--\r\n".into()).encode();
        let boundary = content_type.split_once("boundary=").unwrap().1;
        let expected = "--B\r\nContent-Disposition: form-data; name=\"data\"; filename=\"a___.py\"\r\n\
            Content-Type: application/octet-stream\r\n\r\n--\r\n\r\n--B--\r\n";
        assert_eq!(body, expected.replace('B', boundary));
    }
}
