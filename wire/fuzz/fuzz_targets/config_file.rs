//! Any bytes as a Pulsar properties file and as TOML.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| server::config::fuzz::config_file(data));
