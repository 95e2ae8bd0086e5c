//! The combined effect of several bindings.
//!
//! Must never: let a binding that allows win over one that denies.

use crate::codes::{Operation, Permission};

/// The operations that bindings allow and deny. Each field is a bit set, indexed by the numbers of the operations.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rules {
    allowed: u32,
    denied: u32,
}

impl Rules {
    /// Returns the rules of a single binding.
    pub fn of(operation: Operation, permission: Permission) -> Self {
        match permission {
            Permission::Allow => Self { allowed: bit(operation), denied: 0 },
            Permission::Deny => Self { allowed: 0, denied: bit(operation) },
        }
    }

    /// Combines the rules with others.
    pub fn and(self, other: Self) -> Self {
        Self { allowed: self.allowed | other.allowed, denied: self.denied | other.denied }
    }

    /// Returns the rules without others.
    pub fn without(self, other: Self) -> Self {
        Self { allowed: self.allowed & !other.allowed, denied: self.denied & !other.denied }
    }

    /// Returns the denied operations without the allowed ones.
    pub fn denials(self) -> Self {
        Self { allowed: 0, ..self }
    }

    /// Whether the operation is permitted: a binding allows it, and none denies it.
    ///
    /// Only allowed operations imply others: a client that is denied reading may still describe.
    pub fn permit(self, operation: Operation) -> bool {
        let denied = self.denied & (bit(Operation::All) | bit(operation)) != 0;
        self.allow(operation) && !denied
    }

    /// Whether a binding allows the operation, even if another one denies it.
    pub fn allow(self, operation: Operation) -> bool {
        self.allowed & (bit(Operation::All) | bit(operation) | implying(operation)) != 0
    }
}

/// Returns the other operations that imply this one when they are allowed.
fn implying(operation: Operation) -> u32 {
    match operation {
        Operation::Describe => {
            bit(Operation::Read) | bit(Operation::Write) | bit(Operation::Delete) | bit(Operation::Alter)
        }
        Operation::DescribeConfigs => bit(Operation::AlterConfigs),
        _ => 0,
    }
}

fn bit(operation: Operation) -> u32 {
    1 << operation.code()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn permitted(rules: Rules) -> Vec<Operation> {
        Operation::VALUES.iter().copied().filter(|operation| rules.permit(*operation)).collect()
    }

    #[test]
    fn an_allowed_operation_implies_that_its_object_may_be_described() {
        use Operation::{Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs, Read, Write};
        let cases = [
            (Read, vec![Read, Describe]),
            (Write, vec![Write, Describe]),
            (Delete, vec![Delete, Describe]),
            (Alter, vec![Alter, Describe]),
            (AlterConfigs, vec![DescribeConfigs, AlterConfigs]),
            (Create, vec![Create]),
            (Describe, vec![Describe]),
            (Operation::All, Operation::VALUES.to_vec()),
        ];
        for (allowed, expected) in cases {
            assert_eq!(permitted(Rules::of(allowed, Permission::Allow)), expected, "{allowed}");
        }
    }

    #[test]
    fn a_denied_operation_denies_no_other() {
        let everything = Rules::of(Operation::All, Permission::Allow);
        for denied in Operation::VALUES.iter().copied().filter(|operation| *operation != Operation::All) {
            let rules = everything.and(Rules::of(denied, Permission::Deny));
            let others: Vec<_> = Operation::VALUES.iter().copied().filter(|other| *other != denied).collect();
            assert_eq!(permitted(rules), others);
        }
        assert_eq!(permitted(everything.and(Rules::of(Operation::All, Permission::Deny))), []);
    }

    #[test]
    fn what_no_binding_allows_is_not_permitted() {
        assert_eq!(permitted(Rules::default()), []);
    }
}
