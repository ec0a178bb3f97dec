//! A part that many topics never use, and that takes no memory until it is changed.

use std::ops::{Deref, DerefMut};

/// A state of which there is one untouched value for everybody to look at.
pub(crate) trait Untouched: Default + 'static {
    fn untouched() -> &'static Self;
}

/// Implements [`Untouched`] with the default value; a static cannot be generic.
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
pub(crate) use untouched;

/// Stands for a `T`. The first mutable borrow allocates it: code that every topic runs uses [`LazyBox::if_used`].
#[derive(Debug, Default)]
pub(crate) struct LazyBox<T>(Option<Box<T>>);

impl<T> LazyBox<T> {
    pub(crate) fn if_used(&mut self) -> Option<&mut T> {
        self.0.as_deref_mut()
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
