//! The source of every fuzz target: runs the decoder with the binary's name. See `tests/decoders`.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| squall_decoders::feed(env!("CARGO_BIN_NAME"), bytes));
