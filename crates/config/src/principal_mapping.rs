//! How the subject of a client's certificate becomes the name of a user: Kafka's `ssl.principal.mapping.rules`.
//!
//! `RULE:pattern/replacement/` applies to a subject that the pattern matches as a whole, and rewrites the subject; a
//! final `L` or `U` turns the result into lower or upper case. `DEFAULT` takes the subject as it is. The first rule
//! that applies decides.
//!
//! Must never: give a user another name than Apache Kafka does by the same rules, because access control lists refer to
//! that name.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use regex_lite::Regex;

/// The rules by which the subject of a certificate becomes the name of a user. Cheap to clone.
#[derive(Clone)]
pub struct PrincipalMapping {
    /// The rules as they were written.
    text: String,
    rules: Arc<[Rule]>,
}

/// Why rules cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PrincipalMappingError {
    /// The text does not begin with a rule.
    #[error("\"{0}\" does not begin with a rule")]
    NoRule(String),
    /// The pattern is not a regular expression, or uses a feature that only Java's have.
    #[error("the pattern \"{pattern}\" is invalid: {cause}")]
    Pattern {
        /// As it was written.
        pattern: String,
        /// Why.
        cause: String,
    },
    /// A `$` in a replacement names no group of the pattern.
    #[error("\"{0}\" has a $ that refers to no group of the pattern; write \\$ for a literal $")]
    Group(String),
}

/// A rule as it is written.
#[derive(Debug, PartialEq, Eq)]
enum RuleText<'t> {
    Default,
    Rule { pattern: &'t str, replacement: &'t str, letters: Letters },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Letters {
    AsTheyAre,
    Small,
    Capital,
}

enum Rule {
    Default,
    Replace {
        /// The pattern, anchored at both ends: it decides whether the rule applies.
        whole: Regex,
        /// The same pattern without anchors: every match in the subject is replaced.
        part: Regex,
        replacement: Vec<Piece>,
        letters: Letters,
    },
}

#[derive(Debug, PartialEq, Eq)]
enum Piece {
    Text(String),
    /// The text that this group of the pattern matched.
    Group(usize),
}

impl PrincipalMapping {
    /// Returns the name of the user with this subject; `None` if no rule applies.
    pub fn name(&self, subject: &str) -> Option<String> {
        self.rules.iter().find_map(|rule| rule.name(subject))
    }
}

impl Default for PrincipalMapping {
    /// Takes every subject as it is.
    fn default() -> Self {
        Self { text: "DEFAULT".into(), rules: Arc::new([Rule::Default]) }
    }
}

impl FromStr for PrincipalMapping {
    type Err = PrincipalMappingError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let rules = read(text)?.into_iter().map(Rule::new).collect::<Result<_, _>>()?;
        Ok(Self { text: text.to_owned(), rules })
    }
}

impl fmt::Display for PrincipalMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl fmt::Debug for PrincipalMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PrincipalMapping({self})")
    }
}

impl PartialEq for PrincipalMapping {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for PrincipalMapping {}

/// Reads rules that are separated by commas. Nothing between two commas is no rule, and no error.
fn read(text: &str) -> Result<Vec<RuleText<'_>>, PrincipalMappingError> {
    let between = |c: char| c == ',' || c.is_ascii_whitespace();
    let (mut rules, mut rest) = (Vec::new(), text.trim_start_matches(between));
    while !rest.is_empty() {
        let (rule, after) = first(rest).ok_or_else(|| PrincipalMappingError::NoRule(rest.to_owned()))?;
        let after = after.trim_ascii_start();
        if !after.is_empty() && !after.starts_with(',') {
            return Err(PrincipalMappingError::NoRule(rest.to_owned()));
        }
        rules.push(rule);
        rest = after.trim_start_matches(between);
    }
    Ok(rules)
}

/// Returns the rule at the beginning of a text, and the text after it.
fn first(text: &str) -> Option<(RuleText<'_>, &str)> {
    if let Some(after) = text.strip_prefix("DEFAULT") {
        return Some((RuleText::Default, after));
    }
    let (pattern, rest) = up_to_slash(text.strip_prefix("RULE:")?)?;
    let (replacement, rest) = up_to_slash(rest)?;
    let (letters, after) = match rest.as_bytes().first() {
        Some(b'L') => (Letters::Small, rest.get(1..)?),
        Some(b'U') => (Letters::Capital, rest.get(1..)?),
        _ => (Letters::AsTheyAre, rest),
    };
    Some((RuleText::Rule { pattern, replacement, letters }, after))
}

/// Splits a text at the first slash that is not escaped by a backslash.
fn up_to_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    let ends = |c| {
        let ends = c == '/' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        ends
    };
    let at = text.find(ends)?;
    Some((text.get(..at)?, text.get(at + 1..)?))
}

