//! Divides the screen among the panels.
//!
//! A screen consists of bands below each other, and a band of panels beside each other. Each panel names the fewest
//! rows that it can use, and the most. Rows are given from the top: first every band gets its fewest, and then up to
//! its most. A band that does not get its fewest is left out, and others may have its place. This is pure, and knows
//! no panel.

use ratatui::layout::Rect;

/// Free columns between two panels that are beside each other.
const BETWEEN: u16 = 3;

/// A panel, and how much of its band it can use.
#[derive(Debug, Clone, Copy)]
pub struct Column<P> {
    /// The column's share of the width, compared with the shares of its neighbours.
    pub share: u16,
    /// The panel that wants the rows.
    pub panel: P,
    /// With fewer rows than this, the panel shows nothing.
    pub least: u16,
    /// With more rows than this, some would be empty.
    pub best: u16,
}

/// Columns beside each other.
pub type Band<P> = Vec<Column<P>>;

/// Returns a band with one panel over the whole width.
pub fn whole<P>(panel: P, least: u16, best: u16) -> Band<P> {
    vec![column(panel, least, best)]
}

/// Returns a column with one share of the width.
pub fn column<P>(panel: P, least: u16, best: u16) -> Column<P> {
    Column { share: 1, panel, least, best }
}

/// Puts two panels beside each other in a terminal of 100 columns or more, and otherwise below each other.
pub fn pair<P>(width: u16, first: Column<P>, second: Column<P>) -> Vec<Band<P>> {
    if width >= 100 { vec![vec![first, second]] } else { vec![vec![first], vec![second]] }
}

/// Returns the same bands, with other names for their panels.
pub fn renamed<P, Q>(bands: Vec<Band<P>>, name: impl Fn(P) -> Q) -> Vec<Band<Q>> {
    let one = |Column { share, panel, least, best }| Column { share, panel: name(panel), least, best };
    bands.into_iter().map(|band| band.into_iter().map(one).collect()).collect()
}

/// Returns the place of each panel. `gap` rows stay free between two bands.
pub fn layout<P: Copy>(area: Rect, gap: u16, bands: &[Band<P>]) -> Vec<(P, Rect)> {
    let (mut places, mut y) = (Vec::new(), area.y);
    for (band, rows) in stacked(area.height, gap, bands) {
        for (x, width, column) in beside(area, band).into_iter().filter(|(.., column)| column.least > 0) {
            let height = column.best.clamp(column.least, rows);
            places.push((column.panel, Rect { x, y, width, height }));
        }
        y += rows + gap;
    }
    places
}

/// Returns the fewest rows with which all panels of a band are shown.
pub fn least_rows<P>(band: &Band<P>) -> u16 {
    band.iter().map(|column| column.least).max().unwrap_or(0)
}

/// Returns the columns of a band, with the place where each begins and its width.
fn beside<P>(area: Rect, band: &Band<P>) -> Vec<(u16, u16, &Column<P>)> {
    let shares: u32 = band.iter().map(|column| u32::from(column.share)).sum::<u32>().max(1);
    let available = u32::from(area.width.saturating_sub(BETWEEN * band.len().saturating_sub(1) as u16));
    let (mut x, mut before) = (area.x, 0);
    band.iter()
        .map(|column| {
            let until = before + u32::from(column.share);
            let width = (available * until / shares - available * before / shares) as u16;
            let place = (x, width, column);
            (x, before) = (x + width + BETWEEN, until);
            place
        })
        .collect()
}

/// Returns the bands that are shown, with their rows. Rows that are left over go to the first bands first.
fn stacked<P>(height: u16, gap: u16, bands: &[Band<P>]) -> Vec<(&Band<P>, u16)> {
    let (mut left, mut given) = (height, Vec::new());
    for band in bands {
        let least = least_rows(band);
        let needed = least + if given.is_empty() { 0 } else { gap };
        if least > 0 && needed <= left {
            left -= needed;
            given.push((band, least));
        }
    }
    for (band, rows) in &mut given {
        let best = band.iter().map(|column| column.best).max().unwrap_or(0);
        let more = best.saturating_sub(*rows).min(left);
        (*rows, left) = (*rows + more, left - more);
    }
    given
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn bands() -> impl Strategy<Value = Vec<Band<u16>>> {
        let one = (1_u16..5, 1_u16..9, 0_u16..30)
            .prop_map(|(share, least, more)| Column { share, ..column(0, least, least + more) });
        prop::collection::vec(prop::collection::vec(one, 1..4), 1..6).prop_map(|mut bands| {
            for (number, want) in (0..).zip(bands.iter_mut().flatten()) {
                want.panel = number;
            }
            bands
        })
    }

    proptest! {
        #[test]
        fn nothing_overlaps_sticks_out_or_starves(
            bands in bands(), width in 40_u16..200, height in 10_u16..60, gap in 0_u16..2,
        ) {
            let area = Rect::new(0, 2, width, height);
            let places = layout(area, gap, &bands);
            for (index, (panel, place)) in places.iter().enumerate() {
                prop_assert!(area.contains((place.x, place.y).into()) && area.union(*place) == area);
                let want = bands.iter().flatten().find(|want| want.panel == *panel);
                prop_assert!((want.unwrap().least..=want.unwrap().best).contains(&place.height));
                let others = &places[index + 1..];
                prop_assert!(others.iter().all(|(_, other)| place.intersection(*other).is_empty()));
            }
            let first = bands[0][0];
            prop_assert!(first.least > height || places.iter().any(|(panel, _)| *panel == first.panel));
        }
    }

    #[test]
    fn every_panel_gets_its_minimum_rows_before_any_gets_more() {
        let area = Rect::new(0, 0, 80, 12);
        let bands = [whole('a', 2, 50), whole('b', 20, 20), whole('c', 3, 4)];
        let places = layout(area, 1, &bands);
        assert_eq!(places, [('a', Rect::new(0, 0, 80, 8)), ('c', Rect::new(0, 9, 80, 3))]);
    }
}
