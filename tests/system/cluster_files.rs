//! `cluster up FILE`, and the way back from a lab to a file.

use wolfden_test_requirements::requires;

use crate::platforms::run;

pub(crate) const HELPERS: &str = r#"
examples=$SOURCE/examples/clusters
up() { cluster up --port 0 --detach "$@"; }
fails() { if "$@" >failure 2>&1; then cat failure; return 1; fi; cat failure; }
# The outcome of a forecast, without its times, which are measured.
forecast() {
    cluster what-if "$@" | sed -n 1p
    cluster what-if "$@" --json | grep -E '"(Name|From|Node)"' | uniq
}
properties() { cluster properties | grep -v InstanceID; }
"#;

/// Exports the running lab, moves the file, deletes the lab, and creates it again from the file.
/// `$FAULT` is forecast in both.
const ROUND_TRIP: &str = r#"
mkdir -p project
cluster export project/cluster.toml
forecast $FAULT >forecast.before
grep 'If you .* move' forecast.before
properties >properties.before
cluster down
rm -r lab
fails grep -F -e "$PWD" -e "$BUILT" project/cluster.toml
mv project 'moved project'

up 'moved project/cluster.toml' --dir lab2 >started 2>&1
fails grep warning started
cluster export 'moved project/second.toml'
diff 'moved project/cluster.toml' 'moved project/second.toml'
forecast $FAULT | diff forecast.before -
properties | diff properties.before -
"#;

#[requires(namespaces, ip)]
#[test]
fn role_moves_when_its_client_cable_is_pulled() {
    run(&[
        HELPERS,
        r#"
        up "$examples/two-nodes.toml" --dir lab
        shows '^App +NODE1 +Online' cluster group list
        shows 'NODE2 .* 192\.168\.10\.102 ' cluster interface list
        cluster lab cut network Heartbeats of NODE1 --wait
        shows '^App +NODE1 +Online' cluster group list
        cluster lab heal --wait

        cluster lab cut network Clients of NODE1 --wait
        shows '^App +NODE2 +Online' cluster group list
        shows '^NODE1 .* Up' cluster node list
        cluster down"#,
    ]);
}

/// The node with the pulled cable must confirm, over the other network, that it sees the witness.
#[requires(namespaces, ip)]
#[test]
fn witness_gets_its_vote_while_a_client_cable_is_pulled() {
    run(&[
        HELPERS,
        r#"
        up --dir lab --nodes 4 --networks 2
        cluster lab cut network 1 of n4 --wait
        mkdir share
        cluster quorum set --file-share-witness "$PWD/share"
        eventually shows '^File Share Witness +1 +1 ' cluster quorum show
        cluster down"#,
    ]);
}

