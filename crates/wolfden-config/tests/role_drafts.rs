//! Plans for the drafts of the role editor, carried out as scenario lines in a simulated cluster.

use wolfden_api::Guid;
use wolfden_config::role::{RolePlan, plan_role};
use wolfden_engine::state::ClusterState;
use wolfden_sim::scenario::{self, SimRunner};
use wolfden_view::role::{
    FieldView, PropertyTableView, PropertyTables, ResourceDraft, RoleChange, RoleDraft, RolePart,
    TextValues,
};

const CLUSTER: &str = "nodes 3
group Web on n1
resource Address in Web
resource Data in Web
resource Site in Web depends [Address] and [Data]
online Web
begin
";

/// The state after these lines, which must all succeed.
fn state_after(lines: &str) -> ClusterState {
    let text = format!("{CLUSTER}{lines}\nuntil settled\n");
    let script = scenario::parse(&text).unwrap_or_else(|failures| panic!("{text}{failures:?}"));
    let mut runner = SimRunner::default();
    assert_eq!(scenario::run_script(&script, &mut runner), [], "{text}");
    runner.cluster_state().expect("nodes run")
}

fn plan(state: &ClusterState, change: &RoleChange) -> RolePlan {
    plan_role(state, change, &PropertyTables::new()).expect("the ids are valid")
}

fn lines(plan: &RolePlan) -> String {
    assert_eq!(plan.problems, []);
    plan.steps.iter().map(|step| step.command.line() + "\n").collect()
}

fn id(number: u128) -> String {
    Guid(0xD00 + number).to_string()
}

