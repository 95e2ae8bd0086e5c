//! The data directory that a service manager or a container image supplies, and the warning when the one in
//! the file is not used.

use std::path::PathBuf;

use super::Environment;
use super::layer::{Layer, Located, Origin};
use super::tls::path;

const IMAGE_VARIABLE: &str = "CHRONIK_DEFAULT_DATA_DIR";
/// Every data directory that has been in a cluster has this file.
const IDENTITY_FILE: &str = "identity.json";

/// Lays the file's settings over the directory of systemd's `StateDirectory=` or of the image. The image's
/// directory takes precedence while it has a node's data, because older images always used it.
pub(super) fn with_defaults(file: Layer, environment: &Environment) -> Layer {
    let of_service = environment.setting("STATE_DIRECTORY").map(|text| {
        Located::new(PathBuf::from(text.value.split(':').next().unwrap_or_default()), text.origin)
    });
    let of_image = path(environment.setting(IMAGE_VARIABLE));
    let in_use = of_image.clone().filter(|folder| folder.value.join(IDENTITY_FILE).exists());
    Layer { data_dir: in_use.or(file.data_dir).or(of_image).or(of_service), ..file }
}

/// Returns a warning if a variable overrides the directory that the file names.
pub(super) fn warning(in_file: &Located<PathBuf>, used: &Located<PathBuf>) -> Option<String> {
    let (ignored, folder) = (in_file.value.display(), used.value.display());
    let cause = match used.origin {
        _ if in_file.value == used.value => return None,
        Origin::Variable(IMAGE_VARIABLE) => {
            format!("{folder} has this node's data; to change that, stop the node and move the contents")
        }
        Origin::Variable(name) => format!("{name} names {folder}; remove data_dir from the file"),
        _ => return None,
    };
    Some(format!("data_dir {ignored} of the configuration file is not used, because {cause}"))
}