impl Rule {
    fn new(written: RuleText<'_>) -> Result<Self, PrincipalMappingError> {
        let RuleText::Rule { pattern, replacement, letters } = written else { return Ok(Self::Default) };
        let regex = |text: &str| {
            Regex::new(text).map_err(|cause| PrincipalMappingError::Pattern {
                pattern: pattern.to_owned(),
                cause: cause.to_string(),
            })
        };
        let (part, whole) = (regex(pattern)?, regex(&format!("^(?:{pattern})$"))?);
        let replacement =
            pieces(replacement, &part).ok_or_else(|| PrincipalMappingError::Group(replacement.to_owned()))?;
        Ok(Self::Replace { whole, part, replacement, letters })
    }

    fn name(&self, subject: &str) -> Option<String> {
        let Self::Replace { whole, part, replacement, letters } = self else {
            return Some(subject.to_owned());
        };
        let name = whole.is_match(subject).then(|| replace_all(part, replacement, subject))?;
        Some(match letters {
            Letters::AsTheyAre => name,
            Letters::Small => name.to_lowercase(),
            Letters::Capital => name.to_uppercase(),
        })
    }
}

/// Reads a replacement. `$12` is group 12 or, if the pattern has fewer groups, group 1 followed by a 2; it stands for
/// itself if the pattern has no groups. `${name}` is a named group. A backslash makes the next character literal.
fn pieces(text: &str, pattern: &Regex) -> Option<Vec<Piece>> {
    let groups = pattern.captures_len();
    let (mut pieces, mut literal) = (Vec::new(), String::new());
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        let group = match c {
            '\\' => {
                literal.push(rest.next()?);
                continue;
            }
            '$' if rest.as_str().starts_with('{') => {
                let (name, after) = rest.as_str().strip_prefix('{')?.split_once('}')?;
                rest = after.chars();
                pattern.capture_names().position(|known| known == Some(name))?
            }
            '$' if rest.as_str().starts_with(|c: char| c.is_ascii_digit()) => {
                let Some((group, after)) = numbered(rest.as_str(), groups) else {
                    literal.push(c);
                    continue;
                };
                rest = after.chars();
                group
            }
            '$' => return None,
            _ => {
                literal.push(c);
                continue;
            }
        };
        pieces.push(Piece::Text(std::mem::take(&mut literal)));
        pieces.push(Piece::Group(group));
    }
    pieces.push(Piece::Text(literal));
    pieces.retain(|piece| *piece != Piece::Text(String::new()));
    Some(pieces)
}

/// Reads the number of a group at the beginning of a text, and returns it with the text after it. The number takes as
/// many digits as still name a group of the pattern.
fn numbered(text: &str, groups: usize) -> Option<(usize, &str)> {
    let (mut number, mut found) = (0, None);
    for (at, digit) in text.chars().map_while(|c| c.to_digit(10)).enumerate() {
        number = number * 10 + digit as usize;
        if number >= groups {
            break;
        }
        found = Some((number, text.get(at + 1..)?));
    }
    found
}

