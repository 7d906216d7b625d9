//! A name that Wolfden accepts survives the languages that Wolfden writes.

use std::process::Command;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use wolfden_api::rpc::Kind;
use wolfden_api::shell;
use wolfden_sim::scenario::{quote_name, split_words, strip_comment};

fn names() -> impl Strategy<Value = Vec<String>> {
    let name = "[ab1 \"'$`\\\\!#&;|<>(){}*?~=,%é“\u{A0}-]{1,6}|cluster|to|\\$\\(echo x\\)";
    let is_valid = |name: &String| wolfden_engine::state::check_name(Kind::Resource, name).is_ok();
    prop::collection::vec(name.prop_filter("it is refused", is_valid), 50)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 20, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn shells_read_a_quoted_name_back(names in names()) {
        for program in ["sh", "bash"] {
            let line = format!("printf '%s\\n' {}", shell::join(&names));
            let output = Command::new(program).args(["-c", &line]).output()?;
            prop_assert_eq!(Vec::from_iter(str::from_utf8(&output.stdout)?.lines()), names.clone());
        }
    }

    #[test]
    fn scenarios_read_a_quoted_name_back(names in names()) {
        for name in names {
            let lines = [format!("fail {}", quote_name(&name)), format!("cluster {}", shell::quote(&name))];
            for line in lines.map(|line| format!("{line} # a comment")) {
                let words = split_words(strip_comment(&line)).unwrap_or_default();
                prop_assert_eq!(words.get(1..), Some(std::slice::from_ref(&name)), "{}", line);
            }
        }
    }
}
