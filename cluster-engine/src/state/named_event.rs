//! Events that a resource library names in its error text: `127.0.0.9 is in use (event 1049: 127.0.0.9): ...`.
//!
//! A library can describe a failure only as text. The event's insertion parameters follow the id, separated by `; `.
//! The resource name is prepended if it is the event's first parameter.

use cluster_api::codes::events;

use crate::call::Cause;

const MARK: &str = " (event ";

/// The event, the sentence without its mark, and the parameters; `None` when the words name none, or other parameters than it has.
pub(super) fn find(cause: &Cause, resource: &str) -> Option<(u32, String, Vec<String>)> {
    let Cause::Explained { words, .. } = cause else { return None };
    let (before, rest) = words.split_once(MARK)?;
    let (mark, after) = rest.split_once(')')?;
    let (id, facts) = mark.split_once(": ").unwrap_or((mark, ""));
    let id = id.parse().ok()?;
    let event = events::find(id)?;
    let begins_with_resource = event.parameters.first() == Some(&"resource");
    let all =
        begins_with_resource.then_some(resource).into_iter().chain(facts.split("; ").filter(|fact| !fact.is_empty()));
    let all: Vec<String> = all.map(str::to_owned).collect();
    event.takes(all.len()).then(|| (id, format!("{before}{after}."), all))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_library_names_an_event_in_its_words() {
        let find = |words: &str| find(&Cause::Explained { words: words.into(), cause: Box::new(Cause::IsAlive) }, "IP");
        let expected =
            (1049, "127.0.0.9 is in use: R has it.".to_owned(), vec!["IP".to_owned(), "127.0.0.9".to_owned()]);
        assert_eq!(find("127.0.0.9 is in use (event 1049: 127.0.0.9): R has it"), Some(expected));
        assert_eq!(
            find("it is invalid (event 1047): no"),
            Some((1047, "it is invalid: no.".into(), vec!["IP".into()]))
        );
        for words in
            ["it is broken", "it is broken (event x): no", "cut off (event 1047", "too much (event 1047: a; b): no"]
        {
            assert_eq!(find(words), None, "{words}");
        }
    }
}
