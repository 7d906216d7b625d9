//! A lab does not depend on other labs or on how it was started, and leaves nothing behind.

use wolfden_test_requirements::requires;

use crate::platforms::run;

const FUNCTIONS: &str = r#"
chmod 755 .
mkdir -m 1777 tmp
export TMPDIR=$PWD/tmp
# The test's shell is process 1.
nothing_runs() { ps -e -o pid=,state=,comm= >processes; ! grep -Ev '^ *1 | Z | ps$' processes; }
nothing_is_left() { nothing_runs && test -z "$(ls -A tmp)"; }
# Runs a shell script as the application of a new role.
start_role() {
    printf '#!/bin/sh\ncd %s\n%s\nexec sleep 600\n' "$PWD" "$1" >app
    chmod +x app
    cluster group create G
    cluster resource create App --group G --type 'Generic Application' --param "CommandLine=$PWD/app"
    cluster group online G --wait
}
# Does what Ctrl-C does to a command, as soon as a process matches the pattern.
interrupt() {
    local pattern=$1; shift
    setsid env --default-signal "$@" &
    eventually pgrep -f "$pattern"
    kill -INT -- -$!
    wait $! || true
}
"#;

#[requires(namespaces, ip, procps)]
#[test]
fn interrupted_commands_leave_no_process_or_temporary_file() {
    run(&[
        FUNCTIONS,
        r#"
        interrupt '^sleep 600' cluster dll test clusres.dll --type 'Generic Application' --property 'CommandLine=sleep 600'
        eventually nothing_is_left
        interrupt '[m]onitor --connect' cluster arbitration test "$BUILT/libarbitration_algorithms.so" --type 'Timed Lease' --real
        eventually nothing_is_left
        interrupt '[s]ervice run' cluster demo
        eventually nothing_is_left
        interrupt '[s]ervice run' cluster up --dir lab --detach
        eventually nothing_is_left
        test -f lab/nodes.json

        cluster demo >output &
        eventually grep -q Ctrl-C output
        kill -KILL $!
        eventually nothing_is_left"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn temporary_folder_works_for_another_account() {
    run(&[
        FUNCTIONS,
        r#"
        mkdir -m 700 private
        for folder in tmp private missing; do
            TMPDIR=$PWD/$folder cluster up --name SHOP --nodes 1 --detach
            start_role "setpriv --reuid 65534 --regid 65534 --clear-groups mktemp >$folder.out 2>&1"
            eventually test -s $folder.out
            test -f "$(<$folder.out)"
            cluster down --delete
            test ! -e "$(<$folder.out)"
        done"#,
    ]);
}

#[requires(namespaces, ip, procps)]
#[test]
fn kill_ends_a_daemon_without_control_groups_and_spares_bystanders() {
    run(&[
        FUNCTIONS,
        r#"
        mount -t tmpfs -o ro none /sys/fs/cgroup
        cc -o daemon "$SOURCE/crates/clusres/tests/fixtures/daemon.c"
        printf '#!/bin/sh\n[ $1 != Online ] || env -i %s/daemon %s/daemon.pid\n' "$PWD" "$PWD" >script
        chmod +x script
        cluster up --dir lab --nodes 1 --detach
        cluster group create G
        cluster resource create Script --group G --type 'Generic Script' --param "ScriptFilepath=$PWD/script"
        cluster group online G --wait
        for _ in 1 2 3 4; do
            eventually test -s daemon.pid
            bystanders=
            for lock in lab/n1/run/monitor-*.lock; do
                sleep 600 3<"$lock" 4<>"$lock" &
                bystanders+=" $!"
            done
            cluster lab kill n1
            if shows '^[^Z]' ps -o state= -p "$(<daemon.pid)"; then exit 1; fi
            rm daemon.pid
            cluster lab start n1
            for pid in $bystanders; do shows '^S' ps -o state= -p $pid; done
        done
        cluster down"#,
    ]);
}

#[requires(namespaces, ip, procps)]
#[test]
fn programs_start_with_default_signal_settings() {
    run(&[
        FUNCTIONS,
        r#"
        env --ignore-signal=HUP,INT,QUIT,USR2,ALRM --block-signal=TERM,USR2 cluster up --nodes 1 --detach
        cluster group create G
        cluster resource create App --group G --type 'Generic Application' --param 'CommandLine=sleep 600'
        cluster group online G --wait
        # The C library reserves the signals after 31.
        shows '^SigIgn:.*[08]0000000$' cat /proc/$(pgrep -x sleep)/status
        shows '^SigBlk:\s0+$' cat /proc/$(pgrep -x sleep)/status
        cluster down"#,
    ]);
}

#[requires(namespaces, ip, curl)]
#[test]
fn labs_that_are_configured_alike_get_distinct_addresses() {
    run(&[r#"
        start_lab() {
            cluster up --name $1 --node $1-node --detach
            cluster group create G
            for address in 192.0.2.50 127.0.9.1; do
                cluster resource create $address --group G --type 'IP Address' --param Address=$address
                cluster resource create "Web $address" --group G --type 'Generic Application' \
                    --param "CommandLine=cluster sample-web --address $address --port 8080"
                cluster resource depend "Web $address" "[$address]"
            done
            cluster group online G --wait
        }
        serves() {
            local lab=$1; shift
            for address; do eventually shows $lab-node curl --silent --noproxy '*' http://$address:8080; done
        }
        start_lab one
        # A lab keeps its addresses while none of its nodes runs.
        cluster lab kill one-node
        start_lab two
        shows 'MappedAddress .*127.192.2.51' cluster resource params 192.0.2.50
        cluster --cluster one lab start one-node
        serves one 127.192.2.50 127.0.9.1
        serves two 127.192.2.51 127.0.9.2

        cluster --cluster one down
        start_lab three
        cluster up --name one --detach
        serves three 127.192.2.50 127.0.9.1
        serves one 127.192.2.52 127.0.9.3"#]);
}

#[requires(namespaces, ip, procps)]
#[test]
fn lab_ends_when_its_folder_is_gone_and_leaves_the_path_alone() {
    run(&[
        FUNCTIONS,
        r#"
        cluster up --dir lab --detach
        cluster group online 'Cluster Group' --wait
        mv lab moved
        eventually nothing_is_left
        if find lab; then exit 1; fi

        # The first lab notices only after a second one has started at the same path.
        cluster up --dir lab --nodes 1 --detach
        first=$(pgrep -f '[b]ackground-process')
        kill -STOP $first
        rm -rf lab
        cluster up --dir lab --nodes 1 --detach
        start_role true
        application=$(eventually pgrep -x sleep)
        kill -CONT $first
        eventually test ! -e /proc/$first/exe
        shows '^S' ps -o state= -p $application
        cluster down
        eventually nothing_is_left"#,
    ]);
}

#[requires(root, namespaces, ip)]
#[test]
fn process_limit_that_is_too_low_is_named() {
    run(&[
        FUNCTIONS,
        r#"
        cp "$BUILT/cluster" program
        # The limit counts all threads of a user, so this is one that no other test uses.
        limited() {
            local limit=$1; shift
            prlimit --nproc=$limit setpriv --reuid 64207 --regid 64207 --clear-groups env -i HOME=$TMPDIR TMPDIR=$TMPDIR ./program "$@"
        }
        for limit in 80 40 20; do
            if limited $limit demo --detach >output 2>&1; then exit 1; fi
            shows 'ulimit -u' cat output
        done
        limited 200 demo --detach
        limited 200 group online Web --wait
        limited 200 down"#,
    ]);
}
