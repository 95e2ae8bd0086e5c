//! Finds secrets in a configuration file that other users can read.

use std::path::Path;

use chronik_util::text_file;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Layer, Origin};

/// Returns the error for a secret among the settings of this file, if other users can read it.
pub(super) fn exposed_in(path: &Path, settings: &Layer) -> Option<ConfigError> {
    let origin = settings.object_store.secret_origin()?;
    // `CHRONIK_CONFIG_TOML` replaces a default file.
    let is_in_file = matches!(origin, Origin::File { file, .. } if *file == path.display().to_string());
    (is_in_file && text_file::is_public(path)).then_some(())?;
    let remedy = format!(
        "run chmod o-r {} and let the node's user or group own the file, or move the secret to S3_SECRET_KEY or \
         S3_SECRET_KEY_FILE",
        path.display()
    );
    Some(ConfigError::new(Kind::BadValue, origin, "all users of this machine can read this secret", remedy))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt;

    use crate::{Environment, Flags, load};

    fn check(text: &str, mode: u32, environment: &Environment) -> Result<(), String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, text).unwrap();
        fs::set_permissions(&file, Permissions::from_mode(mode)).unwrap();
        let config = load(&Flags { config: Some(file.path().into()), ..Flags::default() }, environment);
        config.unwrap().start_errors().first().map_or(Ok(()), |error| Err(error.to_string()))
    }

    #[test]
    fn a_secret_may_not_be_in_a_file_that_all_users_can_read() {
        let store = "[object_store]\nbackend = 's3'\nbucket = 'b'\naccess_key = 'a'\n";
        let (with_secret, none) = (format!("{store}secret_key = 'hunter2'"), Environment::default());
        let variable = Environment::default().or("S3_SECRET_KEY", "other");
        for environment in [&none, &variable] {
            let error = check(&with_secret, 0o644, environment).unwrap_err();
            assert!(
                error.contains("line 5, object_store.secret_key") && error.contains("chmod o-r"),
                "{error}"
            );
            assert!(!error.contains("hunter2"));
        }
        assert_eq!(check(&with_secret, 0o640, &none), Ok(()));
        assert_eq!(check(store, 0o644, &variable), Ok(()));
    }
}
