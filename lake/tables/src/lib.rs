//! Writes topics to Iceberg tables, and maintains those.
