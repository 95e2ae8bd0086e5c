//! Applies many filters to the same bindings without comparing each filter with each binding.

use std::collections::HashMap;

use crate::{Binding, Filter, PatternFilter};

/// The most filters that scan all bindings.
const MAX_SCANS: usize = 8;

type ByText<'a> = HashMap<&'a str, Vec<&'a Binding>>;

/// Bindings, grouped by their resource name, their principal and their host.
#[derive(Debug, Default)]
pub struct FilterIndex<'a> {
    all: Vec<&'a Binding>,
    is_grouped: bool,
    by_name: ByText<'a>,
    by_principal: ByText<'a>,
    by_host: ByText<'a>,
}

impl<'a> FilterIndex<'a> {
    /// Prepares these bindings for so many filters. For a few, they are not grouped, because that takes longer than scans.
    pub fn new(bindings: impl IntoIterator<Item = &'a Binding>, filters: usize) -> Self {
        let mut index =
            Self { all: bindings.into_iter().collect(), is_grouped: filters > MAX_SCANS, ..Self::default() };
        for binding in index.all.iter().copied().take_while(|_| index.is_grouped) {
            index.by_name.entry(&binding.resource.name).or_default().push(binding);
            index.by_principal.entry(&binding.principal).or_default().push(binding);
            index.by_host.entry(&binding.host).or_default().push(binding);
        }
        index
    }

    /// Returns the bindings that the filter selects, in their original order. Only the smallest group that
    /// the filter names is searched.
    pub fn select(&self, filter: &Filter) -> impl Iterator<Item = &'a Binding> {
        let exact_name = filter.name.as_ref().filter(|_| filter.pattern != PatternFilter::Match);
        let named = [
            (&self.by_name, exact_name),
            (&self.by_principal, filter.principal.as_ref()),
            (&self.by_host, filter.host.as_ref()),
        ];
        let groups = named
            .into_iter()
            .filter(|_| self.is_grouped)
            .filter_map(|(groups, text)| Some(groups.get(text?.as_str()).map_or(&[][..], Vec::as_slice)));
        let candidates = groups.min_by_key(|group| group.len()).unwrap_or(&self.all);
        candidates.iter().copied().filter(|binding| filter.matches(binding))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::option;
    use proptest::prelude::*;

    use super::*;
    use crate::{Operation, Pattern, PatternType, Permission, ResourceType};

    const TEXT: &str = "[ab*]{1,2}";

    proptest! {
        #[test]
        fn the_index_selects_what_a_scan_selects(
            entries in vec((TEXT, TEXT, TEXT, any::<bool>()), 0..60),
            (name, principal, host) in (option::of(TEXT), option::of(TEXT), option::of(TEXT)),
            pattern in 0..3_usize,
        ) {
            let binding = |(name, principal, host, is_prefix)| {
                let pattern = if is_prefix { PatternType::Prefixed } else { PatternType::Literal };
                let resource = Pattern { kind: ResourceType::Topic, name, pattern };
                Binding { resource, principal, host, operation: Operation::Read, permission: Permission::Allow }
            };
            let bindings: Vec<_> = entries.into_iter().map(binding).collect();
            let patterns = [PatternFilter::Any, PatternFilter::Match, PatternFilter::Only(PatternType::Literal)];
            let filter = Filter { name, principal, host, pattern: patterns[pattern], ..Filter::default() };
            let scanned: Vec<_> = bindings.iter().filter(|binding| filter.matches(binding)).collect();
            for filters in [MAX_SCANS, MAX_SCANS + 1] {
                let index = FilterIndex::new(&bindings, filters);
                prop_assert_eq!(&index.select(&filter).collect::<Vec<_>>(), &scanned);
            }
        }
    }
}
