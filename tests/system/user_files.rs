//! Wolfden deletes or overwrites only what it created, or an output file that the user named.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::platforms::run;

/// Fills the folder `project` with decoys that have Wolfden's own file names, and enters it.
///
/// `succeeds` and `is_refused` run a command, and then check that every decoy still has its content
/// and its mode.
const PROJECT_WITH_DECOYS: &str = r#"
export RUSTUP_HOME=${RUSTUP_HOME:-$HOME/.rustup}
export HOME=$PWD/home XDG_DATA_HOME=$PWD/home XDG_CACHE_HOME=$PWD/home
mkdir home project
cd project
decoys=
record() { sha256sum $decoys; stat -c '%a %N' $decoys wolfden; }
plant() {
    for file; do mkdir -p "$(dirname "$file")"; echo "my $file" >"$file"; done
    decoys+=" $*"
    record >../decoys
}
succeeds() { "$@"; record | diff ../decoys -; }
is_refused() {
    local pattern=$1; shift
    if "$@" >../output 2>&1; then exit 1; fi
    record | diff ../decoys -
    grep -E "$pattern" ../output || { cat ../output; exit 1; }
}
ln -s shared wolfden
plant shared/util.c shared/temp/n1/notes check/list n1/notes n1/log/service.err src/store/index.js \
    lab.lock lab.log nodes.json.tmp subnets.json authority.pem cluster.token open-dashboard.html \
    identity.json.tmp store.new/list run/nginx.pid log/cluster.log wine/list cmrp.json file-server.login \
    one_owner.scenario one_owner.trusted.scenario one_owner-2.trusted.scenario demo/main.c bin/cluster key lock
"#;

/// A cluster file with a disk and a script.
const PROJECT: &str = r#"
cat >cluster.toml <<'END'
cluster.timing = "lab"
nodes = [{ name = "n1" }, { name = "n2" }]
lab.files."job.sh" = "exit 0"
[[groups]]
name = "Files"
resources = [{ name = "Data", type = "Physical Disk" }]
END
"#;

