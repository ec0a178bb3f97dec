//! A lazily allocated box, for state that most topics never use.

use std::collections::BTreeMap;
use std::ops::Deref;

/// A state with one shared, immutable default value.
pub trait Untouched: Default + 'static {
    fn untouched() -> &'static Self;
}

impl<K: 'static, V: 'static> Untouched for BTreeMap<K, V> {
    fn untouched() -> &'static Self {
        const { &Self::new() }
    }
}

impl<T: 'static> Untouched for Vec<T> {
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

/// Dereferences to a `T`, which is the shared default until [`LazyBox::or_default`] allocates one.
#[derive(Debug, Default)]
pub struct LazyBox<T>(Option<Box<T>>);

impl<T: Default> LazyBox<T> {
    /// Allocates the value unless it exists. Code that every topic runs uses [`Self::if_used`] instead.
    pub fn or_default(&mut self) -> &mut T {
        self.0.get_or_insert_default()
    }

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
