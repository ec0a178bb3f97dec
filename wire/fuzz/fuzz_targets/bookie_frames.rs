//! Any bytes as a bookie request and as a bookie response, with and without a valid checksum.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| wire_fuzz::bookie_frames(data));
