//! Any bytes as two versions of a schema.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| schemas::fuzz::schema_pair(data));
