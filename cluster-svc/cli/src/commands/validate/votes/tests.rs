//! The options `--nodes` and `--model`, and the tables of votes.

use clap::Parser;
use clap::error::ErrorKind;
use expect_test::{Expect, expect};
use serde_json::Value;

use super::{Layout, to_json, to_text};
use crate::args::{Cluster, Command, Examined, ModelArg};

fn parse(line: &[&str]) -> Result<(Examined, bool), ErrorKind> {
    let argv = ["cluster", "validate"].into_iter().chain(line.iter().copied());
    let cluster = Cluster::try_parse_from(argv).map_err(|e| e.kind())?;
    match cluster.command {
        Command::Validate(options) => Ok((options.examined, cluster.common.json)),
        other => panic!("read as {other:?}"),
    }
}

fn uniform(nodes: u32, model: ModelArg) -> Examined {
    Examined { nodes: vec![nodes], model: vec![model], ..Examined::default() }
}

#[test]
fn arguments_are_parsed() {
    let check = |line: &[&str], expected: Result<(u32, ModelArg, bool, bool), ErrorKind>| {
        let expected = expected.map(|(nodes, model, no_dynamic, json)| {
            (Examined { no_dynamic, ..uniform(nodes, model) }, json)
        });
        assert_eq!(parse(line), expected, "{line:?}");
    };
    check(
        &["--nodes", "3", "--model", "node-majority"],
        Ok((3, ModelArg::NodeMajority, false, false)),
    );
    check(
        &["--model", "node-disk", "--nodes=1", "--json"],
        Ok((1, ModelArg::NodeDisk, false, true)),
    );
    check(
        &["--nodes", "5", "--model", "node-share", "--no-dynamic"],
        Ok((5, ModelArg::NodeShare, true, false)),
    );
    check(&["--nodes", "2", "--model", "disk-only"], Ok((2, ModelArg::DiskOnly, false, false)));
    check(
        &["--nodes", "2", "--model", "NodeAndFileShareMajority"],
        Ok((2, ModelArg::NodeShare, false, false)),
    );
    check(&["--nodes", "0", "--model", "disk-only"], Err(ErrorKind::ValueValidation));
    check(&["--nodes", "65", "--model", "disk-only"], Err(ErrorKind::ValueValidation));
    check(&["--nodes", "2", "--model", "share-only"], Err(ErrorKind::InvalidValue));
    check(&["--model", "disk-only"], Err(ErrorKind::MissingRequiredArgument));
    check(&["a.scenario", "--nodes", "2"], Err(ErrorKind::ArgumentConflict));
}

fn run_to_string(line: &[&str]) -> String {
    let (options, is_json) = parse(line).expect("a valid command line");
    let layout = Layout::uniform(options.nodes[0], options.model[0].into(), !options.no_dynamic);
    let table = wolfden_engine::quorum::explore_layout(&layout).expect("a valid layout");
    if is_json { format!("{:#}\n", to_json(&layout, &table)) } else { to_text(&layout, &table) }
}

