//! A request on its way to the share session of another connection (`share::forward`).

use crate::errors::Error;
use crate::frame::Request;
use base::NamespaceName;
use uuid::Uuid;

/// Identifies a share session on a node: its namespace, group and member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShareSessionKey(pub(crate) NamespaceName, pub(crate) (String, String));

/// An authorized ShareAcknowledge.
#[derive(Debug)]
pub struct ForwardedAck {
    pub session: ShareSessionKey,
    pub(crate) request: Request,
    /// The partitions whose acknowledgements must not be applied, by topic id and index.
    pub(crate) refused: Vec<((Uuid, i32), Error)>,
}
