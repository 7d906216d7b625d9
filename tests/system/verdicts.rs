//! A pass means that something ran and was checked. Each check is shown failing on a broken example.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::platforms::run;

/// `exits CODE COMMAND` leaves the output in `out`. `project SERVER...` writes a file whose client
/// stores numbers in `numbers` while the process in `pid` lives. The arguments complete the resource
/// of the client and that of a second role.
const PROJECT: &str = r#"
exits() { local code=0; "${@:2}" >out 2>&1 || code=$?; cat out; test $code = "$1"; }
scenario() { printf '%s\n' 'setup cluster.toml' begin "$@" >test.scenario; }
cat >client.sh <<'END'
test -e "/proc/$(cat pid)/cwd" || exit 1
case $1 in write) echo "$2" >>numbers ;; read) cat numbers ;; esac
END
project() {
    : >numbers
    cat >cluster.toml <<END
cluster = { timing = "lab", properties.SameSubnetThreshold = 24 }
nodes = [{ name = "n1" }, { name = "n2" }]
client = { resource = "Primary", command = "sh client.sh" }
lab.shared = ["."]
groups = [
    { name = "Role", owner = "n1", resources = [{ name = "Primary", $1 }] },
    { name = "Other", owner = "n2", resources = [{ name = "Replica", $2 }] },
]
END
}
accept() { printf '[[accepted_findings]]\nrule = "%s"\nreason = "It is known."\n' "$1" >>cluster.toml; }
printf '#!/bin/sh\necho $$ >%s/pid\nexec sleep 600\n' "$PWD" >server
chmod +x server
server='type = "Generic Application", parameters.CommandLine = "./server"'
idle='type = "Generic Application", parameters.CommandLine = "sleep 600"'
"#;

