//! The wire format: values, frames and performatives.

pub(crate) mod decode;
pub(crate) mod descriptor;
pub(crate) mod encode;
pub(crate) mod frame;
pub(crate) mod performative;
