//! Counts the allocations of one change among many bindings.

use std::alloc::System;

use chronik_acl::{Authorizer, Binding, Operation, Pattern, PatternType, Permission, ResourceType, Settings};
use stats_alloc::{Region, StatsAlloc};

#[global_allocator]
static ALLOCATOR: StatsAlloc<System> = StatsAlloc::system();

const BINDINGS: usize = 20_000;
/// The depth of the hash tries varies with their random keys.
const MAX_ALLOCATIONS: usize = 100;

fn binding(user: usize, topic: usize) -> Binding {
    Binding {
        resource: Pattern {
            kind: ResourceType::Topic,
            name: format!("t{topic}"),
            pattern: PatternType::Literal,
        },
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation: Operation::Read,
        permission: Permission::Allow,
    }
}

#[test]
fn a_change_of_one_binding_does_not_copy_the_others() {
    for users in [1, BINDINGS] {
        let bindings: Vec<_> = (0..BINDINGS).map(|number| binding(number % users, number)).collect();
        let settings = Settings { allow_everyone_if_no_acl_found: true, ..Settings::default() };
        let region = Region::new(&ALLOCATOR);
        let authorizer = Authorizer::new(settings, &bindings);
        let of_all = region.change().allocations;
        for (binding, is_present) in [(binding(0, BINDINGS), true), (binding(0, 0), false)] {
            let region = Region::new(&ALLOCATOR);
            authorizer.clone().set(&binding, is_present);
            let allocations = region.change().allocations;
            println!("{users} users: {allocations} allocations for one binding, {of_all} for all");
            assert!(allocations <= MAX_ALLOCATIONS, "{allocations}");
        }
    }
}
