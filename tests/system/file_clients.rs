//! How labs and scenarios with real processes judge a server through the client of its file.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::platforms::run;

/// A role whose server is a Generic Application. The server answers while it holds the lock
/// `running`, and its numbers are in the folder `data`, which all nodes share as they do `/var/lib`.
///
/// `server COMMANDS` replaces the server with one that first runs the commands. In them, `$disk` is
/// the role's disk. `scenario LINES...` runs the lines with real processes.
const ROLE: &str = r#"
cat >cluster.toml <<'END'
cluster.timing = "lab"
lab.shared = ["."]
nodes = [{ name = "n1" }, { name = "n2" }, { name = "n3" }]
client = { resource = "Server", command = "sh client.sh" }
[[groups]]
name = "Shop"
owner = "n1"
resources = [
  { name = "Disk", type = "Physical Disk", parameters.ArbitrationIntervalMs = 150 },
  { name = "Server", type = "Generic Application", depends_on = "[Disk]", parameters.CommandLine = "./server.sh [[disk Disk]]" },
]
END
cat >client.sh <<'END'
flock --shared --nonblock running true && { echo refused; exit 1; }
case $1 in
    write) echo "$2" >>data/numbers ;;
    read) cat data/numbers ;;
esac
END
server() {
    rm -rf data
    printf '#!/bin/sh\ndisk=$1\ncd %s\n%s\nexec flock running sleep 600\n' "$PWD" "$1" >server.sh
    chmod +x server.sh
}
scenario() {
    printf '%s\n' 'setup cluster.toml' begin "$@" >test.scenario
    cluster scenario run test.scenario --real --slack 15
}
"#;

#[requires(namespaces, ip)]
#[test]
fn scenario_waits_for_a_server_that_starts_slowly() {
    run(&[
        ROLE,
        r#"
        server 'ln -sfn $disk data; sleep 2'
        scenario 'move Shop to n2' 'until Shop is Online on n2' 'offline Shop' 'until Shop is Offline'"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn scenario_fails_if_the_server_never_answers_on_one_node() {
    run(&[
        HELPERS,
        ROLE,
        r#"
        server 'ln -sfn $disk data; test $WOLFDEN_NODE != n2 || exec sleep 600'
        fails scenario 'move Shop to n2' 'until Shop is Online on n2' 'move Shop to n3' 'until Shop is Online on n3'
        grep 'online on n2, but .* within 60 seconds.*refused.*Check that the server listens' failure"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn scenario_fails_if_data_survives_outside_the_disk() {
    run(&[
        HELPERS,
        ROLE,
        r#"
        server 'ln -sfn $disk data'
        scenario 'kill n1' 'until Shop is Online on n2'

        # A busy log on the disk is not the data, even if the scenario ends without quorum.
        server 'mkdir -p data; head -c 5000 /dev/zero >>$disk/log'
        fails scenario 'move Shop to n2' 'until Shop is Online on n2' 'kill n2' 'kill n3'
        grep "'Server' still has a write after it was undone on the role's disk" failure
        printf '%s\n' '[[accepted_findings]]' 'rule = "data-outside-disk"' 'reason = "it is elsewhere"' >>cluster.toml
        shows 'Not checked: whether .Server. stores.*it is elsewhere' scenario 'move Shop to n2' 'until Shop is Online on n2'"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn lab_client_fails_if_data_survives_outside_the_disk() {
    run(&[
        HELPERS,
        ROLE,
        r#"
        fail_over() {
            up cluster.toml --dir lab --wait
            cluster lab client
            cluster lab kill n1 --wait
            eventually sh client.sh read
        }
        server 'ln -sfn $disk data'
        fail_over
        cluster lab client
        cluster down --delete

        server 'mkdir -p data'
        fail_over
        fails cluster lab client
        grep "'Server' still has its data on n., although it has never written" failure
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn lost_write_is_not_blamed_on_permissions_if_the_server_uses_its_disk() {
    run(&[
        HELPERS,
        ROLE,
        r#"
        mkdir -m 700 private
        lose_writes() {
            up cluster.toml --dir private/lab --wait
            : >data/numbers
            fails cluster lab client
            grep 'has lost acknowledged writes' failure
            cluster down --delete
        }
        server 'mkdir -p data'
        lose_writes
        grep 'Other accounts cannot enter' failure

        server 'ln -sfn $disk data'
        lose_writes
        if grep 'Other accounts' failure; then exit 1; fi"#,
    ]);
}
