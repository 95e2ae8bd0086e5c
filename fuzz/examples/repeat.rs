//! Replays a saved input on its target: `cargo run -p chronik-fuzz --example repeat TARGET FILE`.

fn main() {
    let [name, file] = [1, 2].map(|at| std::env::args().nth(at).unwrap_or_default());
    let Some(target) = chronik_fuzz::TARGETS.iter().find(|target| target.name == name) else {
        eprintln!("{name:?} is no target");
        std::process::exit(2);
    };
    match std::fs::read(&file) {
        Ok(input) => (target.run)(&input),
        Err(error) => {
            eprintln!("{file}: {error}");
            std::process::exit(2);
        }
    }
    println!("nothing panicked");
}
