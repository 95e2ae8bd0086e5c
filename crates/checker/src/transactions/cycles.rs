//! Finds a cycle in a directed graph, in linear time. It must not recurse: a path can be as long as the history.

/// Returns the nodes of one cycle, each of which depends on the next, and the last on the first.
pub(super) fn find(depends_on: &[Vec<usize>]) -> Option<Vec<usize>> {
    #[derive(Clone, Copy)]
    enum Visit {
        NotYet,
        OnPathAt(usize),
        Done,
    }
    let mut visits = vec![Visit::NotYet; depends_on.len()];
    let mut path = Vec::new();
    for root in 0..depends_on.len() {
        visits[root] = Visit::OnPathAt(0);
        path.push((root, depends_on[root].iter()));
        while let Some((node, rest)) = path.last_mut() {
            let Some(&next) = rest.next() else {
                visits[*node] = Visit::Done;
                path.pop();
                continue;
            };
            match visits[next] {
                Visit::NotYet => {
                    visits[next] = Visit::OnPathAt(path.len());
                    path.push((next, depends_on[next].iter()));
                }
                Visit::OnPathAt(at) => return Some(path[at..].iter().map(|(node, _)| *node).collect()),
                Visit::Done => (),
            }
        }
    }
    None
}
