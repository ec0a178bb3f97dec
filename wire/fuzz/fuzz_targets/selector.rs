//! Any bytes as a message selector and a property value.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| selector::fuzz::selector(data));
