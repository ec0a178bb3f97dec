//! A source and a sink for files, and a sink for object stores.
