//! Any bytes as a topic pattern and a topic name.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| broker::fuzz::topic_pattern(data));
