//! Checks that the pictures in the documents are what the dashboard draws.

use std::path::Path;

use super::fixture::types;
use super::screens::screen;
use super::story;
use super::svg::{DARK, LIGHT, svg};
use crate::views::View;

#[test]
fn the_pictures_in_docs_are_what_is_drawn() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/pictures");
    let writes = std::env::var_os("UPDATE").is_some();
    let overview = |moment| story::at(View::Overview, moment);
    let mut partitions = overview(story::CATCHING_UP);
    types(&mut partitions, "3");
    let mut group = overview(story::CATCHING_UP);
    types(&mut group, "5");
    story::stuck(&mut group, story::CATCHING_UP);
    for (name, title, state, (width, height)) in [
        ("healthy", "chronikctl top: a healthy cluster of six nodes", &overview(story::HEALTHY), (160, 45)),
        ("node-dead", "The same cluster two minutes after node 5 died", &overview(story::DEAD), (160, 45)),
        ("partitions", "Node 5 is back: how far each partition has caught up", &partitions, (120, 36)),
        ("traffic", "Who uses the cluster", &super::measurements::traffic(), (120, 30)),
        ("groups", "A consumer group that is stuck", &group, (120, 36)),
        (
            "clients",
            "A producer whose records are too large",
            &super::streams::dashboard(View::Clients),
            (130, 36),
        ),
    ] {
        let drawn = screen(state, width, height);
        for palette in [DARK, LIGHT] {
            let file = directory.join(format!("top-{name}-{}.svg", palette.name));
            let picture = svg(drawn.buffer(), &palette, title);
            if writes {
                std::fs::create_dir_all(&directory).unwrap();
                std::fs::write(&file, picture).unwrap();
            } else {
                let kept = std::fs::read_to_string(&file).unwrap_or_default();
                assert!(kept == picture, "{} is not what is drawn; UPDATE=1 writes it", file.display());
            }
        }
    }
}
