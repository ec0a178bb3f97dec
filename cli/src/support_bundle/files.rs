//! Local files for a support bundle. Configuration files are parsed, which drops comments that may hold old secrets.

use super::{BundleArgs, Collected, Content};
use client::exit::Failure;
use serde_json::{Map, Value, json};
use std::fs::File;
use std::io;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;

/// Maximum bytes read from the end of each file.
const BYTES_MAX: u64 = 4 << 20;

/// # Errors
/// When a file that was named cannot be read.
pub(super) fn gather(args: &BundleArgs) -> Result<Collected, Failure> {
    let read = |path: &Path| tail(path).map_err(|error| Failure::io(format!("cannot read {}", path.display()), error));
    let mut found = vec![("local/machine.json".to_owned(), Ok(Content::Json(machine())))];
    for (number, path) in (1..).zip(&args.config) {
        found.push((format!("local/config-{number}.json"), from_toml(&read(path)?).map(Content::Json)));
    }
    for (number, path) in (1..).zip(&args.broker_conf) {
        found.push((format!("local/broker-conf-{number}.json"), Ok(Content::Json(from_properties(&read(path)?)))));
    }
    for (number, path) in (1..).zip(&args.log) {
        found.push((format!("local/log-{number}.txt"), Ok(Content::Text(read(path)?))));
    }
    Ok(found)
}

/// Starts at a line boundary, since a partial secret would not be recognized.
fn tail(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let skipped = file.metadata()?.len().saturating_sub(BYTES_MAX);
    if skipped > 0 {
        file.seek(SeekFrom::Start(skipped))?;
    }
    let mut bytes = Vec::new();
    file.take(BYTES_MAX).read_to_end(&mut bytes)?;
    let text = net::tls::plain_text(&bytes).unwrap_or_else(|| String::from_utf8_lossy(&bytes).into_owned());
    Ok(if skipped > 0 { text.split_once('\n').map_or("", |(_, rest)| rest).to_owned() } else { text })
}

/// Parser errors quote the file, so they are not passed on.
fn from_toml(text: &str) -> Result<Value, String> {
    toml::from_str(text).map_err(|error: toml::de::Error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        format!("invalid TOML at line {}, so its secrets cannot be redacted", before.matches('\n').count() + 1)
    })
}

fn from_properties(text: &str) -> Value {
    let joined = text.replace("\r\n", "\n").replace("\\\n", "");
    // The last line of a pasted key ends in `=`, too, and has no value.
    let pairs = joined.lines().filter_map(|line| line.split_once('=')).map(|(key, value)| (key.trim(), value.trim()));
    let is_name =
        |key: &str| !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._".contains(&byte));
    let settings = pairs.filter(|(key, value)| is_name(key) && !value.trim_matches('=').is_empty());
    Value::Object(settings.map(|(key, value)| (key.to_owned(), value.into())).collect())
}

fn machine() -> Value {
    let line = |path: &str| std::fs::read_to_string(path).ok().and_then(|text| text.lines().next().map(str::to_owned));
    let variables =
        std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    // Only the server's variables; the others are this command's own credentials.
    let settings = variables
        .filter(|(name, _)| name.starts_with("OTEL_") || (name.starts_with("MERIDIAN_") && name.contains("__")));
    json!({
        "kernel": line("/proc/version"),
        "load": line("/proc/loadavg"),
        "memory": line("/proc/meminfo"),
        "cores": std::thread::available_parallelism().ok(),
        "environment": settings.map(|(name, value)| (name, value.into())).collect::<Map<_, _>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_unparsable_files_are_omitted() {
        assert_eq!(from_toml("# old = \"canary\"\n[a]\nb = 1 # canary\n"), Ok(json!({ "a": { "b": 1 } })));
        assert!(
            from_toml("a = 1\nb = \"canary\n")
                .is_err_and(|reason| reason.contains("line 2") && !reason.contains("canary"))
        );
        let conf = "#old=canary\r\n! old=canary\r\na = 1,\\\r\n2\r\ncanary==\r\ncanary\r\nempty=\r\n";
        assert_eq!(from_properties(conf), json!({ "a": "1,2" }));
    }

    #[test]
    fn a_long_log_is_taken_from_the_beginning_of_a_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("{}\nlast\n", "x".repeat(BYTES_MAX as usize))).unwrap();
        assert_eq!(tail(file.path()).unwrap(), "last\n");
    }
}
