//! `[acl]`: whether access control lists decide what Kafka clients may do, and which users may do everything
//! regardless. The lists themselves are in the metadata.

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::section::Section;
use super::shown::at;

/// The prefix of the principal of every user.
pub(super) const USER: &str = "User:";

/// How access control lists are applied.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AclConfig {
    /// Whether ACLs are enforced. If not, all operations are allowed.
    pub enabled: bool,
    /// The principals that may do everything, each as `User:NAME`.
    pub super_users: Vec<String>,
    /// Whether all operations are allowed on resources that no ACL matches.
    pub allow_everyone_if_no_acl_found: bool,
}

/// The `[acl]` settings, before defaults are applied.
#[derive(Debug, Clone, Default)]
pub(super) struct AclSettings {
    enabled: Setting<bool>,
    super_users: Vec<Located<String>>,
    allow_everyone_if_no_acl_found: Setting<bool>,
}

impl AclSettings {
    /// Reads the `[acl]` table.
    pub(super) fn from_section(mut section: Section<'_>) -> Result<Self, ConfigError> {
        let settings = Self {
            enabled: section.boolean("enabled")?,
            super_users: section.texts("super_users")?,
            allow_everyone_if_no_acl_found: section.boolean("allow_everyone_if_no_acl_found")?,
        };
        section.finish()?;
        Ok(settings)
    }

    /// Returns the source of each setting, by its name in the file.
    pub(super) fn origins(&self) -> [(&'static str, Option<&Origin>); 3] {
        [
            ("acl.enabled", at(&self.enabled)),
            ("acl.super_users", self.super_users.first().map(|user| &user.origin)),
            ("acl.allow_everyone_if_no_acl_found", at(&self.allow_everyone_if_no_acl_found)),
        ]
    }

    /// Resolves the values. A table without `enabled` is rejected: an operator who lists super users and
    /// forgets `enabled` would believe that ACLs are enforced.
    pub(super) fn resolve(self) -> Result<AclConfig, ConfigError> {
        self.super_users.iter().try_for_each(check)?;
        let others = self.origins().into_iter().find_map(|(_, origin)| origin);
        if let (None, Some(origin)) = (&self.enabled, others) {
            let problem = "acl.enabled is not set";
            let remedy = "add acl.enabled = true, or false to allow all operations";
            return Err(ConfigError::new(Kind::Missing, origin, problem, remedy));
        }
        let is_set = |setting: Setting<bool>| setting.is_some_and(|setting| setting.value);
        Ok(AclConfig {
            enabled: is_set(self.enabled),
            super_users: self.super_users.into_iter().map(|user| user.value).collect(),
            allow_everyone_if_no_acl_found: is_set(self.allow_everyone_if_no_acl_found),
        })
    }
}

/// Rejects a super user that is not written as a principal: principals are compared as text, so the entry
/// would never match.
fn check(user: &Located<String>) -> Result<(), ConfigError> {
    let Located { value, origin } = user;
    let refuse =
        |problem: String, remedy: String| Err(ConfigError::new(Kind::BadValue, origin, problem, remedy));
    match value.strip_prefix(USER) {
        None => {
            let remedy = format!("write it as \"{USER}NAME\"");
            refuse(format!("\"{value}\" does not begin with \"{USER}\""), remedy)
        }
        Some("") => refuse(format!("\"{value}\" has no name"), "add the name of the user".into()),
        Some("*") => refuse(
            format!("\"{value}\" is a wildcard only in access control lists"),
            "list each super user, or set acl.enabled = false".into(),
        ),
        Some(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{file, resolve};
    use super::*;

    fn configured(table: &str) -> Result<AclConfig, String> {
        let file = SourceFile { name: "node.toml".into(), text: format!("[acl]\n{table}\n") };
        let config = file::parse_file(&file).and_then(resolve::resolve);
        config.map(|config| config.acl).map_err(|error| error.to_string())
    }

    #[test]
    fn everybody_may_do_everything_unless_the_file_says_otherwise() {
        assert_eq!(configured(""), Ok(AclConfig::default()));
        assert_eq!(
            configured("enabled = false\nsuper_users = [\"User:admin\"]").map(|acl| acl.enabled),
            Ok(false)
        );
        let text = "enabled = true\nsuper_users = [\"User:admin\", \"User:CN=ops,O=us\"]\n\
                    allow_everyone_if_no_acl_found = true";
        let expected = AclConfig {
            enabled: true,
            super_users: vec!["User:admin".into(), "User:CN=ops,O=us".into()],
            allow_everyone_if_no_acl_found: true,
        };
        assert_eq!(configured(text), Ok(expected));
    }

    #[test]
    fn what_would_protect_nothing_or_name_no_principal_is_refused_with_a_remedy() {
        let user =
            |name: &str| configured(&format!("enabled = true\nsuper_users = [\"{name}\"]")).unwrap_err();
        let cases = [
            (
                configured("super_users = [\"User:admin\"]").unwrap_err(),
                "node.toml, line 2, acl.super_users: acl.enabled is not set; \
                 add acl.enabled = true, or false to allow all operations",
            ),
            (
                user("admin"),
                "node.toml, line 3, acl.super_users: \"admin\" does not begin with \"User:\"; \
                 write it as \"User:NAME\"",
            ),
            (
                user("User:"),
                "node.toml, line 3, acl.super_users: \"User:\" has no name; add the name of the user",
            ),
            (
                user("User:*"),
                "node.toml, line 3, acl.super_users: \"User:*\" is a wildcard only in access control lists; \
                 list each super user, or set acl.enabled = false",
            ),
        ];
        for (text, expected) in cases {
            assert_eq!(text, expected);
        }
    }
}