#[requires(namespaces, ip)]
#[test]
fn every_kind_of_expectation_fails_in_each_mode_or_is_refused() {
    run(&[
        PROJECT,
        r#"
        printf '%s\n' 'nodes 3' 'disk D1' 'cluster resource move-group D1 "Available Storage"' \
            'cluster disk share D1 Volume1' 'group Web on n1' 'resource App in Web' 'online Web' \
            begin 'write at n1' 'wait 100ms' >start
        printf 'expect %s\n' 'Web Offline' 'App Online on n2' 'not Web Online' 'n2 Down' \
            'event 1135' 'step Won' 'n2 runs App' 'n1 runs nothing' 'n2 sees Volume1 BlockRedirected' \
            'votes n1' 'witness on n1' 'quorum lost at n1' 'network "Cluster Network 1" Down' \
            unanswered 'split brain' 'broken one_owner' >common
        printf 'expect %s\n' 'outage of Web above 1s' 'file {dir}/missing' >virtual
        cat start common >real.scenario
        cat start common virtual >all.scenario
        all_fail() { exits 1 "${@:2}"; test "$(grep -c 'line [0-9]*: expect' out)" = "$1"; }

        all_fail 18 cluster scenario run all.scenario
        all_fail 18 wolfden-test all.scenario
        all_fail 16 cluster scenario run real.scenario --real
        exits 2 cluster scenario run all.scenario --real
        test "$(grep -c -e --simulate out)" = 2"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn test_of_a_program_runs_it_unless_an_option_says_otherwise() {
    run(&[
        PROJECT,
        r#"
        project 'type = "Generic Application", parameters.CommandLine = "false"' "$idle"
        scenario 'wait 1s'
        exits 1 cluster scenario run test.scenario
        exits 0 cluster scenario run test.scenario --simulate --junit report.xml
        grep '^passed.*programs only simulated' out
        grep 'only simulated' report.xml
        exits 0 wolfden-test test.scenario
        grep '^ok.*programs only simulated' out"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn client_writes_during_a_cut_which_cannot_be_judged() {
    run(&[
        HELPERS,
        PROJECT,
        r#"
        project "$server" "$idle"
        echo 'lab.separate = false' >>cluster.toml
        scenario 'cut n1 n2' 'wait 3s' 'restore n1 n2'
        exits 125 cluster scenario run test.scenario --junit report.xml
        grep '<error message="could not judge a cut.*cut-not-imposed' report.xml
        # Between the steps alone, there would be three.
        test "$(wc -l <numbers)" -gt 4

        up cluster.toml --wait
        cluster lab client
        shows 'programs can still reach each other' cluster lab cut n1 n2
        cluster lab heal --wait
        exits 125 cluster lab client
        accept cut-not-imposed
        cluster apply cluster.toml
        exits 0 cluster lab client
        cluster down
        # The cut lasts until the client has been checked, by when the role may have moved.
        accept files-shared
        exits 0 cluster scenario run test.scenario
        grep 'Not checked: a cut.*It is known' out

        up --name BARE --nodes 1
        exits 125 cluster lab client --cluster BARE
        cluster down --cluster BARE"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn real_scenario_finds_lost_writes_and_a_primary_that_is_never_demoted() {
    run(&[
        PROJECT,
        r#"
        project "$idle" "$server"
        scenario 'offline Role' 'until Role is Offline'
        exits 1 cluster scenario run test.scenario
        grep 'acknowledged while the resource was offline' out

        sed -i "s|^echo|: >$PWD/numbers; &|" server
        project "$server" "$idle"
        scenario 'move Role to n2' 'until Role is Online on n2'
        exits 1 cluster scenario run test.scenario
        grep 'acknowledged writes are missing' out

        # The client stores nothing, and no step waits for it.
        printf 'exit 0\n' >client.sh
        scenario 'expect Role Online'
        exits 1 cluster scenario run test.scenario
        grep 'does not print' out"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn real_scenario_sees_what_really_runs() {
    run(&[
        PROJECT,
        r#"
        cat >cluster.toml <<END
cluster.timing = "lab"
nodes = [{ name = "n1" }, { name = "n2" }, { name = "n3" }]
groups = [{ name = "Role", owner = "n1", resources = [{ name = "Server", $idle }] }]
END
        scenario 'kill n1' 'until Role is Online'
        exits 0 cluster scenario run test.scenario --real --log
        grep 'Server) .*-->Online\.' out

        scenario 'cut n3 n1' 'cut n3 n2' 'until quorum lost at n3' 'force n3' \
            'until split brain of Role' 'expect no split brain'
        exits 1 cluster scenario run test.scenario --real
        grep 'line 8: expect no split brain' out"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn library_in_virtual_time_is_judged_beside_another() {
    run(&[
        PROJECT,
        r#"
        cc -shared -fPIC -I"$SOURCE/resapi-sys-mock/include" -DSERVER="\"$PWD/server\"" \
            -o libleaky.so "$SOURCE/tests/fixtures/leaky_primary.c"
        project 'type = "Leaky"' 'type = "Leaky"'
        echo 'resource_types = [{ name = "Leaky", library = "./libleaky.so" }]' >>cluster.toml
        scenario 'offline Role' 'until Role is Offline'
        exits 1 wolfden-test test.scenario
        grep 'acknowledged while the resource was offline' out

        scenario 'cut n1 n2' 'wait 1s' 'restore n1 n2'
        exits 125 wolfden-test test.scenario
        accept cut-not-imposed
        exits 0 wolfden-test test.scenario"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn verifier_finishes_its_trials_on_a_server_that_outlasts_the_shortened_limit() {
    run(&[
        PROJECT,
        r#"
        cat >agent <<'END'
#!/bin/sh
is_running() { pid=$(cat "$RESOURCE_PIDFILE") && test "$(ps -o args= -p "$pid")" = "sleep 900"; }
case $1 in
Online) sleep 2.2; sleep 900 & echo $! >"$RESOURCE_PIDFILE"; until is_running; do kill -0 $! || exit 1; sleep 0.1; done ;;
LooksAlive | IsAlive) is_running ;;
Offline | Terminate) if is_running; then kill "$pid"; fi ;;
esac
END
        chmod +x agent
        exits 0 cluster dll test clusres.dll --type 'Generic Script' --property "ScriptFilepath=$PWD/agent" \
            --property 'PidFile={temp}/pid' --only 'damage while stopping'
        grep '^2 of 2: damage while stopping' out"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn study_records_its_library_and_replaces_a_witness_in_c() {
    run(&[
        PROJECT,
        r#"
        witness() {
            printf '%s\n' 'nodes 2' 'group Web on n1' 'resource App in Web' "witness Q type $1" \
                'online Web' begin >pair.scenario
        }
        cp "$BUILT/libarbitration_algorithms.so" lease.so
        witness '"Timed Lease" library lease.so'
        study() { cluster study pair.scenario 'wait ${gap}' 'kill n1 n2' --vary gap=1.5s --runs 2 "$@"; }
        study --shard 1/2 --csv first.csv
        grep ",Inf,.*,$(cluster --version | grep -oE '[0-9.]+$'),$(sha256sum <lease.so | cut -c-64),.*,1500$" first.csv
        echo >>lease.so
        study --shard 2/2 --csv second.csv
        exits 2 cluster study merge first.csv second.csv

        cc -shared -fPIC -I"$SOURCE/resapi-sys-mock/include" -DSERVER='"true"' -o in-c.so \
            "$SOURCE/tests/fixtures/leaky_primary.c"
        witness 'Lock library in-c.so'
        for command in 'study --runs 1' what-if; do
            exits 0 cluster $command pair.scenario 'kill n1'
            tr -s '\n ' ' ' <out | grep 'simulated as a built-in file share witness'
        done"#,
    ]);
}
