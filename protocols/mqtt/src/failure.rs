//! MQTT 5's reason codes for errors, each with an explanation.

use service::{Env, Growth};

const TEXT_CHARS_MAX: usize = 512;

/// A control character or a noncharacter. Clients such as mosquitto's disconnect when they receive one, so one such message
/// would block their session.
pub(crate) fn is_disallowed(c: char) -> bool {
    c.is_control() || ('\u{FDD0}'..='\u{FDEF}').contains(&c) || u32::from(c) & 0xFFFE == 0xFFFE
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Code {
    Malformed = 0x81,
    ProtocolError = 0x82,
    ImplementationSpecific = 0x83,
    UnsupportedVersion = 0x84,
    InvalidClientId = 0x85,
    BadCredentials = 0x86,
    NotAuthorized = 0x87,
    Unavailable = 0x88,
    Busy = 0x89,
    ShuttingDown = 0x8B,
    BadAuthenticationMethod = 0x8C,
    KeepAliveTimeout = 0x8D,
    TakenOver = 0x8E,
    InvalidFilter = 0x8F,
    InvalidTopic = 0x90,
    ReceiveMaximumExceeded = 0x93,
    InvalidAlias = 0x94,
    TooLarge = 0x95,
    QuotaExceeded = 0x97,
    AdministrativeAction = 0x98,
    InvalidPayloadFormat = 0x99,
    UseAnotherServer = 0x9C,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) code: Code,
    /// Short and without control characters, so it is a valid Reason String.
    pub(crate) text: String,
}

impl Code {
    pub(crate) fn because(self, text: impl AsRef<str>) -> Failure {
        let chars = text.as_ref().chars().take(TEXT_CHARS_MAX);
        Failure { code: self, text: chars.map(|c| if is_disallowed(c) { ' ' } else { c }).collect() }
    }

    /// Fails with this code unless the rule holds.
    pub(crate) fn unless(self, holds: bool, rule: &str) -> Result<(), Failure> {
        if holds { Ok(()) } else { Err(self.because(rule)) }
    }
}

/// Asks the tenant's account.
pub(crate) fn check_growth(growth: Growth, env: &dyn Env) -> Result<(), Failure> {
    env.check_growth(growth).map_err(|error| Code::QuotaExceeded.because(error.text))
}
