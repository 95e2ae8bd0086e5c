//! The filter of a `DescribeAcls` or `DeleteAcls` request.
//!
//! Must never: select a binding because a part of the filter was not understood.

use crate::{
    binding::{Binding, Pattern},
    codes::{Operation, PatternType, Permission, ResourceType},
};

/// The number of `ANY` in Kafka's protocol, for each element of a filter.
const ANY: i8 = 1;

/// The number of `MATCH` in Kafka's protocol.
const MATCH: i8 = 2;

/// Selects bindings. Elements that are `None` are not compared; the default selects all bindings.
///
/// `org.apache.kafka.common.acl.AclBindingFilter`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    /// The type of the resources.
    pub resource_type: Option<ResourceType>,
    /// The name in the pattern or, with [`PatternFilter::Match`], the name of a resource.
    pub name: Option<String>,
    /// How `name` is compared, and which types of patterns are selected.
    pub pattern: PatternFilter,
    /// The principal. `User:*` selects only the bindings that have this text.
    pub principal: Option<String>,
    /// The host. `*` selects only the bindings that have this text.
    pub host: Option<String>,
    /// The operation. [`Operation::All`] selects only the bindings that have it.
    pub operation: Option<Operation>,
    /// The permission.
    pub permission: Option<Permission>,
}

/// Which types of patterns a [`Filter`] selects.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum PatternFilter {
    /// Each type, if the pattern has exactly the name of the filter.
    #[default]
    Any,
    /// Each type, if the pattern covers the resource that has the name of the filter.
    Match,
    /// Only this type, if the pattern has exactly the name of the filter.
    Only(PatternType),
}

impl Filter {
    /// Whether the filter selects this binding.
    pub fn matches(&self, binding: &Binding) -> bool {
        self.resource_type.is_none_or(|kind| kind == binding.resource.kind)
            && self.matches_name(&binding.resource)
            && self.principal.as_ref().is_none_or(|principal| *principal == binding.principal)
            && self.host.as_ref().is_none_or(|host| *host == binding.host)
            && self.operation.is_none_or(|operation| operation == binding.operation)
            && self.permission.is_none_or(|permission| permission == binding.permission)
    }

    fn matches_name(&self, resource: &Pattern) -> bool {
        let same_name = || self.name.as_ref().is_none_or(|name| *name == resource.name);
        match self.pattern {
            PatternFilter::Any => same_name(),
            PatternFilter::Only(pattern) => pattern == resource.pattern && same_name(),
            PatternFilter::Match => self.name.as_ref().is_none_or(|name| resource.covers(name)),
        }
    }
}

/// A filter in a request. Its numbers may be invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WireFilter {
    /// The number of a [`ResourceType`], or that of `ANY`.
    pub resource_type: i8,
    /// The name; `None` for all names.
    pub resource_name: Option<String>,
    /// The number of a [`PatternType`], or that of `ANY` or `MATCH`.
    pub pattern_type: i8,
    /// The principal; `None` for all principals.
    pub principal: Option<String>,
    /// The host; `None` for all hosts.
    pub host: Option<String>,
    /// The number of an [`Operation`], or that of `ANY`.
    pub operation: i8,
    /// The number of a [`Permission`], or that of `ANY`.
    pub permission_type: i8,
}

/// A filter contains an unknown number. Kafka responds to `DeleteAcls` with `INVALID_REQUEST` for this
/// filter, and with the text of this error as the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidFilter {
    /// The resource type or the pattern type is unknown.
    #[error("Unknown patternFilter.")]
    Pattern,
    /// The operation or the permission is unknown.
    #[error("Unknown entryFilter.")]
    Entry,
}

impl TryFrom<WireFilter> for Filter {
    type Error = InvalidFilter;

    fn try_from(wire: WireFilter) -> Result<Self, InvalidFilter> {
        let pattern = match wire.pattern_type {
            ANY => PatternFilter::Any,
            MATCH => PatternFilter::Match,
            code => PatternFilter::Only(PatternType::from_code(code).ok_or(InvalidFilter::Pattern)?),
        };
        Ok(Self {
            resource_type: any_or(wire.resource_type, ResourceType::from_code, InvalidFilter::Pattern)?,
            name: wire.resource_name,
            pattern,
            principal: wire.principal,
            host: wire.host,
            operation: any_or(wire.operation, Operation::from_code, InvalidFilter::Entry)?,
            permission: any_or(wire.permission_type, Permission::from_code, InvalidFilter::Entry)?,
        })
    }
}

