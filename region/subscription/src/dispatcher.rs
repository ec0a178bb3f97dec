//! The dispatcher of a subscription, chosen by the type of its first consumer.

use crate::consumer::{Consumer, Consumers};
use crate::deliver::DispatchCtx;
use crate::env::Env;
use crate::shared::Shared;
use crate::single_active::SingleActive;
use api::client::{ConsumerSpec, SubType};

/// How entries are given to consumers.
#[derive(Debug)]
pub(crate) enum Dispatcher {
    /// No consumers are connected.
    Idle,
    Single(Box<SingleActive>),
    Shared(Box<Shared>),
}

impl Dispatcher {
    pub(crate) fn new(first: &ConsumerSpec, members: &DispatchCtx<'_>, env: &Env<'_>) -> Self {
        match first.sub_type {
            SubType::Exclusive | SubType::Failover => {
                Self::Single(Box::new(SingleActive::new(first.sub_type, members, env)))
            }
            SubType::Shared | SubType::KeyShared => Self::Shared(Box::new(Shared::new(first, members, env))),
        }
    }

    pub(crate) fn shared(&self) -> Option<&Shared> {
        match self {
            Self::Shared(shared) => Some(shared),
            Self::Idle | Self::Single(_) => None,
        }
    }

    /// The active consumer of an Exclusive or Failover subscription.
    pub(crate) fn active<'c>(&self, consumers: &'c Consumers) -> Option<&'c Consumer> {
        match self {
            Self::Single(single) => single.active().and_then(|key| consumers.get(key)),
            Self::Idle | Self::Shared(_) => None,
        }
    }
}
