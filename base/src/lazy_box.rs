//! A lazily allocated box, for state that most topics never use.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

/// A state with one shared, immutable default value.
pub trait Untouched: Default + 'static {
    fn untouched() -> &'static Self;
}

impl<K: 'static, V: 'static> Untouched for BTreeMap<K, V> {
    fn untouched() -> &'static Self {
        const { &Self::new() }
    }
}

/// Implements [`Untouched`] with the default value; a static cannot be generic.
#[macro_export]
macro_rules! untouched {
    ($state:ty) => {
        impl $crate::lazy_box::Untouched for $state {
            fn untouched() -> &'static Self {
                static VALUE: std::sync::LazyLock<$state> = std::sync::LazyLock::new(Default::default);
                &VALUE
            }
        }
    };
}

/// Dereferences to a `T`. The first mutable borrow allocates it, so code that every topic runs uses [`LazyBox::if_used`].
#[derive(Debug, Default)]
pub struct LazyBox<T>(Option<Box<T>>);

impl<T> LazyBox<T> {
    pub fn if_used(&mut self) -> Option<&mut T> {
        self.0.as_deref_mut()
    }

    /// Like [`Self::if_used`], for reading. Cheaper than dereferencing an unused box.
    pub fn as_used(&self) -> Option<&T> {
        self.0.as_deref()
    }
}

impl<T: Untouched> Deref for LazyBox<T> {
    type Target = T;

    fn deref(&self) -> &T {
        match &self.0 {
            Some(used) => used,
            None => T::untouched(),
        }
    }
}

impl<T: Untouched> DerefMut for LazyBox<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.0.get_or_insert_default()
    }
}