#[test]
fn text_output_matches_expected_tables() {
    let check = |line: &[&str], expected: Expect| expected.assert_eq(&run_to_string(line));
    check(
        &["--nodes", "3", "--model", "node-majority"],
        expect![[r#"
            3 nodes, NodeMajority, dynamic quorum on

              3 votes are counted: node 1, node 2 and node 3.
              Quorum requires 2 of 3 (more than half). Votes present: 3. Quorum is kept.
              If node 1, node 2 or node 3 fails next, the cluster keeps running. After that, 1 vote is counted and 1 needed.
              The cluster can tolerate the loss of 1 vote at a time.

            Sequential failures
            Lost    Orders Reached Survived Share Example of quorum loss
            ----    ------ ------- -------- ----- ----------------------
            1 node  3      3       3        100 %
            2 nodes 6      6       3        50 %  node 1, then node 3

            Simultaneous failures
            Lost    Cases Survived Share Example of quorum loss
            ----    ----- -------- ----- ----------------------
            1 node  3     3        100 %
            2 nodes 3     0        0 %   node 1, node 2

            Network partitions
            Nodes Witness side Left survives Right survives Neither
            ----- ------------ ------------- -------------- -------
            1 | 2              0             3              0

            How to read this
              Sequential failures are tested in every order, without recovery. Votes are adjusted after each failure.
              Reached counts the sequences in which the cluster was still running before the last failure.
              Survived counts those in which it kept running afterwards. Share is Survived divided by Reached.
              Simultaneous failures are tested in every combination, starting from a healthy cluster.
              Network partitions cover every two-way split. Left is the smaller side, or node 1's side in an even split.
              The numbers show how many splits each side survives. At most one side survives a split.
        "#]],
    );
    check(
        &["--nodes", "4", "--model", "node-disk"],
        expect![[r#"
            4 nodes, NodeAndDiskMajority, dynamic quorum on

              5 votes are counted: node 1, node 2, node 3, node 4 and the disk witness.
              Quorum requires 3 of 5 (more than half). Votes present: 5. Quorum is kept.
              If node 1, node 2, node 3, node 4 or the disk witness fails next, the cluster keeps running. After that, 3 votes are counted and 2 needed.
              The cluster can tolerate the loss of 2 votes at a time.

            Sequential failures
            Lost                 Orders Reached Survived Share Example of quorum loss
            ----                 ------ ------- -------- ----- ----------------------
            1 node               4      4       4        100 %
            2 nodes              12     12      12       100 %
            3 nodes              24     24      24       100 %
            the witness          1      1       1        100 %
            1 node, the witness  8      8       8        100 %
            2 nodes, the witness 36     36      36       100 %
            3 nodes, the witness 96     96      0        0 %   node 1, then node 2, then node 3, then disk witness

            Simultaneous failures
            Lost                 Cases Survived Share Example of quorum loss
            ----                 ----- -------- ----- ----------------------
            1 node               4     4        100 %
            2 nodes              6     6        100 %
            3 nodes              4     0        0 %   node 1, node 2, node 3
            the witness          1     1        100 %
            1 node, the witness  4     4        100 %
            2 nodes, the witness 6     0        0 %   node 1, node 2, disk witness
            3 nodes, the witness 4     0        0 %   node 1, node 2, node 3, disk witness

            Network partitions
            Nodes Witness side Left survives Right survives Neither
            ----- ------------ ------------- -------------- -------
            1 | 3 left         0             4              0
            1 | 3 right        0             4              0
            1 | 3 none         0             4              0
            2 | 2 left         3             0              0
            2 | 2 right        0             3              0
            2 | 2 none         0             0              3

            How to read this
              Sequential failures are tested in every order, without recovery. Votes are adjusted after each failure.
              Reached counts the sequences in which the cluster was still running before the last failure.
              Survived counts those in which it kept running afterwards. Share is Survived divided by Reached.
              Simultaneous failures are tested in every combination, starting from a healthy cluster.
              In both cases, the surviving nodes acquire the witness unless it has also failed.
              Network partitions cover every two-way split. Left is the smaller side, or node 1's side in an even split.
              The numbers show how many splits each side survives. At most one side survives a split.
        "#]],
    );
    check(
        &["--nodes", "2", "--model", "disk-only", "--no-dynamic"],
        expect![[r#"
            2 nodes, DiskOnly, dynamic quorum off

              1 vote is counted: the disk witness.
              Not currently voting: node 1 (only the disk has a vote), node 2 (only the disk has a vote).
              Quorum requires 1 of 1 (more than half). Votes present: 1. Quorum is kept as long as an active node owns the witness.
              If node 1 or node 2 fails next, the cluster keeps running. After that, 1 vote is counted and 1 needed.
              If the disk witness fails next, the cluster stops.
              The cluster cannot currently tolerate the loss of any vote.
              Dynamic quorum is off, so votes are not adjusted when nodes fail.

            Sequential failures
            Lost                Orders Reached Survived Share Example of quorum loss
            ----                ------ ------- -------- ----- ----------------------
            1 node              2      2       2        100 %
            the witness         1      1       0        0 %   disk witness
            1 node, the witness 4      2       0        0 %   node 1, then disk witness

            Simultaneous failures
            Lost                Cases Survived Share Example of quorum loss
            ----                ----- -------- ----- ----------------------
            1 node              2     2        100 %
            the witness         1     0        0 %   disk witness
            1 node, the witness 2     0        0 %   node 1, disk witness

            Network partitions
            Nodes Witness side Left survives Right survives Neither
            ----- ------------ ------------- -------------- -------
            1 | 1 left         1             0              0
            1 | 1 right        0             1              0
            1 | 1 none         0             0              1

            How to read this
              Sequential failures are tested in every order, without recovery. Votes are not adjusted.
              Reached counts the sequences in which the cluster was still running before the last failure.
              Survived counts those in which it kept running afterwards. Share is Survived divided by Reached.
              Simultaneous failures are tested in every combination, starting from a healthy cluster.
              In both cases, the surviving nodes acquire the witness unless it has also failed.
              Network partitions cover every two-way split. Left is the smaller side, or node 1's side in an even split.
              The numbers show how many splits each side survives. At most one side survives a split.
        "#]],
    );
    check(
        &["--nodes", "1", "--model", "node-majority"],
        expect![[r#"
        1 node, NodeMajority, dynamic quorum on

          1 vote is counted: node 1.
          Quorum requires 1 of 1 (more than half). Votes present: 1. Quorum is kept.
          If node 1 fails next, the cluster stops.
          The cluster cannot currently tolerate the loss of any vote.

        How to read this
          A single-node cluster has no other node to fail over to.
    "#]],
    );
}

#[test]
fn json_output_matches_expected() {
    expect![[r#"
        {
          "AtOnce": [
            {
              "Cases": 2,
              "Fatal": [],
              "NodesLost": 1,
              "Survived": 2,
              "WitnessLost": false
            },
            {
              "Cases": 1,
              "Fatal": [],
              "NodesLost": 0,
              "Survived": 1,
              "WitnessLost": true
            },
            {
              "Cases": 2,
              "Fatal": [
                [
                  "node 1",
                  "file share witness"
                ],
                [
                  "node 2",
                  "file share witness"
                ]
              ],
              "NodesLost": 1,
              "Survived": 0,
              "WitnessLost": true
            }
          ],
          "DynamicQuorum": 1,
          "Explanation": [
            "3 votes are counted: node 1, node 2 and the file share witness.",
            "Quorum requires 2 of 3 (more than half). Votes present: 3. Quorum is kept.",
            "If node 1, node 2 or the file share witness fails next, the cluster keeps running. After that, 3 votes are counted and 2 needed.",
            "The cluster can tolerate the loss of 1 vote at a time."
          ],
          "Needed": 2,
          "Nodes": 2,
          "OneByOne": [
            {
              "Fatal": [],
              "NodesLost": 1,
              "Orders": 2,
              "Reached": 2,
              "Survived": 2,
              "WitnessLost": false
            },
            {
              "Fatal": [],
              "NodesLost": 0,
              "Orders": 1,
              "Reached": 1,
              "Survived": 1,
              "WitnessLost": true
            },
            {
              "Fatal": [
                [
                  "node 1",
                  "file share witness"
                ],
                [
                  "node 2",
                  "file share witness"
                ],
                [
                  "file share witness",
                  "node 1"
                ],
                [
                  "file share witness",
                  "node 2"
                ]
              ],
              "NodesLost": 1,
              "Orders": 4,
              "Reached": 4,
              "Survived": 0,
              "WitnessLost": true
            }
          ],
          "QuorumType": "NodeAndFileShareMajority",
          "Splits": [
            {
              "Left": [
                1
              ],
              "Right": [
                2
              ],
              "Survivor": "Left",
              "Witness": "Left"
            },
            {
              "Left": [
                1
              ],
              "Right": [
                2
              ],
              "Survivor": "Right",
              "Witness": "Right"
            },
            {
              "Left": [
                1
              ],
              "Right": [
                2
              ],
              "Survivor": null,
              "Witness": null
            }
          ],
          "Voters": [
            "node 1",
            "node 2",
            "file share witness"
          ],
          "Votes": 3
        }
    "#]].assert_eq(&run_to_string(&["--nodes", "2", "--model", "node-share", "--json"]));
    let large: Value =
        serde_json::from_str(&run_to_string(&["--nodes", "5", "--model", "node-disk", "--json"]))
            .expect("JSON");
    let lengths = ["OneByOne", "AtOnce", "Splits"].map(|name| large[name].as_array().map(Vec::len));
    assert_eq!(lengths, [Some(9), Some(9), Some(45)]);
}
