//! Wolfden deletes or overwrites only what it created, or an output file that the user named.

use wolfden_test_requirements::requires;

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
        is_refused 'is an input' cluster dll test lab.log --type Hello --junit lab.log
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
        succeeds cluster export out.toml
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