/// Replaces every match of the pattern, as Java does: directly after a match the pattern may match the empty text, and
/// that is replaced too.
fn replace_all(pattern: &Regex, replacement: &[Piece], subject: &str) -> String {
    let (mut name, mut copied, mut from) = (String::new(), 0, Some(0));
    while let Some(groups) = from.and_then(|from| pattern.captures_at(subject, from)) {
        let Some(found) = groups.get(0) else { break };
        name.push_str(subject.get(copied..found.start()).unwrap_or_default());
        for piece in replacement {
            name.push_str(match piece {
                Piece::Text(text) => text,
                Piece::Group(group) => groups.get(*group).map_or("", |found| found.as_str()),
            });
        }
        copied = found.end();
        from = if found.is_empty() {
            let skipped = subject.get(copied..).and_then(|rest| rest.chars().next());
            skipped.map(|c| copied + c.len_utf8())
        } else {
            Some(copied)
        };
    }
    name.push_str(subject.get(copied..).unwrap_or_default());
    name
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn named(rules: &str, subject: &str) -> Option<String> {
        rules.parse::<PrincipalMapping>().unwrap().name(subject)
    }

    #[test]
    fn the_examples_of_kafkas_documentation_give_the_same_names() {
        let rules = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L, \
                     RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L, \
                     RULE:^cn=(.*?),ou=(.*?),dc=(.*?),dc=(.*?)$/$1@$2/U, \
                     RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U, DEFAULT";
        for (subject, name) in [
            ("CN=Duke,OU=ServiceUsers,O=Org,C=US", "duke"),
            ("CN=Duke,OU=SME,O=mycp,L=Fulton,ST=MD,C=US", "duke@sme"),
            ("cn=duke,ou=sme,dc=mycp,dc=com", "DUKE@SME"),
            ("cN=duke,OU=JavaSoft,O=Sun Microsystems", "DUKE"),
            ("OU=JavaSoft,O=Sun Microsystems,C=US", "OU=JavaSoft,O=Sun Microsystems,C=US"),
        ] {
            assert_eq!(named(rules, subject).as_deref(), Some(name));
        }
        let with_comma = r"RULE:^CN=((\\, *|\w)+)(,.*|$)/$1/,DEFAULT";
        assert_eq!(
            named(with_comma, r"CN=Tkac\, Adam,OU=ITZ,DC=geodis,DC=cz").as_deref(),
            Some(r"Tkac\, Adam")
        );
    }

    #[test]
    fn who_fits_no_rule_has_no_name() {
        assert_eq!(named("RULE:^CN=(.*),O=ours$/$1/", "CN=eve,O=theirs"), None);
        assert_eq!(named("RULE:O=ours/x/", "CN=eve,O=ours"), None, "a part of the subject does not count");
        assert_eq!(named(" , ", "CN=eve"), None);
        assert_eq!(PrincipalMapping::default().name("CN=eve").as_deref(), Some("CN=eve"));
    }

    #[test]
    fn groups_are_named_as_in_java() {
        for (rule, name) in [
            (r"RULE:(.)(.)/$2$1$3/", "ba$3"),
            (r"RULE:(.)(.)/$12-$0/", "a2-ab"),
            (r"RULE:(.)(?<last>.)/${last}\$1/", "b$1"),
            (r"RULE:../$1/", "$1"),
            // Java matches `ab`, and then the empty text after it.
            (r"RULE:.*/x/", "xx"),
            (r"RULE:(a|b)+?/[$1]/", "[a][b]"),
        ] {
            assert_eq!(named(rule, "ab").as_deref(), Some(name), "{rule}");
        }
    }

    #[test]
    fn rules_are_separated_as_in_kafka() {
        use Letters::{AsTheyAre, Capital, Small};
        use RuleText::Default;
        let rule = |pattern, replacement, letters| RuleText::Rule { pattern, replacement, letters };
        for (text, rules) in [
            ("", vec![]),
            (",   , , ,      , , ,   ", vec![]),
            ("RULE:/.*/L", vec![rule("", ".*", Small)]),
            ("  RULE:  /     /U   ,DEFAULT  ", vec![rule("  ", "     ", Capital), Default]),
            (",,RULE://,,,DEFAULT,,", vec![rule("", "", AsTheyAre), Default]),
            (r"RULE:\/\\\(\)\n\t/\/\//", vec![rule(r"\/\\\(\)\n\t", r"\/\/", AsTheyAre)]),
            (
                r"RULE:,RULE:,/,RULE:,\//U,RULE:,/RULE:,/,RULE:,RULE:,/L,RULE:,/L,RULE:, DEFAULT, /DEFAULT/,DEFAULT",
                vec![
                    rule(",RULE:,", r",RULE:,\/", Capital),
                    rule(",", "RULE:,", AsTheyAre),
                    rule(",RULE:,", "L,RULE:,", Small),
                    rule(", DEFAULT, ", "DEFAULT", AsTheyAre),
                    Default,
                ],
            ),
        ] {
            assert_eq!(read(text), Ok(rules), "{text}");
        }
    }

    #[test]
    fn what_is_no_rule_is_refused() {
        for text in [
            "default",
            "DEFAUL",
            "DEFAULT/L",
            "DEFAULT RULE:a/b/",
            "RULE:CN=(.*?),OU=ServiceUsers.*/$1",
            "rule:^CN=(.*?),OU=ServiceUsers.*$/$1/",
            "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L/U",
            "RULE:^CN=(.*?),OU=ServiceUsers.*$/L",
        ] {
            assert_eq!(text.parse::<PrincipalMapping>(), Err(PrincipalMappingError::NoRule(text.into())));
        }
        let refused = |text: &str| text.parse::<PrincipalMapping>().unwrap_err().to_string();
        assert!(refused("RULE:(a/b/").starts_with("the pattern \"(a\" is invalid: "));
        assert!(refused("RULE:a)(b/x/").starts_with("the pattern \"a)(b\" is invalid: "));
        assert!(refused("RULE:a/$b/").starts_with("\"$b\" has a $ that refers to no group"));
        assert!(refused("RULE:a/${b}/").starts_with("\"${b}\" has a $ that refers to no group"));
    }

    proptest! {
        #[test]
        fn no_rule_and_no_subject_makes_it_panic(
            pattern in r"[().*+?|$^é,a-c\\]{0,8}", replacement in r"[$\\0-9{}a-cé]{0,8}", subject in ".{0,20}", text in ".*",
        ) {
            let _ = text.parse::<PrincipalMapping>();
            if let Ok(mapping) = format!("RULE:{pattern}/{replacement}/L,RULE:.*({pattern})?/{replacement}/").parse::<PrincipalMapping>() {
                let _ = mapping.name(&subject);
            }
        }
    }
}
