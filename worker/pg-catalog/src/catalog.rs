//! The topics that one role may read, as tables with OIDs.

mod context;
pub(crate) mod identifiers;
mod objects;
pub(crate) mod relations;
pub(crate) mod rows;

pub(crate) use context::Context;

use crate::session::Session;
use crate::types::Type;
use std::collections::{BTreeMap, BTreeSet};

/// The role that owns every object. It is named after the tenant.
pub(crate) const OWNER_OID: u32 = 10;
const ROLE_OID: u32 = 16_384;
pub(crate) const DATABASE_OID: u32 = 16_385;
pub(crate) const PG_CATALOG_OID: u32 = 11;
const INFORMATION_SCHEMA_OID: u32 = 13_000;
/// Some clients keep an OID in a signed integer.
const HASHED_OIDS: std::ops::Range<u32> = 1 << 16..(1 << 31) - (1 << 20);

#[derive(Clone, Debug)]
pub struct Table {
    pub oid: u32,
    pub tenant: String,
    pub schema: String,
    pub name: String,
    pub(crate) schema_oid: u32,
}

#[derive(Clone, Debug)]
pub struct Column {
    pub name: String,
    pub kind: Type,
    /// The precision and scale of a `numeric`.
    pub digits: Option<(i32, i32)>,
    pub is_nullable: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Tables {
    /// Sorted by tenant, schema and name.
    pub all: Vec<Table>,
    by_oid: BTreeMap<u32, usize>,
    /// OIDs by tenant and name.
    pub schemas: BTreeMap<(String, String), u32>,
}

impl Tables {
    pub(crate) fn get(&self, oid: u32) -> Option<&Table> {
        self.by_oid.get(&oid).map(|index| &self.all[*index])
    }

    fn find(&self, name: [&str; 3]) -> Option<&Table> {
        let index = self.all.binary_search_by(|table| [&*table.tenant, &*table.schema, &*table.name].cmp(&name));
        index.ok().map(|index| &self.all[index])
    }
}

#[derive(Debug)]
pub struct Catalog {
    pub(crate) session: Session,
    pub(crate) tables: Option<Tables>,
    pub(crate) columns: BTreeMap<u32, Vec<Column>>,
}

impl Catalog {
    pub fn new(session: Session) -> Self {
        Self { session, tables: None, columns: BTreeMap::new() }
    }

    /// Takes the tenant, the namespace and the local name of each topic.
    pub fn set_tables(&mut self, mut names: Vec<[String; 3]>) {
        names.sort_unstable();
        let mut tables = Tables::default();
        let mut taken = BTreeSet::new();
        for [tenant, schema, name] in names {
            let entry = tables.schemas.entry((tenant.clone(), schema.clone()));
            let schema_oid = *entry.or_insert_with(|| new_oid(&format!("{tenant}/{schema}"), &mut taken));
            let oid = new_oid(&format!("{tenant}/{schema}/{name}"), &mut taken);
            tables.by_oid.insert(oid, tables.all.len());
            tables.all.push(Table { oid, tenant, schema, name, schema_oid });
        }
        self.tables = Some(tables);
    }

    pub fn set_columns(&mut self, table: &Table, columns: Vec<Column>) {
        self.columns.insert(table.oid, columns);
    }

    pub(crate) fn roles(&self) -> Vec<(u32, &str)> {
        let mut roles = vec![(OWNER_OID, &*self.session.tenant), (ROLE_OID, &*self.session.role)];
        roles.dedup_by_key(|(_, name)| *name);
        roles
    }
}

/// The FNV-1a hash of the name, so that every query and every worker has the same OID. A collision takes the next free one.
fn new_oid(name: &str, taken: &mut BTreeSet<u32>) -> u32 {
    let hash = name
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3));
    let mut oid = HASHED_OIDS.start + (hash % HASHED_OIDS.len() as u64) as u32;
    while !taken.insert(oid) {
        oid += 1;
    }
    oid
}
