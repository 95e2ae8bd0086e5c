//! The caller and the consequences of the running handler, for the handlers and adapters that have no parameter for them.

use chronik_history::Consequences;
use chronik_node::base::acl_view::AclView;
use chronik_node::base::caller::Caller;

tokio::task_local! {
    static VIEW: AclView;
    static CONSEQUENCES: Consequences;
}

/// The caller of the running handler. Outside of a handler, it is the node itself.
pub fn caller() -> Caller {
    crate::caller::current().map_or_else(Caller::node, |caller| caller.principal.into())
}

/// The consequences of the change that is being audited.
pub fn consequences() -> Consequences {
    CONSEQUENCES.try_with(Clone::clone).unwrap_or_default()
}

/// Waits for a change, and returns its result with its consequences.
pub async fn collect<F: Future>(change: F) -> (F::Output, Consequences) {
    let consequences = Consequences::default();
    (CONSEQUENCES.scope(consequences.clone(), change).await, consequences)
}

pub(crate) fn view() -> Option<AclView> {
    VIEW.try_with(Clone::clone).ok()
}

pub(crate) async fn with_view<F: Future>(view: AclView, handler: F) -> F::Output {
    VIEW.scope(view, handler).await
}

pub(crate) fn is_allowed(test: impl FnOnce(&AclView) -> bool) -> bool {
    VIEW.try_with(test).unwrap_or(true)
}
