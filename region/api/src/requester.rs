//! The sender of a request that both clients and admin commands can make.

use crate::io::{AdminId, ConnId};

/// Where the response to a request for groups or offsets goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    Client { conn: ConnId, request_id: u64 },
    Admin(AdminId),
}

impl Requester {
    pub fn is_admin(self) -> bool {
        matches!(self, Self::Admin(_))
    }
}
