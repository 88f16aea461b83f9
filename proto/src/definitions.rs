//! The protobuf definitions themselves, for gRPC clients in other languages.

/// The import path and the text of every `.proto` file.
pub static SOURCES: &[(&str, &str)] = include!("generated/sources.rs");

/// The same files as an encoded `FileDescriptorSet`, without comments and custom options.
pub static DESCRIPTORS: &[u8] = include_bytes!("generated/descriptors.binpb");