/// Returns `None` for `ANY`, and otherwise the value of the number.
fn any_or<T>(
    code: i8,
    from_code: fn(i8) -> Option<T>,
    unknown: InvalidFilter,
) -> Result<Option<T>, InvalidFilter> {
    if code == ANY { Ok(None) } else { from_code(code).map(Some).ok_or(unknown) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn binding(pattern: PatternType, name: &str) -> Binding {
        Binding {
            resource: Pattern { kind: ResourceType::Topic, name: name.to_owned(), pattern },
            principal: "User:alice".to_owned(),
            host: "*".to_owned(),
            operation: Operation::Read,
            permission: Permission::Allow,
        }
    }

    fn anything() -> WireFilter {
        WireFilter {
            resource_type: ANY,
            resource_name: None,
            pattern_type: ANY,
            principal: None,
            host: None,
            operation: ANY,
            permission_type: ANY,
        }
    }

    #[test]
    fn names_are_compared_as_the_type_of_the_pattern_says() {
        use PatternType::{Literal, Prefixed};
        let bindings = [(Literal, "orders"), (Literal, "*"), (Prefixed, "ord"), (Prefixed, "orders")];
        let cases = [
            (PatternFilter::Any, None, [true, true, true, true]),
            (PatternFilter::Any, Some("orders"), [true, false, false, true]),
            (PatternFilter::Match, None, [true, true, true, true]),
            (PatternFilter::Match, Some("orders"), [true, true, true, true]),
            (PatternFilter::Match, Some("order"), [false, true, true, false]),
            (PatternFilter::Match, Some("*"), [false, true, false, false]),
            (PatternFilter::Only(Literal), None, [true, true, false, false]),
            (PatternFilter::Only(Literal), Some("orders"), [true, false, false, false]),
            (PatternFilter::Only(Prefixed), Some("orders"), [false, false, false, true]),
        ];
        for (pattern, name, expected) in cases {
            let filter = Filter { pattern, name: name.map(str::to_owned), ..Filter::default() };
            let selected = bindings.map(|(pattern, name)| filter.matches(&binding(pattern, name)));
            assert_eq!(selected, expected, "{filter:?}");
        }
    }

    #[test]
    fn each_other_element_is_compared_exactly() {
        let binding = binding(PatternType::Literal, "orders");
        let cases = [
            (Filter { resource_type: Some(ResourceType::Topic), ..Filter::default() }, true),
            (Filter { resource_type: Some(ResourceType::Group), ..Filter::default() }, false),
            (Filter { principal: Some("User:alice".to_owned()), ..Filter::default() }, true),
            (Filter { principal: Some("User:*".to_owned()), ..Filter::default() }, false),
            (Filter { host: Some("*".to_owned()), ..Filter::default() }, true),
            (Filter { host: Some("10.0.0.1".to_owned()), ..Filter::default() }, false),
            (Filter { operation: Some(Operation::Read), ..Filter::default() }, true),
            (Filter { operation: Some(Operation::All), ..Filter::default() }, false),
            (Filter { permission: Some(Permission::Allow), ..Filter::default() }, true),
            (Filter { permission: Some(Permission::Deny), ..Filter::default() }, false),
        ];
        for (filter, selected) in cases {
            assert_eq!(filter.matches(&binding), selected, "{filter:?}");
        }
    }

    #[test]
    fn numbers_are_read() {
        assert_eq!(Filter::try_from(anything()), Ok(Filter::default()));
        let wire =
            WireFilter { resource_type: 3, pattern_type: 2, operation: 2, permission_type: 2, ..anything() };
        let expected = Filter {
            resource_type: Some(ResourceType::Group),
            pattern: PatternFilter::Match,
            operation: Some(Operation::All),
            permission: Some(Permission::Deny),
            ..Filter::default()
        };
        assert_eq!(Filter::try_from(wire), Ok(expected));
    }

    #[test]
    fn a_filter_with_an_unknown_number_is_refused() {
        for code in [0, 99] {
            let cases = [
                (WireFilter { resource_type: code, ..anything() }, "Unknown patternFilter."),
                (WireFilter { pattern_type: code, ..anything() }, "Unknown patternFilter."),
                (WireFilter { operation: code, ..anything() }, "Unknown entryFilter."),
                (WireFilter { permission_type: code, ..anything() }, "Unknown entryFilter."),
            ];
            for (wire, message) in cases {
                assert_eq!(Filter::try_from(wire).unwrap_err().to_string(), message);
            }
        }
    }
}
