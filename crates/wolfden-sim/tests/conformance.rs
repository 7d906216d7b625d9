//! Every case in `tests/conformance` does what its source says that Windows did. A case that
//! differs on purpose fails at the lines that it marks, and at no others.
//!
//! Nothing here writes a file, whatever `UPDATE_EXPECT` says. `SCENARIO=name` runs the cases whose
//! path contains it.

use std::path::Path;

use wolfden_conformance_cases::{Case, DIFFERENCES};
use wolfden_sim::scenario::script::{Condition, StepKind};
use wolfden_sim::scenario::{self, Failure, golden};

#[test]
fn every_case_behaves_as_recorded() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut cases =
        wolfden_conformance_cases::load_all(&root).unwrap_or_else(|error| panic!("{error}"));
    assert!(!cases.is_empty(), "no case was found");
    let filter = std::env::var("SCENARIO").unwrap_or_default();
    cases.retain(|case| case.path().contains(&filter));
    let describe =
        |case: &Case| check(case).err().map(|problem| format!("{}: {problem}", case.path()));
    let problems: Vec<String> = cases.iter().filter_map(describe).collect();
    assert!(
        problems.is_empty(),
        "{} of {} cases:\n\n{}",
        problems.len(),
        cases.len(),
        problems.join("\n\n")
    );
}

#[test]
fn cases_that_prove_nothing_are_rejected() {
    let case = |kind: &str, reason: &str, steps: &str| {
        let text = format!(
            "# A story.\n# source: example.org\n# confidence: A\n{reason}\nnodes 1\nbegin\n\
             {steps}\n"
        );
        check(&Case::parse(kind, "case", &text).expect("a case"))
    };
    let agreeing = |steps| case("policy", "", steps);
    let differing = |steps| case(DIFFERENCES, "# differs: A reason.", steps);
    assert_eq!(agreeing("expect n1 Up"), Ok(()));
    assert_eq!(agreeing("until settled"), Err(Problem::NoExpectation));
    assert!(matches!(agreeing("expect n1 Down"), Err(Problem::Failed(_))));
    assert!(matches!(agreeing("expect n1 Gone"), Err(Problem::Failed(_))));
    assert_eq!(differing("expect n1 Down # differs"), Ok(()));
    assert_eq!(differing("expect n1 Up # differs"), Err(Problem::NoLongerDiffers { line: 7 }));
    assert!(matches!(
        differing("expect n1 Down # differs\nexpect n1 Paused"),
        Err(Problem::Failed(_))
    ));
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum Problem {
    #[error(
        "it expects nothing; add an 'expect', or an 'until' with a condition other than 'settled'"
    )]
    NoExpectation,
    #[error("--update does not recognise its source line, and would write a log into it")]
    Unprotected,
    #[error("{}", .0.iter().map(|failure| format!("\n  {failure}")).collect::<Vec<_>>().concat())]
    Failed(Vec<Failure>),
    #[error(
        "line {line} is marked as differing, but Wolfden now agrees with Windows there; remove the \
         mark"
    )]
    NoLongerDiffers { line: usize },
}

fn check(case: &Case) -> Result<(), Problem> {
    let script = scenario::parse_file(&case.text).map_err(Problem::Failed)?;
    if !script
        .steps
        .iter()
        .skip_while(|step| step.kind != StepKind::Begin)
        .any(|step| is_expectation(&step.kind))
    {
        return Err(Problem::NoExpectation);
    }
    if !golden::names_a_source(&case.text) {
        return Err(Problem::Unprotected);
    }
    let failures = scenario::run(&case.text).failures;
    let (intended, unintended): (Vec<Failure>, _) =
        failures.into_iter().partition(|failure| case.differing_lines.contains(&failure.line));
    if !unintended.is_empty() {
        return Err(Problem::Failed(unintended));
    }
    match case
        .differing_lines
        .iter()
        .find(|line| intended.iter().all(|failure| failure.line != **line))
    {
        Some(line) => Err(Problem::NoLongerDiffers { line: *line }),
        None => Ok(()),
    }
}

fn is_expectation(step: &StepKind) -> bool {
    match step {
        StepKind::Expect(_) | StepKind::ExpectNot(_) | StepKind::Refused { .. } => true,
        StepKind::Until { condition, .. } => *condition != Condition::Settled,
        StepKind::Setup(_) | StepKind::Begin | StepKind::Advance(_) | StepKind::Action(_) => false,
    }
}