/// A node that has lost its leader answers slowly, but has not settled.
#[requires(namespaces, ip)]
#[test]
fn wait_covers_a_failover_with_long_heartbeat_settings() {
    run(&[
        HELPERS,
        r#"
        sed 's/^timing.*/&\nproperties = { SameSubnetDelay = 2000, SameSubnetThreshold = 5 }/' \
            "$examples/two-nodes.toml" >slow.toml
        up slow.toml --dir lab
        cluster lab kill NODE1 --wait
        shows '^App +NODE2 +Online' cluster group list
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn wait_ends_when_a_site_has_taken_the_witness_and_quorum_with_it() {
    run(&[
        HELPERS,
        r#"
        cat >cluster.toml <<END
nodes = [{ name = "a", site = "A" }, { name = "b", site = "B" }]
cluster = { timing = "lab", properties = { CrossSiteDelay = 250, CrossSiteThreshold = 10 } }
quorum = { type = "NodeAndFileShareMajority", witness_site = "A" }
END
        up cluster.toml --dir lab
        cluster lab kill site A --wait
        cluster down"#,
    ]);
}

/// The second cluster must not take the first one's log for its own.
#[requires(namespaces, ip)]
#[test]
fn second_lab_from_a_file_gets_a_new_store_on_the_same_witness() {
    run(&[
        HELPERS,
        r#"
        mkdir disk share
        for witness in \
            "NodeAndDiskMajority|Physical Disk|DiskPath = '$PWD/disk'" \
            "NodeAndFileShareMajority|File Share Witness|SharePath = '$PWD/share'"
        do
            IFS='|' read -r model type path <<<"$witness"
            cat >cluster.toml <<END
nodes = [{ name = "a" }, { name = "b" }]
quorum.type = "$model"
groups = [{ name = "Cluster Group", resources = [{ name = "Q", type = "$type", parameters = { $path } }] }]
END
            for _ in first second; do
                up cluster.toml --dir lab
                eventually shows 'epoch 1\b' cluster log
                cluster down --delete
            done
        done"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn two_sites_use_one_address_at_a_time_and_survive_an_export() {
    run(&[
        HELPERS,
        r#"
        up "$examples/two-sites.toml" --dir lab
        shows '^London IP .* Online' cluster resource list
        shows '^Amsterdam IP .* Offline' cluster resource list
        cluster group move Orders AMS-SQL2 --wait
        shows '^London IP .* Offline' cluster resource list
        shows '^Amsterdam IP .* Online' cluster resource list
        FAULT='kill site Amsterdam'"#,
        ROUND_TRIP,
        r#"
        shows '^Orders +AMS-SQL2 +Online' cluster group list
        grep 'witness_site = "Dublin"' 'moved project/second.toml'
        grep 'latency = "4ms"' 'moved project/second.toml'

        # A subnet without nodes can host no address.
        cluster node evict LON-SQL1 --wait
        cluster node evict LON-SQL2 --wait
        cluster group move Orders AMS-SQL1 --wait
        shows '^London IP .* Offline' cluster resource list
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn demo_survives_an_export() {
    run(&[
        HELPERS,
        r#"
        cluster demo --dir lab --port 0 --detach
        FAULT='kill n1'"#,
        ROUND_TRIP,
        r#"
        test "$(cluster group list | grep -c -E '^(Ledger|Web|Backup|Reports) .* Online')" = 4
        # Nobody has chosen these subnets.
        cluster resource create Other --group Web --type 'IP Address' --param Address=10.1.2.3
        cluster resource online Other --wait
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn lab_with_imported_roles_survives_an_export() {
    run(&[
        HELPERS,
        r#"
        up --dir lab
        cluster import "$SOURCE/examples/exports/retail.reg"
        cluster group online RTLFS --node n1 --wait
        FAULT='kill n1'"#,
        ROUND_TRIP,
        "cluster down",
    ]);
}

/// The lab has the timing of Windows, a gap in its node IDs, and a script next to its file.
#[requires(namespaces, ip)]
#[test]
fn lab_that_was_built_with_commands_survives_an_export() {
    run(&[
        HELPERS,
        r#"
        mkdir project
        printf '#!/bin/sh\n' >project/check.sh
        chmod +x project/check.sh
        up --dir lab --node west --node middle --node east --networks 2 --timing real --windows 2019
        cluster node evict middle --wait
        cluster group create Jobs
        cluster resource create Check --group Jobs --type 'Generic Script' --param "ScriptFilepath=$PWD/project/check.sh"
        cluster group online Jobs --node east --wait
        cluster group create Idle
        cluster resource create Task --group Idle --type 'Task Scheduler'
        FAULT='partition west | east'"#,
        ROUND_TRIP,
        r#"
        shows '^east +3 +Up' cluster node list
        shows '^Jobs +east +Online' cluster group list
        shows '^Idle .* Offline' cluster group list
        shows 'SameSubnetThreshold +20\b' cluster properties
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn commands_and_files_of_the_guide_work() {
    run(&[
        HELPERS,
        r#"
        guide=$SOURCE/docs/guides/configuration.md
        # The code block with this language and number.
        block() { awk -v fence='```'$1 -v n=$2 '/^```$/ { on = 0 } on; $0 == fence && ++seen == n { on = 1 }' "$guide"; }
        block toml 1 >cluster.toml
        sed -n '/^.cluster/,$p' "$examples/two-nodes.toml" | diff - cluster.toml
        block sh 1 | bash -e >output
        grep -E '^App +NODE2 +Online' output

        nodes='nodes = [{ name = "a" }, { name = "b" }]'
        { echo "$nodes"; block toml 2; } >address.toml
        up address.toml --dir address
        shows '192\.168\.10\.20' cluster resource params 'Cluster IP Address'
        cluster down
        { echo "$nodes"; block toml 3; } >cloud.toml
        up cloud.toml --dir cloud --timing lab
        cluster apply cloud.toml --exact
        shows 'EndPointInfo .* lab' cluster resource params 'Cloud Witness'
        shows 'Cloud Witness .* 1 +Online' cluster quorum show
        cluster down
        { echo "$nodes"; block toml 4; } >machine.toml
        up machine.toml --dir machine --timing lab
        shows '^Volume1 .* Direct' cluster disk list
        shows '^VM1 .* Online' cluster group list
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn applied_links_outlast_a_reset_and_a_restart_and_are_removed_by_an_exact_apply() {
    run(&[
        HELPERS,
        r#"
        up "$examples/two-sites.toml" --dir lab
        sed s/4ms/9ms/ "$examples/two-sites.toml" >slower.toml
        cluster apply slower.toml
        cluster lab link London Amsterdam latency 30ms
        cluster lab reset
        shows 'latency = "9ms"' cluster export
        cluster down
        up --dir lab
        shows 'latency = "9ms"' cluster export

        sed '/site_links/,/latency/d' slower.toml >near.toml
        cluster apply near.toml --exact
        cluster export after.toml
        fails grep latency after.toml
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn each_role_keeps_a_free_port_of_its_own() {
    run(&[
        HELPERS,
        r#"
        echo 'nodes = [{ name = "a" }]' >cluster.toml
        for role in One Two; do
            printf '[[groups]]\nname = "%s"\n[[groups.resources]]\nname = "%s"\n' $role $role
            echo 'type = "Generic Application"'
            echo 'parameters.CommandLine = "cluster sample-web --port [[free port 8080]] --address 127.0.0.1"'
        done >>cluster.toml
        up cluster.toml --dir lab
        shows ' --port 8080 ' cluster resource params One
        cluster resource params Two >two
        fails grep ' --port 8080 ' two

        sed -i 's/--address /--address=/' cluster.toml
        cluster apply cluster.toml
        shows ' --port 8080 --address=' cluster resource params One
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn forecast_runs_no_code_from_a_file() {
    run(&[r#"
        echo '__attribute__((constructor)) static void run(void) { __builtin_trap(); }' >trap.c
        cc -shared -o trap.so trap.c
        cat >cluster.toml <<END
nodes = [{ name = "a" }, { name = "b" }]
quorum = { type = "NodeAndDiskMajority", witness = "Q" }
resource_types = [{ name = "Trap", library = "./trap.so" }]
groups = [{ name = "Cluster Group", resources = [{ name = "Q", type = "Trap" }] }]
END
        cluster what-if cluster.toml kill a 2>notes
        grep 'simulated as a built-in one' notes"#]);
}

#[requires(namespaces, ip)]
#[test]
fn bad_file_creates_nothing() {
    run(&[
        HELPERS,
        r#"
        refused() {
            sed "$1" "$examples/two-nodes.toml" >bad.toml
            fails up bad.toml --dir lab
            grep -E "$2" failure
            test ! -e lab
        }
        line() { grep -n -F "$1" "$examples/two-nodes.toml" | cut -d: -f1; }
        refused 's/^timing/timming/' "line $(line 'timing =').*"
        refused 's/"\[App IP\]"/"[Ap IP]"/' "bad.toml:$(line '"[App IP]"'): .*Ap IP"
        refused 's|10.0.0.0/24|192.168.0.0/16|' "bad.toml:$(line 10.0.0.0/24): .*overlaps"
        refused 's|sleep 2000000000|./server|' "bad.toml:$(line 'sleep 2'): .*no file './server'""#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn export_of_a_windows_cluster_starts_with_its_subnets() {
    run(&[
        HELPERS,
        r#"
        up "$SOURCE/examples/exports/availability-group.reg" --dir lab --timing lab
        shows '^Orders +ORD-SQL01 +Online' cluster group list
        shows '^Orders_10.30.1.20 .* Online' cluster resource list
        shows '^Orders_10.31.1.20 .* Offline' cluster resource list
        cluster import "$SOURCE/examples/exports/availability-group.reg" --output real.toml
        cluster apply real.toml --dry-run
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn reset_prepares_the_next_class_and_keeps_the_data() {
    run(&[
        HELPERS,
        r#"
        cluster demo --dir lab --port 0 --detach
        cluster group list >start
        echo kept >"$(dirname "$(find lab/shared -name 'ledger*' -type f | head -1)")/note"
        cluster group create Extra
        cluster resource fail 'Web Server'
        cluster lab cut network 1 of n3 --wait
        cluster lab kill n1 n2 --wait

        cluster lab reset
        cluster group list | grep -v Extra | diff -w start -
        shows '^Extra' cluster group list
        shows 'No incidents' cluster events --why

        cluster lab add
        cluster group delete Backup --force
        cluster lab reset --configuration
        cluster group list | diff -w start -
        test "$(cluster node list | grep -c ' Up')" = 3
        grep kept "$(find lab/shared -name note)"
        cluster down"#,
    ]);
}

/// With the timing of Windows, a fault takes 20 seconds to show. A reset has undone all faults.
#[requires(namespaces, ip)]
#[test]
fn reset_does_not_wait_for_a_heartbeat_timeout() {
    run(&[
        HELPERS,
        r#"
        echo 'nodes = [{ name = "A" }, { name = "B" }, { name = "C" }]' >cluster.toml
        up cluster.toml --dir lab
        cluster properties SameSubnetThreshold=120 CrossSubnetThreshold=120
        timeout 100 cluster lab reset
        shows 'No incidents' cluster events --why
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn waiting_for_a_quorum_model_includes_the_votes() {
    run(&[
        HELPERS,
        r#"
        echo 'nodes = [{ name = "A" }, { name = "B" }, { name = "C" }]' >cluster.toml
        up cluster.toml --dir lab
        cluster disk add 1 --wait
        cluster quorum set --disk-only 'Cluster Disk 1' --wait --json >response
        test "$(grep -c '"DynamicWeight": 1' response)" = 1
        grep '"Votes": 1' response
        grep '"Present": 1' response
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn tie_breaker_has_lost_its_vote_when_the_command_returns() {
    run(&[
        HELPERS,
        r#"
        echo 'nodes = [{ name = "A" }, { name = "B" }, { name = "C" }, { name = "D" }]' >cluster.toml
        up cluster.toml --dir lab
        for node in 4=D 3=C 2=B; do
            cluster properties LowerQuorumPriorityNodeID=${node%=*}
            shows '^DynamicWeight +0' cluster node properties ${node#*=} DynamicWeight
        done
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn file_can_describe_a_service_and_an_export_keeps_it() {
    run(&[
        HELPERS,
        r#"
        cat >cluster.toml <<'END'
cluster.timing = "lab"
nodes = [{ name = "APP1" }]
lab.files."services/BillingSvc.service" = "[Service]\nExecStart=/bin/sleep 600\n"
[[groups]]
name = "Billing"
resources = [{ name = "Svc", type = "Generic Service", parameters.ServiceName = "BillingSvc" }]
END
        up cluster.toml --dir lab
        shows '^Billing +APP1 +Online' cluster group list

        printf '[Service]\nExecStart=/bin/sleep 700\n' >lab/shared/services/Mail.service
        cluster resource create Mail --group Billing --type 'Generic Service' --param ServiceName=Mail
        cluster export >exported.toml
        grep 'sleep 600' exported.toml
        grep 'sleep 700' exported.toml
        cluster down

        sed -i 's|services/Billing|services/../Billing|' cluster.toml
        fails up cluster.toml --dir lab2 | grep 'files cannot include'"#,
    ]);
}

/// Each node logs these events for itself, and only one node answers a request.
#[requires(namespaces, ip)]
#[test]
fn events_include_the_monitor_failures_of_every_node() {
    run(&[
        HELPERS,
        r#"
        up --dir lab --nodes 2
        for node in n1 n2; do
            cluster group create On-$node
            cluster resource create App-$node --group On-$node --type 'Generic Application' \
                --param 'CommandLine=sleep 600'
            cluster group online On-$node --node $node --wait
            cluster resource show App-$node --json | grep -oP '"MonitorProcessId": \K[0-9]+' >monitor-$node
        done
        cluster events --follow >followed &
        eventually grep On-n2 followed

        for node in n1 n2; do
            kill -KILL "$(cat monitor-$node)"
            eventually shows "on $node .*event 1146" cluster events --level Critical
            eventually grep "on $node .*event 1146" followed
        done
        test "$(grep -c 'event 1146' followed)" = 2
        kill $!
        cluster down"#,
    ]);
}
