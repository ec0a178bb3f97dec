//! Decodes Avro, JSON and Protobuf payloads into Arrow columns or JSON.