#[requires(namespaces, ip)]
#[test]
fn every_command_that_writes_files_leaves_the_decoys_intact() {
    run(&[
        PROJECT_WITH_DECOYS,
        r#"
        ip address add 192.0.2.1/24 dev lo
        is_refused 'not empty' cluster up --dir . --detach
        is_refused 'not empty' cluster demo --dir . --detach
        is_refused 'not empty' cluster up --dir . --as-copy --rebuild --detach
        is_refused 'no node' cluster repair . --write
        is_refused 'would overwrite' cluster node run --dir . --listen 192.0.2.1 --setup
        is_refused 'would overwrite' cluster-svc run --node n1 --dir . --form --setup
        is_refused key timeout 60 cluster witness serve --dir . --listen 127.0.0.1:0
        is_refused 'already exists' cluster restype new demo
        is_refused 'not a link to' cluster restype link
        is_refused 'not a link to' cluster restype link --copy
        is_refused 'does not belong' "$BUILT/xtask" install --root . --built "$BUILT"
        is_refused 'is an input' cluster import lab.log --output lab.log
        is_refused 'not a report' cluster dll test lab.log --type Hello --junit lab.log
        is_refused 'not a report' cluster scenario run --junit one_owner*.scenario
        is_refused 'one_owner-2' cluster arbitration test "$BUILT/libarbitration_algorithms.so" \
            --type 'Timed Lease' --set WaitMs=0 --set LeaseMs=600000 --trust-arbitrate --html out.html

        printf '%s\n' 'nodes 2' 'group G on n1' 'resource R in G' 'online G' begin 'move G to n2' >move.scenario
        succeeds cluster scenario run move.scenario --update --junit out.xml --html out.html
        succeeds cluster scenario run move.scenario --real
        succeeds cluster validate --nodes 3 --model node-share --html out.html
        succeeds cluster study availability --nodes 2 --duration 1h --runs 1 --csv out.csv --html out.html
        succeeds cluster import "$SOURCE/examples/exports/retail.reg" --output out.toml
        succeeds cluster manual .
        succeeds cluster restype new other --lang c
        succeeds cluster restype link other --copy
        succeeds cluster dll inspect "$BUILT/libhello_resource.so"
        succeeds cluster dll test "$BUILT/libhello_resource.so" --type Hello --property Path=lab.log --only polls

        # Files that the user adds to a lab's folder later are not the lab's either.
        succeeds cluster up --dir lab --nodes 1 --detach
        plant lab/notes lab/n2/notes lab/app/identity.json lab/web/store/index.js
        is_refused 'already used' cluster lab add n2
        is_refused web cluster lab remove web
        succeeds cluster lab add-disk
        is_refused 'not an unedited export' cluster export out.toml
        succeeds cluster export exported.toml
        succeeds cluster registry export --output out.reg
        succeeds cluster resource trace 'Cluster Name' --save out.json
        succeeds cluster log --destination .
        is_refused exists cluster node backup demo --dir lab/n1
        succeeds cluster node backup lab/backup --dir lab/n1
        succeeds cluster down
        succeeds cluster registry export --dir lab/n1 --output out.reg
        is_refused 'would overwrite' cluster node restore lab/backup --dir . --listen 192.0.2.1 --setup
        is_refused 'already used' cluster up --dir lab --nodes 2 --detach
        succeeds cluster repair lab --write
        succeeds cluster up --dir lab --detach
        succeeds cluster down --delete
        test "$(echo lab/*)" = 'lab/app lab/backup lab/n2 lab/notes lab/web'
        test -f lab/backup/identity.json"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn up_needs_no_options_and_delete_removes_only_a_folder_that_a_lab_created() {
    run(&[r#"
        cluster up --detach
        cluster down
        test -d "$XDG_STATE_HOME/wolfden/clusters/wolfden/n3"
        cluster up --detach
        cluster down --delete
        test ! -e "$XDG_STATE_HOME/wolfden/clusters/wolfden"

        mkdir mine
        cluster up --dir mine --nodes 1 --detach
        shows 'files were deleted' cluster down --delete
        rmdir mine"#]);
}

#[requires(namespaces, ip)]
#[test]
fn verifier_gives_a_library_only_the_authors_paths_and_its_own() {
    run(&[r#"
        chmod 755 .
        mkdir 'my tmp'
        cat >script <<END
#!/bin/sh
case \$1 in Online | Offline | Terminate)
    printf '%s\n' "\$(pwd -P)" \${RESOURCE_SCRATCH:-empty} "\${RESOURCE_DATA:-empty}" >>$PWD/paths
esac
END
        chmod +x script
        for case in properties values; do
            TMPDIR="$PWD/my tmp" cluster dll test clusres.dll --type 'Generic Script' --only $case \
                --property "ScriptFilepath=$PWD/script" --property 'Scratch={dir}/s-{}' --property 'Data=/srv/my data'
        done
        grep -q -e '-changed$' paths
        test "$(grep -v ^/tmp/wolfden-dll-test- paths | cut -c -80 | sort -u)" = '/srv/my data'

        shows "give the full path: $PWD/script" cluster dll test clusres.dll --type 'Generic Script' \
            --only polls --property ScriptFilepath=./script"#]);
}

#[requires(namespaces, ip)]
#[test]
fn failed_start_keeps_the_disks_that_were_there() {
    run(&[
        HELPERS,
        PROJECT,
        r#"
        up cluster.toml --dir lab
        echo kept >lab/shared/disks/data/file
        cluster down
        rm -r lab/n*
        cat >>cluster.toml <<'END'
[quorum]
type = "NodeAndDiskMajority"
[[groups]]
name = "Cluster Group"
resources = [{ name = "Witness", type = "Physical Disk", parameters.DiskPath = "/no/such/folder" }]
END
        fails up cluster.toml --dir lab
        grep kept lab/shared/disks/data/file
        test ! -e lab/n1

        fails up cluster.toml --dir new
        test ! -e new"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn nothing_is_written_or_deleted_through_a_link_or_a_mount() {
    run(&[
        HELPERS,
        PROJECT,
        r#"
        up cluster.toml --dir lab
        cluster down
        mkdir mine
        for file in shared/job.sh lab.log authority.pem n1/log/service.err; do
            echo kept >"mine/${file##*/}"
            ln -sf "$PWD/mine/${file##*/}" "lab/$file"
        done
        up --dir lab
        cluster lab reset --configuration
        mount --bind mine lab/shared/disks/disk1
        cluster down --delete
        test "$(cat mine/* | grep -c -x kept)" = 4"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn locks_and_logs_are_not_written_through_a_link() {
    run(&[
        HELPERS,
        r#"
        up --dir lab --nodes 1
        cluster down
        seq 1000 >thesis
        for file in run/service.lock log/.bookmark log/cluster.log; do ln -sf "$PWD/thesis" lab/n1/$file; done
        ln -f thesis lab/lab.log
        up --dir lab
        ln -s thesis n1_cluster.log
        cluster log --destination .
        cluster down
        seq 1000 | diff - thesis"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn deletion_stops_at_a_mount_point_and_can_be_repeated() {
    run(&[
        HELPERS,
        r#"
        mkdir mine tmp
        touch mine/thesis
        mount_in() { mkdir "$1/mounted"; mount --bind mine "$1/mounted"; }
        TMPDIR=$PWD/tmp cluster demo --nodes 1 --port 0 --detach
        mount_in tmp/wolfden-lab-*/n1/work
        cluster down
        test -e mine/thesis

        up --dir 'a\b' --nodes 1
        mount_in 'a\b/n1/home'
        cluster down --delete
        fails cluster down --delete --dir 'a\b'
        grep 'mounted is a mount point' failure
        umount 'a\b/n1/home/mounted'
        cluster down --delete --dir 'a\b'
        test -e mine/thesis -a ! -e 'a\b'
        umount tmp/wolfden-lab-*/n1/work/mounted"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn path_through_a_missing_folder_does_not_pass_for_a_new_one() {
    run(&[
        HELPERS,
        r#"
        mkdir -p project/shared
        fails up --dir build/../project
        test "$(ls project)" = shared

        export WOLFDEN_SDK_DIR=$PWD/sdk
        cluster restype new Foo
        echo '// mine' >foo/src/lib.rs
        fails cluster restype new Foo --dir out/..
        grep mine foo/src/lib.rs"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn backup_and_original_are_not_taken_for_a_labs_own_nodes() {
    run(&[
        HELPERS,
        PROJECT,
        r#"
        up cluster.toml --dir lab
        cluster down
        cp -a lab/n1 lab/n1-backup
        rm lab/nodes.json
        for part in n2 n2/store shared; do
            cp -a lab copy
            rm -r copy/$part
            ln -s "$PWD/lab/$part" copy/$part
            fails up --dir copy --as-copy
            grep "copy/$part is a link" failure
            rm -r copy
        done

        up --dir lab
        cluster down --delete
        test -e lab/n1-backup/identity.json"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn reset_copes_with_a_folder_that_cannot_be_deleted() {
    run(&[
        HELPERS,
        PROJECT,
        r#"
        up cluster.toml --dir lab
        mkdir -p mine lab/n2/home/cache
        echo kept >mine/file
        mount --bind mine lab/n2/home/cache
        cluster lab reset --configuration
        shows '^Files .* Online' cluster group list
        grep kept mine/file
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn next_start_finishes_an_interrupted_reset() {
    run(&[
        HELPERS,
        PROJECT,
        r#"
        up cluster.toml --dir lab --json >started
        cluster group create Extra
        touch lab/n1/old
        cluster lab reset --configuration &
        timeout 90 sh -c 'while [ -e lab/n1/old ]; do :; done'
        kill -KILL "$(grep -oP '"ProcessId": \K[0-9]+' started)"
        wait

        up --dir lab
        test "$(cluster node list | grep -c ' Up')" = 2
        shows '^Files .* Online' cluster group list
        fails cluster group show Extra
        cluster down"#,
    ]);
}

#[requires(namespaces, ip, curl)]
#[test]
fn client_belongs_to_the_labs_owner_and_stops_with_the_lab() {
    run(&[
        HELPERS,
        PROJECT,
        r#"
        cat >>cluster.toml <<'END'
[client]
resource = "Data"
probe = true
command = "PASSWORD=secret; test ! -e hang || exec sleep 601"
END
        up cluster.toml --dir lab
        cluster lab client
        token=$(cluster token create Guest --read-only --json | grep -oP '"Token": "\K[^"]+')
        touch hang
        eventually pgrep -fx 'sleep 601'

        # A reader's request returns at once, because it runs nothing.
        CLUSTER_TOKEN=$token timeout 8 cluster lab client >seen
        CLUSTER_TOKEN=$token cluster export >>seen
        fails grep secret seen

        cluster down
        is_gone() { ! pgrep -fx 'sleep 601'; }
        eventually is_gone"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn programs_with_relative_paths_start_without_links_to_the_users_files() {
    run(&[
        HELPERS,
        r#"
        export HOME=$PWD/home
        unset PYTHONUSERBASE
        mkdir -p home/documents bin
        printf '#!/bin/sh\necho "$PYTHONUSERBASE" >seen\nexec sleep 600\n' >bin/server
        printf '#!/bin/sh\n' >check.sh
        chmod +x bin/server check.sh
        up --dir lab --nodes 1
        cluster group create Web
        cluster resource create Server --group Web --type 'Generic Application' --param CommandLine=bin/server
        cluster resource create Check --group Web --type 'Generic Script' --param ScriptFilepath=./check.sh
        cluster group online Web --wait
        eventually grep -x "$HOME/.local" lab/n1/work/seen
        test -z "$(find lab/n1 -type l)"
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn verifiers_library_finds_the_files_of_the_before_command() {
    run(&[r#"
        printf '#!/bin/sh\ntest "$1" != Online || cat settings.conf >>%s/seen\n' "$PWD" >script
        chmod +x script
        cluster dll test clusres.dll --type 'Generic Script' --only polls \
            --property "ScriptFilepath=$PWD/script" --before 'echo found >$WOLFDEN_TEST_DIR/settings.conf'
        grep found seen"#]);
}
