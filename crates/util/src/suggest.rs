//! Suggestions for misspelt words: "Did you mean …?"

/// The longest word that is compared with others, in characters: a little more than the longest name of a topic.
const LONGEST: usize = 300;
/// How many pairs of characters are compared for one suggestion: this takes tens of milliseconds, however many words
/// are known.
const MOST_WORK: usize = 4_000_000;

/// Returns the known word that is most similar to the written one; `None` if no word is similar.
///
/// Untrusted clients choose the written word and many of the known words, so the work is bounded: when the
/// limit is reached, the remaining known words are skipped.
pub fn nearest<'k>(written: &str, known: &[&'k str]) -> Option<&'k str> {
    let length = written.chars().count();
    if length > LONGEST {
        return None;
    }
    let tolerance = 1 + length / 4;
    let mut work = 0;
    known
        .iter()
        // Words whose lengths differ by more are at least as far apart.
        .filter(|word| word.chars().count().abs_diff(length) <= tolerance)
        .take_while(|word| {
            work += length * word.len();
            work <= MOST_WORK
        })
        .map(|word| (strsim::osa_distance(written, word), *word))
        .filter(|(distance, _)| *distance <= tolerance)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, word)| word)
}

#[cfg(test)]
mod tests {
    use super::{LONGEST, nearest};

    #[test]
    fn only_words_that_look_alike_are_suggested() {
        assert_eq!(nearest("node_idd", &["data_dir", "node_id"]), Some("node_id"));
        assert_eq!(nearest("ndoe_id", &["data_dir", "node_id"]), Some("node_id"));
        assert_eq!(nearest("colour", &["data_dir", "node_id"]), None);
        assert_eq!(nearest("x", &[]), None);
    }

    /// To compare each of them character by character would take hours.
    #[test]
    fn long_words_and_many_of_them_cost_little() {
        let endless = "a".repeat(4_000_000);
        assert_eq!(nearest(&endless, &[&endless[1..], "node_id"]), None);
        assert_eq!(nearest("node_idd", &[&endless, "node_id"]), Some("node_id"));
        let (written, other) = ("a".repeat(LONGEST), "b".repeat(LONGEST));
        assert_eq!(nearest(&written, &vec![other.as_str(); 5_000_000]), None);
    }
}
