//! What the editor offers for an unfinished line. The expected words are read off the forms in
//! docs/reference/scenario-language.md.

use wolfden_sim::scenario::{complete, keywords};

const SETUP: &str = "nodes 2\ngroup Web on n1\nresource App in Web\ndisk Q\nshare W\n";

#[test]
fn completion_offers_what_may_come_next() {
    for (line, expected) in [
        ("kill ", &["monitor", "n1", "n2", "service", "site"][..]),
        ("kill n1 ", &["n2"]),
        ("move ", &["\"Available Storage\"", "\"Cluster Group\"", "Web"]),
        ("move Web ", &["from", "to"]),
        ("move Web to ", &["n1", "n2"]),
        ("quorum node and disk ", &["Q"]),
        ("fail App ", &["on", "permanently"]),
        ("App ", &["cannot", "crashes", "fails", "hangs", "lies", "reports", "takes", "works"]),
        ("App fails ", &["IsAlive", "LooksAlive", "offline", "online"]),
        ("until n1 is ", &["Down", "Joining", "Paused", "Up"]),
        ("partition n1 | ", &["n1", "n2"]),
        ("after ", &[]),
        ("kill n9 ", &[]),
        ("heal # and then ", &[]),
        ("online \"Web ", &[]),
    ] {
        assert_eq!(complete(&format!("{SETUP}begin\n{line}")), expected, "{line}");
    }
    assert!(complete(&format!("{SETUP}set ")).iter().any(|word| word == "SameSubnetThreshold"));
    assert_eq!(complete(&format!("{SETUP}no such line\nwrite at ")), ["n1", "n2"]);
}

#[test]
fn first_word_depends_on_the_place_in_the_script() {
    assert_eq!(complete(""), ["nodes", "timing", "windows"]);
    let (before, after) = (complete(SETUP), complete(&format!("{SETUP}begin\n")));
    for (word, is_offered) in [
        ("group", [true, false]),
        ("at", [false, true]),
        ("kill", [true, true]),
        ("App", [true, true]),
        ("nodes", [false, false]),
        ("Q", [false, false]),
    ] {
        assert_eq!(
            [&before, &after].map(|words| words.iter().any(|offered| offered == word)),
            is_offered,
            "{word}"
        );
    }
}

#[test]
fn each_keyword_stands_in_its_syntax() {
    for keyword in keywords() {
        assert!(keyword.syntax.split(' ').any(|word| word == keyword.word), "{keyword:?}");
    }
}
