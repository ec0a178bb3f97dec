//! The console's static files, embedded in the binary.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::LazyLock;

macro_rules! files {
    ($($name:literal),*) => { &[$(($name, include_bytes!(concat!("../../../console/ui/", $name)))),*] };
}

const FILES: &[(&str, &[u8])] = files!["index.html", "app.js", "style.css", "icon.svg", "LICENSES.txt"];

/// A hash of the embedded files, used as their ETag.
pub(super) fn build() -> &'static str {
    static BUILD: LazyLock<String> = LazyLock::new(|| {
        let mut hasher = DefaultHasher::new();
        FILES.hash(&mut hasher);
        format!("\"{:016x}\"", hasher.finish())
    });
    &BUILD
}

/// `known` is the ETag of the browser's cached copy.
pub(super) fn serve(name: &str, known: Option<&str>) -> Option<Response> {
    let name = if name.is_empty() { "index.html" } else { name };
    let (_, bytes) = FILES.iter().find(|(own, _)| *own == name)?;
    let kind = match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/plain; charset=utf-8",
    };
    let headers = [(header::CONTENT_TYPE, kind), (header::ETAG, build()), (header::CACHE_CONTROL, "no-cache")];
    Some(match known == Some(build()) {
        true => (StatusCode::NOT_MODIFIED, headers).into_response(),
        false => (headers, *bytes).into_response(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;
    use std::path::Path;

    #[test]
    fn every_ui_file_is_served_and_the_total_is_small() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../console/ui").read_dir().unwrap();
        let found: BTreeSet<String> = dir.map(|entry| entry.unwrap().file_name().display().to_string()).collect();
        assert_eq!(found, FILES.iter().map(|(name, _)| (*name).to_owned()).collect());
        assert!(FILES.iter().map(|(_, bytes)| bytes.len()).sum::<usize>() < 500 << 10);
        assert_eq!(serve("", Some(build())).unwrap().status(), StatusCode::NOT_MODIFIED);
        assert!(serve("../package.json", None).is_none());
    }
}
