//! A map from patterns of resource names to values.
//!
//! Must never: iterate over all entries to find those that cover a name.

use std::collections::BTreeMap;

use rpds::HashTrieMapSync;

use crate::{
    binding::{Pattern, WILDCARD},
    codes::PatternType,
};

/// A set of names of one resource type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Names<'a> {
    /// This name.
    One(&'a str),
    /// All names that begin with this text. With the empty text, these are all names.
    Beginning(&'a str),
}

impl<'a> Names<'a> {
    /// The names that a pattern covers.
    pub fn of(pattern: &'a Pattern) -> Self {
        match pattern.pattern {
            PatternType::Literal if pattern.name == WILDCARD => Self::Beginning(""),
            PatternType::Literal => Self::One(&pattern.name),
            PatternType::Prefixed => Self::Beginning(&pattern.name),
        }
    }
}

/// A map whose clones share their unchanged entries.
pub type ByName<T> = HashTrieMapSync<String, T>;

/// Changes the value of a name, or a new one. `change` returns whether the value is kept.
pub fn update<T: Clone + Default>(map: &mut ByName<T>, name: &str, change: impl FnOnce(&mut T) -> bool) {
    if let Some(value) = map.get_mut(name) {
        if !change(value) {
            map.remove_mut(name);
        }
        return;
    }
    let mut value = T::default();
    if change(&mut value) {
        map.insert_mut(name.to_owned(), value);
    }
}

/// Maps patterns to values.
#[derive(Debug, Clone, Default)]
pub struct Patterns<T> {
    literal: ByName<T>,
    prefixed: ByName<T>,
    /// The number of prefixes of each length in bytes. There are few lengths, however many prefixes there are.
    lengths: BTreeMap<usize, usize>,
}

impl<T> Patterns<T> {
    /// Changes the value of exactly this pattern, or a new one. `change` returns whether the value is kept.
    pub fn update(&mut self, names: Names<'_>, change: impl FnOnce(&mut T) -> bool)
    where
        T: Clone + Default,
    {
        match names {
            Names::One(name) => update(&mut self.literal, name, change),
            Names::Beginning(prefix) => {
                let others = self.prefixed.size() - self.lengths.remove(&prefix.len()).unwrap_or(0);
                update(&mut self.prefixed, prefix, change);
                let count = self.prefixed.size() - others;
                self.lengths.extend((count > 0).then_some((prefix.len(), count)));
            }
        }
    }

    /// Whether no pattern has a value.
    pub fn is_empty(&self) -> bool {
        self.literal.is_empty() && self.prefixed.is_empty()
    }

    /// Returns the value of the literal pattern with this name.
    pub fn literal(&self, name: &str) -> Option<&T> {
        self.literal.get(name)
    }

    /// Returns the values of the patterns that cover all of these names.
    pub fn covering<'a>(&'a self, names: Names<'a>) -> impl Iterator<Item = &'a T> {
        let (literal, start) = match names {
            Names::One(name) => (self.literal.get(name), name),
            Names::Beginning(prefix) => (None, prefix),
        };
        literal.into_iter().chain(self.candidates(start).filter_map(|prefix| self.prefixed.get(prefix)))
    }

    /// The prefixes of `name` whose length is that of a known prefix.
    fn candidates<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.lengths.range(..=name.len()).filter_map(|(length, _)| name.get(..*length))
    }

    /// Each pattern with its value.
    pub fn iter(&self) -> impl Iterator<Item = (Names<'_>, &T)> {
        let literal = self.literal.iter().map(|(name, value)| (Names::One(name), value));
        literal.chain(self.prefixed.iter().map(|(prefix, value)| (Names::Beginning(prefix), value)))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn table<'a>(prefixes: impl IntoIterator<Item = &'a str>) -> Patterns<String> {
        let mut patterns = Patterns::default();
        for prefix in prefixes {
            patterns.update(Names::Beginning(prefix), |value: &mut String| {
                prefix.clone_into(value);
                true
            });
        }
        patterns
    }

    #[test]
    fn a_literal_name_covers_no_more_than_itself() {
        let mut patterns = Patterns::<u8>::default();
        patterns.update(Names::One("orders"), |_| true);
        assert_eq!(patterns.covering(Names::One("orders")).count(), 1);
        assert_eq!(patterns.covering(Names::One("orders-eu")).count(), 0);
        assert_eq!(patterns.covering(Names::Beginning("orders")).count(), 0);
    }

    #[test]
    fn a_length_is_looked_up_until_its_last_prefix_is_removed() {
        let mut table = table(["a", "b"]);
        for (prefix, expected) in [("c", 1), ("a", 1), ("a", 1), ("b", 0)] {
            table.update(Names::Beginning(prefix), |_| false);
            assert_eq!(table.candidates("audit").count(), expected, "{prefix}");
        }
        assert!(table.is_empty());
    }

    #[test]
    fn few_of_100_000_prefixes_are_looked_up() {
        let prefixes: Vec<_> = (0..100_000).map(|number| format!("team-{number}-")).collect();
        let table = table(prefixes.iter().map(String::as_str));
        for (name, expected) in [("team-54321-orders", 5), ("team-1-", 1), ("audit", 0)] {
            assert_eq!(table.candidates(name).count(), expected, "{name}");
        }
    }

    proptest! {
        #[test]
        fn exactly_the_prefixes_of_a_name_are_found(
            prefixes in proptest::collection::btree_set("[abä]{0,5}", 0..30),
            name in "[abä]{0,7}",
        ) {
            let table = table(prefixes.iter().map(String::as_str));
            let found: Vec<_> = table.covering(Names::One(&name)).collect();
            let expected: Vec<_> = prefixes.iter().filter(|prefix| name.starts_with(*prefix)).collect();
            prop_assert_eq!(found, expected);
        }
    }
}
