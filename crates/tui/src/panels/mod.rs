//! The contents of the panels: data, drawn with the parts in `draw`. The place of each panel is decided in `screen`.

pub mod behind;
pub mod busiest;
pub mod changed;
pub mod charts;
pub mod foot;
pub mod head;
pub mod map;
pub mod nodes;
pub mod record;
pub mod replica_grid;
mod signs;
pub mod todo;

use std::borrow::Cow;

use crate::state::listing::{Choice, list};
use crate::state::{Data, State};
use crate::views::{Panel, View};

/// The fewest rows that a panel can use, and the most.
pub(crate) type Want = (u16, u16);

/// What a panel can use to draw itself.
#[derive(Clone, Copy)]
pub(crate) struct Look<'a> {
    pub(crate) state: &'a State,
    pub(crate) data: Data<'a>,
}

impl<'a> Look<'a> {
    pub(crate) fn of(state: &'a State) -> Self {
        Self { state, data: state.data() }
    }

    /// Whether keys move the cursor in this panel of the overview.
    pub(crate) fn has_focus(self, panel: Panel) -> bool {
        self.state.view == View::Overview && self.state.panel() == panel
    }

    /// Returns the rows of a panel, in order. If keys move the cursor there, the user may have sorted them.
    pub(crate) fn listed(self, panel: Panel) -> Cow<'a, [usize]> {
        if self.has_focus(panel) {
            Cow::Borrowed(&self.state.listed)
        } else {
            Cow::Owned(list(panel.rows(), self.data, &Choice::default()))
        }
    }

    /// Returns the row under the cursor, if keys move the cursor in this panel.
    pub(crate) fn selected(self, panel: Panel) -> Option<usize> {
        self.has_focus(panel).then(|| self.state.selected())
    }
}
