//! Properties that hold for any configuration file. The fuzz target and the seeded tests both call this.

use super::{ServerConfig, Settings, broker_conf, file};
use base::RegionName;

/// Reads the bytes as a `broker.conf` and as TOML. No file that they name is opened.
///
/// # Panics
/// When a property does not hold.
pub fn config_file(data: &[u8]) {
    let (Some(content), Ok(region)) = (broker_conf::decode(data), RegionName::parse("east")) else { return };
    if let Err(error) = Settings::new(ServerConfig::standalone("data".into(), region)).properties("conf", &content) {
        assert!(error.setting.starts_with("conf:"), "an error names its line");
    }
    if let Err(error) = file::entries("conf", &content) {
        assert!(error.setting.starts_with("conf:"), "an error names its line");
    }

    let pairs = |content: &str| {
        let entries = broker_conf::entries(content).ok()?.into_iter();
        Some(entries.map(|entry| (entry.key, entry.value)).collect::<Vec<_>>())
    };
    let Some(read) = pairs(&content) else { return };
    assert!(read.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>() <= content.len());
    let escape = |text: &str| text.encode_utf16().map(|unit| format!("\\u{unit:04x}")).collect::<String>();
    let written: String = read.iter().map(|(key, value)| format!("{}={}\n", escape(key), escape(value))).collect();
    assert_eq!(pairs(&written), Some(read), "the settings survive being written and read again");
}
