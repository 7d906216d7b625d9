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
