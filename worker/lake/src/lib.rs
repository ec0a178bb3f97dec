//! Topics as Iceberg tables, and SQL queries on them.

pub mod schemas;
pub mod sql;
pub mod tables;