fn values(pairs: &[(&str, &str)]) -> TextValues {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn resource(number: u128, name: &str) -> ResourceDraft {
    ResourceDraft {
        id: id(number),
        name: name.into(),
        resource_type: "Simulated".into(),
        ..ResourceDraft::default()
    }
}

fn new_role(resources: Vec<ResourceDraft>) -> RoleChange {
    let draft = RoleDraft { id: id(0), name: "Files".into(), resources, ..RoleDraft::default() };
    RoleChange { draft, base: None, start: true }
}

/// Web as the editor opens it. Its resources are Address, Data and Site.
fn edit_web(state: &ClusterState) -> RoleChange {
    let draft = RoleDraft::new(state, state.find_group("Web").expect("the scenario has it"));
    RoleChange { base: Some(draft.clone()), draft, start: true }
}

#[test]
fn new_role_is_created_by_commands_and_starts_on_its_preferred_node() {
    let name = ResourceDraft {
        depends_on: vec![vec![id(1), id(2)]],
        excluded_owners: vec!["n1".into()],
        parameters: values(&[("Note", "say \"hi\" # twice")]),
        ..resource(3, "Files Name")
    };
    let mut change = new_role(vec![resource(1, "A"), resource(2, "B"), name]);
    change.draft.preferred_owners = vec!["n3".into(), "n2".into()];
    change.draft.properties = values(&[("FailoverThreshold", "4")]);
    let lines = lines(&plan(&state_after(""), &change));
    let expected = r#"cluster group create Files
cluster group owners Files n3 n2
cluster group properties Files FailoverThreshold=4
cluster resource create A --group Files --type Simulated
cluster resource create B --group Files --type Simulated
cluster resource create "Files Name" --group Files --type Simulated --param 'Note=say "hi" # twice'
cluster resource remove-owner "Files Name" n1
cluster resource depend "Files Name" "[A] or [B]"
cluster group online Files --node n3
"#;
    assert_eq!(lines, expected);
    let state = state_after(&format!(
        "{lines}until Files is Online on n3\nkill n3\nuntil Files is Online on n2"
    ));
    let made = RoleDraft::new(&state, state.find_group("Files").expect("it was created"));
    assert_eq!(made.resources[2].parameters, change.draft.resources[2].parameters);
}

#[test]
fn unchanged_draft_plans_nothing_and_keeps_what_others_have_changed() {
    let mut change = edit_web(&state_after("set RestartDelay 7 of Site"));
    let others = "set RestartDelay 9 of Site\ncluster resource rename Data Disk\ncluster group owners Web n1 n2
cluster resource create Extra --group Web --type Simulated\nonline Extra";
    let state = state_after(others);
    assert_eq!(lines(&plan(&state, &change)), "");
    change.draft.resources[2].properties = values(&[("RestartDelay", "")]);
    assert_eq!(lines(&plan(&state, &change)), "cluster resource properties Site RestartDelay=\n");
}

#[test]
fn running_role_exchanges_a_provider_and_leaves_a_node() {
    let state = state_after("");
    let mut change = edit_web(&state);
    change.draft.resources[1] = resource(1, "Data");
    change.draft.resources[2].depends_on[1] = vec![id(1)];
    change.draft.resources[2].excluded_owners = vec!["n1".into()];
    let expected = r#"cluster resource depend Site "[Address]"
cluster resource offline Data --wait
cluster resource delete Data
cluster resource create Data --group Web --type Simulated
cluster group move Web n2 --wait
cluster resource remove-owner Site n1
cluster resource online Data --wait
cluster resource depend Site "[Address] and [Data]"
"#;
    assert_eq!(lines(&plan(&state, &change)), expected);
    state_after(&format!("{expected}until Web is Online on n2"));
}

#[test]
fn new_role_takes_a_resource_from_available_storage_but_not_from_another_role() {
    let setup = r#"cluster resource create Spare --group "Available Storage" --type Simulated
cluster group online "Available Storage" --node n3 --wait
"#;
    let state = state_after(setup);
    let plan_with = |name: &str| {
        let existing = state.find_resource(name).expect("the scenario has it");
        plan(&state, &new_role(vec![ResourceDraft::new(&state, existing)]))
    };

    let expected = "cluster group create Files
cluster resource offline Spare --wait
cluster resource move-group Spare Files
cluster group online Files
";
    assert_eq!(lines(&plan_with("Spare")), expected);
    state_after(&format!("{setup}{expected}until Files is Online"));
    assert_eq!(
        plan_with("Data").problems[0].message,
        "'Data' now belongs to another role. Remove it from the draft."
    );
}

#[test]
fn dependency_can_be_turned_around() {
    let state = state_after("");
    let mut change = edit_web(&state);
    change.draft.resources[0].depends_on = vec![vec![change.draft.resources[2].id.clone()]];
    change.draft.resources[2].depends_on.remove(0);
    let expected =
        "cluster resource depend Site \"[Data]\"\ncluster resource depend Address \"[Site]\"\n";
    assert_eq!(lines(&plan(&state, &change)), expected);
}

#[test]
fn draft_that_was_applied_in_part_plans_only_the_rest() {
    let change = new_role(vec![
        resource(1, "A"),
        ResourceDraft { depends_on: vec![vec![id(1)]], ..resource(2, "B") },
    ]);
    let mut state = state_after("");
    let steps = plan(&state, &change).steps;
    assert_eq!(steps.len(), 5);
    for (done, step) in steps.iter().enumerate() {
        assert_eq!(plan(&state, &change).steps, steps[done..]);
        for operation in
            step.command.command.operations(&state, step.id, &[]).expect("it was planned")
        {
            crate::common::apply_command(&mut state, operation);
        }
    }
    assert_eq!(lines(&plan(&state, &change)), "");
}

#[test]
fn every_problem_is_reported_at_its_field() {
    let mut state = state_after("");
    let (name, dll_name) = ("IP Address".to_owned(), "simulated.dll".to_owned());
    let display_name = name.clone();
    let register = wolfden_api::Operation::CreateType {
        name,
        display_name,
        dll_name,
        looks_alive_ms: 5000,
        is_alive_ms: 60_000,
    };
    crate::common::apply_command(&mut state, register);
    let address = |number, name: &str, pairs: &[(&str, &str)]| ResourceDraft {
        resource_type: "IP Address".into(),
        parameters: values(pairs),
        ..resource(number, name)
    };
    let mut change = new_role(vec![
        address(1, "First", &[("Address", "127.0.5.1")]),
        address(2, "Same", &[("Address", "127.0.5.1")]),
        address(3, "Missing", &[("ProbePort", "70000"), ("SubnetMask", "banana")]),
        ResourceDraft {
            properties: values(&[("RetryPeriodOnFailure", "1")]),
            ..resource(4, "Site")
        },
        ResourceDraft { depends_on: vec![vec![id(6)]], ..resource(5, "Hen") },
        ResourceDraft { depends_on: vec![vec![id(5)]], ..resource(6, "Egg") },
    ]);
    change.draft.resources.push(address(7, "No mask", &[("Address", "10.0.0.7")]));
    change.draft.name = "web".into();
    change.draft.properties = values(&[("FailoverPeriod", "soon")]);
    let parameters = vec![
        FieldView {
            name: "Address".into(),
            kind: "REG_SZ".into(),
            required: true,
            ..FieldView::default()
        },
        FieldView {
            name: "ProbePort".into(),
            kind: "REG_DWORD".into(),
            maximum: Some(65_535),
            ..FieldView::default()
        },
    ];
    let tables = [(
        "IP Address".to_owned(),
        PropertyTableView { parameters, ..PropertyTableView::default() },
    )]
    .into();
    let problems = plan_role(&state, &change, &tables).expect("the ids are valid").problems;
    let fields: Vec<_> = problems
        .iter()
        .map(|each| (each.resource.clone(), each.part, each.property.as_deref()))
        .collect();
    let expected = [
        (None, RolePart::Name, None),
        (None, RolePart::Properties, Some("FailoverPeriod")),
        (Some(id(2)), RolePart::Parameters, Some("Address")),
        (Some(id(3)), RolePart::Parameters, Some("Address")),
        (Some(id(3)), RolePart::Parameters, Some("SubnetMask")),
        (Some(id(3)), RolePart::Parameters, Some("ProbePort")),
        (Some(id(4)), RolePart::Name, None),
        (Some(id(4)), RolePart::Properties, Some("RetryPeriodOnFailure")),
        (Some(id(7)), RolePart::Parameters, Some("SubnetMask")),
        (Some(id(6)), RolePart::Dependencies, None),
    ];
    assert_eq!(fields, expected, "{problems:#?}");
    assert_eq!(problems[2].suggestion.as_deref(), Some("127.0.5.2"));
}

#[test]
fn malformed_and_repeated_ids_are_refused() {
    let state = state_after("");
    let dangling = ResourceDraft { depends_on: vec![vec![id(9)]], ..resource(1, "A") };
    for resources in [
        vec![resource(0, "A")],
        vec![ResourceDraft { id: "7".into(), ..resource(1, "A") }],
        vec![dangling],
    ] {
        assert_eq!(
            plan_role(&state, &new_role(resources), &PropertyTables::new())
                .map_err(|refusal| refusal.code),
            Err(87)
        );
    }
}

#[test]
fn node_that_joins_in_a_scenario_can_own_a_role() {
    state_after(
        "join n4\nuntil n4 is Up\ncluster group move Web n4 --wait\nexpect Web Online on n4",
    );
}

#[test]
fn invalid_parameter_is_refused_in_a_document_and_in_a_simulation() {
    for (name, value, error) in [
        ("SubnetMask", r#""banana""#, Some("SubnetMask cannot be")),
        ("EnableNetBIOS", "99", Some("EnableNetBIOS cannot be 99: choose 0 to 2")),
        ("Adress", r#""10.0.0.1""#, Some("There is no property Adress")),
        ("EnableNetBIOS", "2", None),
    ] {
        let check = |found: Option<&String>| match error {
            Some(error) => assert!(found.is_some_and(|text| text.contains(error)), "{found:?}"),
            None => assert_eq!(found, None),
        };
        let build = |parameters: &str| {
            let text = format!(
                "nodes = [{{ name = 'n1' }}]
                 resource_types = [{{ name = 'IP Address', library = 'clusres.dll' }}]
                 [[groups]]
                 name = 'Web'
                 resources = [{{ name = 'IP', type = 'IP Address', parameters = {parameters} }}]"
            );
            wolfden_config::build_cluster(&wolfden_config::Document::parse(&text).unwrap())
        };
        let problems = build(&format!("{{ {name} = {value} }}")).err().unwrap_or_default();
        check(problems.first().map(|problem| &problem.reason));

        let mut world = wolfden_sim::World::from_state(1, &build("{}").unwrap());
        let _ = world.settle();
        let line = format!("cluster resource params IP {name}={}", value.trim_matches('"'));
        let mut runner = SimRunner::from_copy(world);
        let steps = scenario::parse_steps(&line, runner.names()).unwrap();
        let script = scenario::script::Script { steps, ..Default::default() };
        check(scenario::run_script(&script, &mut runner).first().map(|failure| &failure.text));
    }
}
