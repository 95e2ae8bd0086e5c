//! What there is to do: the reasons for the verdict, the worst first, and the operation that is running.

use std::borrow::Cow;

use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{Finding, Severity};
use chronik_util::CommandLine;
use ratatui::style::Style;
use ratatui::text::Line;

use super::{Column, Order, Rows, column, ink, marked, operations, wide};
use crate::draw::theme::{ACCENT, BAD_CHIP, DIM, WARNING_CHIP};
use crate::state::Data;

pub(super) struct Findings;

const COLUMNS: [Column; 2] = [wide("to do", 22, 0), column("command", 60, 1)];

/// Something to do, or to wait for.
#[derive(Debug, Clone, Copy)]
pub enum Item<'a> {
    /// A reason for the verdict.
    Finding(&'a Finding),
    /// A running operation.
    Operation(&'a OperationView),
}

impl<'a> Item<'a> {
    /// Returns an item by its index in the rows.
    pub fn get(data: Data<'a>, index: usize) -> Option<Self> {
        let findings = data.findings();
        match findings.get(index) {
            Some(finding) => Some(Self::Finding(finding)),
            None => running(data).nth(index - findings.len()).map(Self::Operation),
        }
    }

    /// Returns the sign of the item, and its style.
    pub fn mark(self) -> (&'static str, Style) {
        match self {
            Self::Finding(finding) => match finding.severity {
                Severity::Info => ("i", DIM),
                Severity::Warning => ("!", WARNING_CHIP),
                Severity::Critical => ("!", BAD_CHIP),
            },
            Self::Operation(_) => (">", ACCENT),
        }
    }

    /// Returns a sentence about the item.
    pub fn sentence(self) -> String {
        match self {
            Self::Finding(finding) => finding.message.clone(),
            Self::Operation(operation) => operations::sentence(operation),
        }
    }

    /// Returns the command to run, if there is one.
    pub fn command(self) -> Option<String> {
        match self {
            Self::Finding(finding) => {
                finding.next.as_ref().map(|next| format!("chronikctl {}", CommandLine::parse(next)))
            }
            Self::Operation(operation) => operations::command(operation),
        }
    }
}

fn running(data: Data<'_>) -> impl Iterator<Item = &OperationView> {
    data.operations().iter().filter(|operation| !operation.state.is_finished())
}

impl Rows for Findings {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.findings().len() + running(data).count()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        Item::get(data, index).map_or_else(String::new, Item::sentence).into()
    }

    /// The message counts objects, and so it changes. The code does not, and there is one finding for each code,
    /// or for each code and link.
    fn key<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        match Item::get(data, index) {
            Some(Item::Finding(Finding { code, next: Some(next), .. })) if code.is_about_link() => {
                format!("{code} {next}").into()
            }
            Some(Item::Finding(finding)) => finding.code.as_str().into(),
            Some(Item::Operation(operation)) => operations::title(operation).into(),
            None => "".into(),
        }
    }

    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        match Item::get(data, index) {
            Some(Item::Finding(finding)) => match finding.severity {
                Severity::Info => -1.0,
                Severity::Warning => 1.0,
                Severity::Critical => 2.0,
            },
            _ => 0.0,
        }
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        match column {
            1 => Order::Text(self.command(data, index).unwrap_or_default()),
            _ => Order::Text(self.name(data, index).into_owned()),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let Some(item) = Item::get(data, index) else { return ink("") };
        if column == 1 {
            return ink(item.command().unwrap_or_default());
        }
        let (mark, style) = item.mark();
        marked(mark, style, item.sentence())
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        Item::get(data, index)?.command()
    }
}
