//! Errors that close a channel or a connection, with RabbitMQ's reply codes.

use crate::queues::ErrorKind;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Code(pub u16, &'static str);

impl Code {
    pub(crate) const CONNECTION_FORCED: Self = Self(320, "CONNECTION_FORCED");
    pub(crate) const ACCESS_REFUSED: Self = Self(403, "ACCESS_REFUSED");
    pub(crate) const NOT_FOUND: Self = Self(404, "NOT_FOUND");
    pub(crate) const RESOURCE_LOCKED: Self = Self(405, "RESOURCE_LOCKED");
    pub(crate) const PRECONDITION_FAILED: Self = Self(406, "PRECONDITION_FAILED");
    pub(crate) const FRAME_ERROR: Self = Self(501, "FRAME_ERROR");
    pub(crate) const SYNTAX_ERROR: Self = Self(502, "SYNTAX_ERROR");
    pub(crate) const COMMAND_INVALID: Self = Self(503, "COMMAND_INVALID");
    pub(crate) const CHANNEL_ERROR: Self = Self(504, "CHANNEL_ERROR");
    pub(crate) const UNEXPECTED_FRAME: Self = Self(505, "UNEXPECTED_FRAME");
    pub(crate) const RESOURCE_ERROR: Self = Self(506, "RESOURCE_ERROR");
    pub(crate) const NOT_ALLOWED: Self = Self(530, "NOT_ALLOWED");
    pub(crate) const NOT_IMPLEMENTED: Self = Self(540, "NOT_IMPLEMENTED");
    pub(crate) const INTERNAL_ERROR: Self = Self(541, "INTERNAL_ERROR");

    pub(crate) fn because(self, reason: impl std::fmt::Display) -> Exception {
        Exception { code: self, text: format!("{} - {reason}", self.1), method: None }
    }

    /// Whether it closes only the channel.
    pub(crate) fn is_soft(self) -> bool {
        (400..500).contains(&self.0)
    }
}

/// The numbers of a class and of its method.
pub(crate) type MethodId = (u16, u16);

#[derive(Debug)]
pub(crate) struct Exception {
    pub code: Code,
    pub text: String,
    pub method: Option<MethodId>,
}

pub(crate) type Result<T = ()> = std::result::Result<T, Exception>;

impl Exception {
    /// Names the method that failed, unless one is named already.
    pub(crate) fn during(self, method: MethodId) -> Self {
        Self { method: self.method.or(Some(method)), ..self }
    }
}

impl From<crate::queues::Error> for Exception {
    fn from(error: crate::queues::Error) -> Self {
        let code = match error.kind {
            ErrorKind::AccessRefused => Code::ACCESS_REFUSED,
            ErrorKind::NotFound => Code::NOT_FOUND,
            ErrorKind::ResourceLocked => Code::RESOURCE_LOCKED,
            // Clients recover a connection automatically, but not a channel.
            ErrorKind::Unavailable => Code::INTERNAL_ERROR,
            _ => Code::PRECONDITION_FAILED,
        };
        code.because(error.text)
    }
}
