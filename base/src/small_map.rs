//! A sorted map optimized for a single entry.
//!
//! A `BTreeMap` allocates space for eleven entries on first insert and keeps it. This map stores its lowest entry inline and the
//! others, boxed, in a tree: one entry needs no allocation, and many cost about the same as a tree.
//!
//! **Invariants**
//! - I1  `first` is below every key of `rest`, and absent only when the map is empty.

use std::borrow::Borrow;
use std::collections::BTreeMap;

/// A sorted map that stores its first entry inline. Its methods behave like those of `BTreeMap`.
#[derive(Debug)]
pub struct SmallMap<K, V> {
    first: Option<(K, V)>,
    rest: BTreeMap<K, Box<V>>,
}

impl<K, V> Default for SmallMap<K, V> {
    fn default() -> Self {
        Self { first: None, rest: BTreeMap::new() }
    }
}

impl<K: Ord, V> SmallMap<K, V> {
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let (key, value) = match &mut self.first {
            None => {
                assert!(self.rest.is_empty(), "SmallMap I1: `rest` is empty when `first` is");
                self.first = Some((key, value));
                return None;
            }
            Some(first) if key == first.0 => return Some(std::mem::replace(&mut first.1, value)),
            Some(first) if key < first.0 => std::mem::replace(first, (key, value)),
            Some(_) => (key, value),
        };
        self.rest.insert(key, Box::new(value)).map(|old| *old)
    }

    pub fn remove(&mut self, key: &K) -> Option<V> {
        let Some((_, removed)) = self.first.take_if(|(first, _)| first == key) else {
            return self.rest.remove(key).map(|value| *value);
        };
        self.first = self.rest.pop_first().map(|(key, value)| (key, *value));
        Some(removed)
    }

    pub fn clear(&mut self) {
        *self = Self::default();
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (first, value) = self.first.as_ref()?;
        if first.borrow() == key { Some(value) } else { self.rest.get(key).map(Box::as_ref) }
    }

    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let (first, value) = self.first.as_mut()?;
        if first == key { Some(value) } else { self.rest.get_mut(key).map(Box::as_mut) }
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    pub fn len(&self) -> usize {
        usize::from(self.first.is_some()) + self.rest.len()
    }

    pub fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        let first = self.first.iter().map(|(key, value)| (key, value));
        first.chain(self.rest.iter().map(|(key, value)| (key, &**value)))
    }

    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.first.iter_mut().map(|(_, value)| value).chain(self.rest.values_mut().map(Box::as_mut))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    #[test]
    fn it_behaves_like_a_btree_map() {
        let mut small = SmallMap::default();
        let mut tree = BTreeMap::new();
        let mut rng = Rng::new(1);
        for value in 0..2_000 {
            let key = rng.next_u64() % 4;
            match rng.next_u64() % 3 {
                0 => assert_eq!(small.insert(key, value), tree.insert(key, value)),
                1 => assert_eq!(small.remove(&key), tree.remove(&key)),
                _ => assert_eq!(small.get_mut(&key), tree.get_mut(&key)),
            }
            assert_eq!((small.get(&key), small.len(), small.is_empty()), (tree.get(&key), tree.len(), tree.is_empty()));
            assert!(small.iter().eq(tree.iter()) && small.values_mut().eq(tree.values_mut()), "SmallMap I1");
        }
    }
}
