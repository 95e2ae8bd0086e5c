//! Decides whether a change may be sent, from the context's protection and the user's confirmation. The
//! default is no.
//!
//! It never judges whether a change is safe: the server's dry run reports that.

use chronik_common::admin::command::{CommandError, Console, agree, cluster_line, needs_yes};
use clap::Args;

use super::contexts::InUse;
use super::target::Target;

/// The arguments of every command that changes the cluster.
#[derive(Debug, Clone, Default, Args)]
pub struct ChangeArgs {
    /// Show the plan and any blockers without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,

    /// Reason to record in the audit log
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
}

/// How a change has to be confirmed, unless the context is stricter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Risk<'a> {
    /// The change needs no confirmation.
    Harmless,
    /// The user has to say yes.
    Destructive,
    /// The user has to type this name: a habit of typing "y" deletes the wrong object.
    Final(&'a str),
}

/// Lets a change pass, or returns why not.
///
/// # Errors If the context forbids changes, if nobody is there to confirm, or if the user does not confirm.
pub fn pass(
    in_use: Option<&InUse>,
    console: &dyn Console,
    target: &Target,
    effect: &str,
    risk: Risk<'_>,
    yes: bool,
    dry_run: bool,
) -> Result<(), CommandError> {
    if dry_run {
        return Ok(());
    }
    if let Some(InUse { name, context, .. }) = in_use
        && context.read_only
    {
        return Err(CommandError::Usage(format!(
            "context \"{name}\" is read-only: cannot {effect}; use another context, or --dry-run to see the plan"
        )));
    }
    target.note_change(risk != Risk::Harmless);
    let guarded = in_use.filter(|in_use| in_use.context.protected);
    let agreed = match guarded {
        Some(in_use) => yes && in_use.named_by_flag,
        None => yes || (risk == Risk::Harmless && !console.is_dialog()),
    };
    if agreed {
        return Ok(());
    }
    let effect = &*chronik_util::screen::visible(effect);
    if !console.is_attended() {
        return Err(match guarded {
            Some(InUse { name, .. }) => CommandError::Usage(format!(
                "not a terminal, and context \"{name}\" is protected: pass --yes --context {name} to {effect}"
            )),
            None => needs_yes(effect),
        });
    }
    prompt(console, target, effect, risk, guarded)
}

fn prompt(
    console: &dyn Console,
    target: &Target,
    effect: &str,
    risk: Risk<'_>,
    guarded: Option<&InUse>,
) -> Result<(), CommandError> {
    let place = guarded.map_or_default(|in_use| format!(" in the protected context \"{}\"", in_use.name));
    let cluster = target
        .for_naming()
        .filter(|_| !console.is_dialog())
        .map_or_default(|client| cluster_line(client) + "\n");
    let statement = format!("{cluster}This will {effect}{place}.");
    let Risk::Final(name) = risk else { return agree(console, &statement) };
    let typed = console.prompt(&format!("{statement}\nType {name} to confirm: "));
    match typed.map_err(|error| CommandError::NotConfirmed(error.to_string()))?.trim() {
        typed if typed == name => Ok(()),
        typed => Err(CommandError::NotConfirmed(format!("\"{typed}\" is not {name}"))),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::future::Future;
    use std::io;
    use std::pin::Pin;

    use super::*;
    use crate::support::contexts::Context;

    /// A person who types this answer, or nobody.
    pub(crate) struct Person(pub(crate) Option<&'static str>);

    impl Console for Person {
        fn is_attended(&self) -> bool {
            self.0.is_some()
        }
        fn rewrites(&self) -> bool {
            false
        }
        fn progress(&self, _: &str) {}
        fn note(&self, _: &str) {}
        fn prompt(&self, _: &str) -> io::Result<String> {
            Ok(format!("{}\n", self.0.unwrap_or_default()))
        }
        fn interrupted(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
            Box::pin(std::future::pending())
        }
    }

    fn context(protected: bool, read_only: bool, named_by_flag: bool) -> InUse {
        let context = Context { protected, read_only, ..Context::default() };
        InUse { name: "prod".into(), context, named_by_flag }
    }

    /// Returns the exit code of the answer; 0 if the change may pass.
    fn code(in_use: Option<&InUse>, types: Option<&'static str>, risk: Risk<'_>, yes: bool) -> u8 {
        pass(in_use, &Person(types), &Target::default(), "delete topic a", risk, yes, false)
            .map_or_else(|e| e.exit_code(), |()| 0)
    }

    #[test]
    fn who_may_pass() {
        use Risk::{Destructive, Final, Harmless};
        let (protected, named) = (context(true, false, false), context(true, false, true));
        let read_only = context(false, true, true);
        for (in_use, types, risk, yes, expected) in [
            (None, None, Harmless, false, 0),
            (None, None, Destructive, false, 2),
            (None, None, Destructive, true, 0),
            (None, Some("y"), Destructive, false, 0),
            (None, Some(""), Destructive, false, 1),
            (None, Some("y"), Final("a"), false, 1),
            (None, Some("a"), Final("a"), false, 0),
            (Some(&protected), None, Harmless, true, 2),
            (Some(&protected), Some("y"), Harmless, true, 0),
            (Some(&protected), Some("n"), Harmless, true, 1),
            (Some(&named), None, Harmless, true, 0),
            (Some(&named), None, Harmless, false, 2),
            (Some(&read_only), Some("a"), Final("a"), true, 2),
        ] {
            assert_eq!(code(in_use, types, risk, yes), expected, "{in_use:?} {types:?} {risk:?} {yes}");
        }
    }

    #[test]
    fn a_dry_run_always_passes() {
        let read_only = context(true, true, false);
        let target = Target::default();
        pass(Some(&read_only), &Person(None), &target, "delete topic a", Risk::Final("a"), false, true)
            .unwrap();
    }

    #[test]
    fn the_hint_names_the_way_out() {
        let error = |in_use: Option<&InUse>| {
            pass(in_use, &Person(None), &Target::default(), "delete topic a", Risk::Final("a"), false, false)
                .unwrap_err()
                .to_string()
        };
        insta::assert_snapshot!(error(None), @"not a terminal: pass --yes to delete topic a, or --dry-run to see the plan");
        insta::assert_snapshot!(error(Some(&context(true, false, false))), @r#"not a terminal, and context "prod" is protected: pass --yes --context prod to delete topic a"#);
        insta::assert_snapshot!(error(Some(&context(false, true, false))), @r#"context "prod" is read-only: cannot delete topic a; use another context, or --dry-run to see the plan"#);
    }
}
