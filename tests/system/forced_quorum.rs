//! A forced quorum or a moved witness leaves one cluster, with real processes.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::platforms::run;

/// Starts a lab of `$NODES` nodes with a role. `copies N` checks how many processes run the role.
const LAB_WITH_ROLE: &str = r#"
up --dir lab --nodes $NODES
cluster group create G
cluster resource create R --group G --type 'Generic Application' --param 'CommandLine=sleep 3600'
cluster group online G --node n1 --wait
# The name of an evicted node is not that of a cluster any more, so this uses its address.
at_node() {
    local address=$(sed -n 's/.*"api_address": "\(.*\)".*/\1/p' lab/$1/identity.json)
    CLUSTER_TOKEN=$(cluster token) cluster --cluster http://$address "${@:2}"
}
copies() { test "$(pgrep -c -x -f 'sleep 3600')" = "$1"; }
"#;

#[requires(namespaces, ip)]
#[test]
fn evicted_nodes_stay_out_although_their_ids_were_reused() {
    run(&[
        HELPERS,
        "NODES=3",
        LAB_WITH_ROLE,
        r#"
        cluster lab kill n1 n2 --wait
        cluster node start n3 --force-quorum --wait
        for node in n1 n2; do cluster node evict $node --wait; done
        for node in n4 n5; do cluster lab add $node --wait; done
        shows '^n4 +1 +Up' cluster node list

        cluster lab start n1 n2
        for node in n1 n2; do eventually grep "has evicted '$node'" lab/$node/log/cluster.log; done
        eventually copies 1
        test "$(cluster --cluster n3 node list | grep -c ' Up')" = 3
        shows "n1 IS NOT A MEMBER: the cluster has evicted 'n1'" at_node n1 status

        # They remember it, although they have a majority of their own and reach nobody else.
        cluster lab kill n1 n2 n3 n4 n5
        cluster lab start n1 n2
        for node in n1 n2; do
            eventually shows 'NOT A MEMBER: quorum was forced without' at_node $node status
        done
        copies 0
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn copied_share_gives_one_side_quorum() {
    run(&[
        HELPERS,
        "NODES=2",
        LAB_WITH_ROLE,
        r#"
        mkdir old
        cluster quorum set --file-share-witness "$PWD/old" --wait
        cp -r old new
        cluster resource params 'File Share Witness' "SharePath=$PWD/new" --wait
        cluster lab cut n1 n2 --wait
        copies 1
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn split_brain_is_named_until_the_older_side_gives_way() {
    run(&[
        HELPERS,
        "NODES=3",
        LAB_WITH_ROLE,
        r#"
        cluster lab partition n1 n2 '|' n3 --wait
        cluster node start n3 --force-quorum --wait
        eventually copies 2

        # This ends the forced state, so the status of n3 alone looks healthy.
        for node in n1 n2; do cluster node evict $node --wait; done
        cluster status >status
        head -n 1 status | grep 'another side has quorum too'
        grep 'Answered by n3' status
        fails cluster validate | grep 'Split brain'

        cluster lab heal
        eventually copies 1
        eventually shows 'IS NOT A MEMBER' at_node n2 status
        cluster status >status
        fails grep 'another side' status

        # The latest force wins, and its database still has n1.
        cluster lab kill n3
        cluster node start n2 --force-quorum
        eventually shows '^n1 +1 +Up' at_node n2 node list
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn cloud_witness_does_not_serve_an_older_lineage() {
    run(&[
        HELPERS,
        "NODES=2",
        LAB_WITH_ROLE,
        r#"
        cluster quorum set -CloudWitness -AccountName example -AccessKey none --wait
        cluster lab kill n1 n2 --wait
        cluster node start n2 --force-quorum --wait
        eventually shows '"HostNode": "n2"' cluster quorum show --json
        cluster lab kill n2 --wait

        cluster lab start n1
        eventually grep 'quorum was forced later' lab/n1/log/cluster.log
        shows 'NO QUORUM' cluster status
        copies 0
        lineage() { grep -A 1 "\"$2\"" lab/$1/identity.json | tail -n 1; }
        knows_the_force() { test "$(lineage n1 witness_lineage)" = "$(lineage n2 lineage)"; }
        eventually knows_the_force
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn superseded_node_keeps_its_store_while_its_link_to_the_forced_node_is_cut() {
    run(&[
        HELPERS,
        "NODES=3",
        LAB_WITH_ROLE,
        r#"
        cluster lab kill n1 n2 --wait
        cluster node start n3 --force-quorum --wait
        cluster node evict n1 --wait
        cluster lab cut n2 n3
        cluster lab start n1 n2
        eventually grep 'could not join again yet' lab/n2/log/cluster.log
        fails test -e lab/n2/store.aside-1

        cluster lab restore n2 n3
        eventually shows '^n2 +2 +Up' cluster node list
        test -e lab/n2/store.aside-1
        cluster down"#,
    ]);
}
