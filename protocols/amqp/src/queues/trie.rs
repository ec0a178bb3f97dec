//! The patterns of a topic exchange. Matching follows all candidates word by word, so it visits a node at most twice per word.

use base::FixedMap;
use std::collections::BTreeMap;

const ROOT: u64 = 0;

#[derive(Default)]
struct Node {
    children: BTreeMap<Box<str>, u64>,
    /// It is reached by `#`, which takes any number of words.
    repeats: bool,
    pattern: Option<Box<str>>,
}

#[derive(Default)]
pub(crate) struct Trie {
    nodes: FixedMap<u64, Node>,
    last_id: u64,
}

/// The empty key has no words.
pub(crate) fn words(key: &str) -> impl Iterator<Item = &str> {
    key.split('.').skip(usize::from(key.is_empty()))
}

impl Trie {
    pub(crate) fn insert(&mut self, pattern: &str) {
        let mut node = self.nodes.entry(ROOT).or_default();
        for word in words(pattern) {
            self.last_id += 1;
            let child = *node.children.entry(word.into()).or_insert(self.last_id);
            node = self.nodes.entry(child).or_default();
            node.repeats = word == "#";
        }
        node.pattern = Some(pattern.into());
    }

    pub(crate) fn remove(&mut self, pattern: &str) {
        let mut id = ROOT;
        let mut path = Vec::new();
        for word in words(pattern) {
            let Some(child) = self.child(id, word) else { return };
            path.push((std::mem::replace(&mut id, child), word));
        }
        self.nodes.entry(id).and_modify(|node| node.pattern = None);
        while self.nodes.get(&id).is_some_and(|node| node.pattern.is_none() && node.children.is_empty()) {
            self.nodes.remove(&id);
            let Some((parent, word)) = path.pop() else { break };
            self.nodes.entry(parent).and_modify(|node| _ = node.children.remove(word));
            id = parent;
        }
        if self.nodes.len() < self.nodes.capacity() / 8 {
            self.nodes.shrink_to_fit();
        }
    }

    fn child(&self, id: u64, word: &str) -> Option<u64> {
        self.nodes.get(&id)?.children.get(word).copied()
    }

    /// The patterns that match, or `None` if the steps run out.
    pub(crate) fn matches(&self, key: &str, steps: &mut usize) -> Option<impl Iterator<Item = &str> + use<'_>> {
        let mut current = vec![ROOT];
        let mut next = Vec::new();
        self.skip_wildcards(&mut current);
        for word in words(key) {
            *steps = steps.checked_sub(1 + current.len())?;
            for (id, node) in current.drain(..).filter_map(|id| Some((id, self.nodes.get(&id)?))) {
                next.extend(node.repeats.then_some(id));
                next.extend([word, "*"].iter().filter_map(|word| node.children.get(*word)));
            }
            std::mem::swap(&mut current, &mut next);
            self.skip_wildcards(&mut current);
        }
        Some(current.into_iter().filter_map(|id| self.nodes.get(&id)?.pattern.as_deref()))
    }

    /// Removes duplicates, and adds the nodes behind each `#` that takes no word.
    fn skip_wildcards(&self, ids: &mut Vec<u64>) {
        ids.sort_unstable();
        ids.dedup();
        let known = ids.len();
        for index in 0..known {
            let mut id = ids[index];
            while let Some(child) = self.child(id, "#").filter(|child| ids[..known].binary_search(child).is_err()) {
                ids.push(child);
                id = child;
            }
        }
    }
}
