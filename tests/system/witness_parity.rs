//! The same changes of the witness leave the same configuration, whichever interface makes them.

use serde_json::json;
use wolfden_test_requirements::requires;
use wolfden_tests::groups::create_resource;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::processes::combined_output;

use super::powershell::Shell;

#[derive(Clone, Copy, Debug)]
enum Interface {
    Shell,
    Dashboard,
    SearchField,
    PowerShell,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Witness<'a> {
    Folder(&'a str),
    Disk(&'a str),
    None,
}

#[requires(pwsh)]
#[test]
fn every_interface_leaves_the_same_export() {
    let shell = Shell::new();
    let lab = Lab::up(&shell.0, 1);
    let cluster = |words: &[&str]| {
        let output = run_cli(&shell.0, words);
        assert!(output.status.success(), "{}", combined_output(&output));
        combined_output(&output)
    };

    let disk = json!({ "DiskPath": "witness", "ArbitrationIntervalMs": 150 });
    create_resource(&lab, "Available Storage", "Q", "Physical Disk", disk);
    let [one, two] = ["one", "two"].map(|name| {
        let folder = shell.0.path().join(name);
        std::fs::create_dir(&folder).expect("the folder can be created");
        folder.display().to_string()
    });
    let missing = Witness::Folder("/no/such/folder");
    let steps =
        [Witness::Folder(&one), Witness::Folder(&two), missing, Witness::Disk("Q"), Witness::None];

    let exports = |interface| {
        cluster(&["resource", "offline", "Q", "--wait"]);
        steps.map(|witness| {
            let is_accepted = set_witness(&shell, &lab, interface, witness);
            assert_eq!(is_accepted, witness != missing, "{interface:?}, {witness:?}");
            cluster(&["export"])
        })
    };
    let expected = exports(Interface::Shell);
    assert_eq!(expected[2], expected[1], "a refusal changes nothing");
    for interface in [Interface::Dashboard, Interface::SearchField, Interface::PowerShell] {
        for (step, export) in exports(interface).iter().enumerate() {
            assert_eq!(*export, expected[step], "{interface:?}, {:?}", steps[step]);
        }
    }
    lab.shutdown();
}

/// Returns whether the change was accepted.
fn set_witness(shell: &Shell, lab: &Lab, interface: Interface, witness: Witness<'_>) -> bool {
    let (option, parameter, body) = match witness {
        Witness::Folder(path) => (
            format!("--file-share-witness={path}"),
            format!("-FileShareWitness '{path}'"),
            json!({ "SharePath": path }),
        ),
        Witness::Disk(name) => (
            format!("--disk-witness={name}"),
            format!("-DiskWitness {name}"),
            json!({ "QuorumType": "NodeAndDiskMajority", "QuorumResource": name }),
        ),
        Witness::None => (
            "--no-witness".to_owned(),
            "-NoWitness".to_owned(),
            json!({ "QuorumType": "NodeMajority" }),
        ),
    };

    let words = ["quorum", "set", &option, "--wait"];
    match interface {
        Interface::Shell => run_cli(&shell.0, &words).status.success(),
        Interface::Dashboard => lab.request("PUT", "/quorum?wait=10", body).is_accepted(),
        Interface::SearchField => {
            lab.request("POST", "/lab/commands", json!({ "Words": words })).is_accepted()
        }
        Interface::PowerShell => {
            let script = format!(
                "try {{ $null = Set-ClusterQuorum {parameter} -ErrorAction Stop; 'accepted' }} \
                 catch {{ 'refused' }}"
            );
            shell.run(&[], &shell.write("witness.ps1", &script), &[]).contains("accepted")
        }
    }
}
