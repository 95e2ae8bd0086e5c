//! Overlays: the help, the prompts, the confirmation dialog, and the output of a command.
//!
//! Nothing is cut: lines are wrapped, and the user can scroll to what does not fit on the screen.

use chronik_common::admin::ids;
use chronik_common::admin::names::shorten_one;
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::symbols::border;
use ratatui::text::Line;
use ratatui::widgets::{Block, Clear, Paragraph, Widget};

use super::text::broken;
use super::theme::{ACCENT, BOLD, INK, WARNING};
use crate::cmd::{self, Scene};
use crate::state::{Data, Dialog, Input, Output, Prompt, State};

pub(crate) fn help(scene: Scene, scrolled: usize, buffer: &mut Buffer, area: Rect) {
    let lines = cmd::help(scene).map(|(keys, what)| format!("{keys:<12}{what}")).collect();
    window(buffer, area, " keys ", Vec::new(), lines, scrolled);
}

/// Draws the line in which the nodes for a move are typed, below the nodes that hold the partition now.
pub(crate) fn prompt(prompt: &Prompt, data: Data<'_>, buffer: &mut Buffer, area: Rect) {
    let mut head = vec![
        Line::raw(format!(
            "now on {}",
            prompt.view(data).map_or("no node".into(), |view| ids(&view.replicas))
        )),
        Line::styled(format!("move to {}_", prompt.text), BOLD),
    ];
    let (note, style) = match &prompt.wrong {
        Some(why) => (format!("! {why}"), WARNING),
        None => ("preferred leader first; Enter plans, Esc leaves".into(), INK),
    };
    head.extend(broken(&note, inside(area)).into_iter().map(|line| Line::styled(line, style)));
    window(buffer, area, &format!(" Move {}-{} ", prompt.topic, prompt.partition), head, Vec::new(), 0);
}

/// Draws the line in which the value of a change is typed.
pub(crate) fn input(input: &Input, buffer: &mut Buffer, area: Rect) {
    let head = vec![Line::styled(format!("{}_", visible(&input.text)), BOLD)];
    let lines = vec![input.hint.clone(), "Enter previews, Esc leaves".to_owned()];
    window(buffer, area, &format!(" {} ", visible(&input.title)), head, lines, 0);
}

/// Draws the output of a command.
pub(crate) fn output(output: &Output, state: &State, buffer: &mut Buffer, area: Rect) {
    let keys = if state.can_undo() { "Done. U undoes it, Esc closes" } else { "Done. Esc closes" };
    let lines = output.lines.iter().map(|line| state.suggestions.text(line)).collect();
    window(
        buffer,
        area,
        &format!(" {} ", visible(&output.title)),
        vec![Line::styled(keys, BOLD)],
        lines,
        output.scrolled,
    );
}

/// Draws the confirmation dialog. The buttons and the cluster come first and stay in place, because a long plan must
/// not push them off the screen.
pub(crate) fn dialog(dialog: &Dialog, state: &State, buffer: &mut Buffer, area: Rect) {
    let (cancel, confirm) =
        if dialog.on_confirm { ("  Cancel  ", "> Do it <") } else { ("> Cancel <", "  Do it  ") };
    let mut head = vec![Line::styled(format!("{cancel}   {confirm}"), BOLD)];
    if let Some(cluster) = state.cluster() {
        head.extend(
            broken(&format!("cluster  {}", visible(&cluster)), inside(area)).into_iter().map(Line::raw),
        );
    }
    let mut lines = vec![format!("same as  {}", state.addressed(&dialog.act.command())), String::new()];
    match &dialog.plan {
        None => lines.push("fetching the plan".into()),
        Some(Err(error)) => lines.push(format!("! {error}")),
        Some(Ok(plan)) => lines.extend(plan.iter().cloned()),
    }
    window(buffer, area, &format!(" {} ", visible(&dialog.act.title())), head, lines, dialog.scrolled);
}

/// Draws a window. `head` stays in its place, and `lines` can be scrolled.
fn window(
    buffer: &mut Buffer,
    area: Rect,
    title: &str,
    head: Vec<Line<'static>>,
    lines: Vec<String>,
    scrolled: usize,
) {
    let lines: Vec<String> = lines.iter().flat_map(|line| broken(&visible(line), inside(area))).collect();
    let max_lines = (area.height as usize).saturating_sub(2 + head.len());
    // Scrolling ends when the last line can be seen.
    let first = scrolled.min(lines.len().saturating_sub(max_lines));
    let below = lines.len().saturating_sub(first + max_lines);
    let mut block = Block::bordered()
        .border_set(border::ROUNDED)
        .border_style(ACCENT)
        .title(shorten_one(title, inside(area)));
    if below > 0 || first > 0 {
        block = block.title_bottom(format!(" j k: {below} more below "));
    }
    let longest = lines.iter().map(|line| line.chars().count()).max().unwrap_or(0);
    let width = head.iter().map(Line::width).max().unwrap_or(0).max(longest).max(title.chars().count());
    let shown: Vec<Line<'_>> =
        head.into_iter().chain(lines.into_iter().skip(first).take(max_lines).map(Line::raw)).collect();
    let width = u16::try_from(width + 2).unwrap_or(u16::MAX).min(area.width);
    let height = u16::try_from(shown.len() + 2).unwrap_or(u16::MAX).min(area.height);
    let place =
        Rect { x: area.x + (area.width - width) / 2, y: area.y + (area.height - height) / 2, width, height };
    Clear.render(place, buffer);
    Paragraph::new(shown).block(block).render(place, buffer);
}

/// Returns how many columns there are within the border.
fn inside(area: Rect) -> usize {
    area.width.saturating_sub(2) as usize
}
