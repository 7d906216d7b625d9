//! A lab and its file after the first start: edits, moves, and the files of other projects.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::fault_parity::generator;
use crate::platforms::run;

/// Defines `use_again FOLDER`, which checks three properties of the `cluster.toml` in that folder:
///
/// 1. Applying it to its own lab changes nothing.
/// 2. Applying an edited version gives the configuration of a new lab from that version.
/// 3. The project still runs after its folder was moved.
pub(crate) const USE_AGAIN: &str = r#"
# With --wait, this fails if any resource has failed.
start() { cluster up "$1/cluster.toml" --dir lab --port 0 --detach --wait 60; }
configuration() { rm -f "$1/export.toml"; cluster export "$1/export.toml" >&2; grep -v '^owner = ' "$1/export.toml"; }
use_again() {
    local project=$1 moved="$1's new place"
    start "$project"
    configuration "$project" >before
    cluster apply "$project/cluster.toml" | grep -x 'The cluster already matches the configuration.'
    configuration "$project" | diff before -

    printf '#!/bin/sh\ntest -d "$1" && exec sleep "$2"\n' >"$project/added.sh"
    chmod +x "$project/added.sh"
    sed -i 's/"sleep [0-9]*"/"sleep 7200"/' "$project/cluster.toml"
    cat >>"$project/cluster.toml" <<'END'

[[groups]]
name = "Added"
properties = { Priority = 3000 }
[[groups.resources]]
name = "Added Disk"
type = "Physical Disk"
[[groups.resources]]
name = "Added Program"
type = "Generic Application"
depends_on = "[Added Disk]"
parameters.CommandLine = "./added.sh [[disk Added Disk]] 7200"
END
    cluster apply "$project/cluster.toml" --wait 60
    configuration "$project" >applied
    cluster down

    mv "$project" "$moved"
    start "$moved"
    cluster group list | grep -E '^Added .* Online'
    configuration "$moved" | diff applied -
    cluster down --delete --dir lab
    start "$moved"
    configuration "$moved" | diff applied -
    cluster down --delete --dir lab
}
"#;

/// A project whose program appends its arguments to the file `runs` on its disk, and fails if the
/// second is `bad`.
pub(crate) const SHOP: &str = r#"
mkdir shop
printf '#!/bin/sh\necho "$2" >>"$1/runs"\ntest "$2" != bad && exec sleep 3600\n' >shop/server
chmod +x shop/server
cat >shop/cluster.toml <<'END'
cluster = { name = "SHOP", timing = "lab" }
nodes = [{ name = "a" }, { name = "b" }]
[[groups]]
name = "Web"
[[groups.resources]]
name = "Disk"
type = "Physical Disk"
[[groups.resources]]
name = "App"
type = "Generic Application"
depends_on = "[Disk]"
parameters.CommandLine = "./server [[disk Disk]] first"
END
folder=$XDG_STATE_HOME/wolfden/clusters/shop
has_run() { test "$(xargs <"${2:-$folder}/shared/disks/disk/runs")" = "$1"; }
"#;

#[requires(namespaces, ip)]
#[test]
fn examples_can_be_applied_edited_and_moved() {
    run(&[
        USE_AGAIN,
        r#"
        for example in "$SOURCE"/examples/clusters/*.toml; do
            project=$(basename "$example" .toml)
            mkdir "$project"
            cp "$example" "$project/cluster.toml"
            use_again "$project"
        done"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn generated_file_that_replaces_another_gives_its_own_cluster_and_loses_no_file() {
    let projects = tempfile::tempdir().expect("a folder can be created");
    for seed in 1..=3 {
        for version in 0..2 {
            let folder = projects.path().join(format!("{seed}.{version}"));
            generator::write_project(seed, version, &folder);
        }
    }
    let script = r#"
        comparable() { configuration p | grep -vE '^(DefaultOwner|Port) = '; }
        for seed in 1 2 3; do
            rm -rf p && cp -r "$PROJECTS/$seed.0" p
            start p
            for disk in lab/shared/disks/*; do echo data >"$disk/mine" || true; done
            find lab -name mine | sort >files
            cp -r "$PROJECTS/$seed.1"/* p
            test $seed = 1 || sed -i 's/App"/Server"/' p/cluster.toml
            start p
            comparable >edited
            find lab -name mine | sort | diff files -
            cluster down --delete --dir lab
            start p
            comparable | diff edited -
            cluster down --delete --dir lab
        done"#;
    run(&[USE_AGAIN, &format!("PROJECTS='{}'", projects.path().display()), script]);
}

#[requires(namespaces, ip)]
#[test]
fn generated_files_can_be_applied_edited_and_moved() {
    let projects = tempfile::tempdir().expect("a folder can be created");
    let mut script = String::new();
    for seed in 1..=3 {
        let folder = projects.path().join(format!("project{seed}"));
        generator::write_project(seed, 0, &folder);
        script += &format!("cp -r '{}' . && use_again project{seed}\n", folder.display());
    }
    run(&[USE_AGAIN, &script]);
}

#[requires(namespaces, ip)]
#[test]
fn up_applies_an_edit_before_the_roles_start_and_keeps_what_commands_added() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        up shop/cluster.toml --timing real --wait
        cluster group create Mine
        eventually has_run first
        cluster down
        sed -i s/first/second/ shop/cluster.toml

        # Without the file, the lab starts unchanged.
        up --name SHOP --wait
        eventually has_run 'first first'
        cluster down
        up shop/cluster.toml --wait >started
        grep "App.*CommandLine.*second" started
        fails grep 'resource restart' started
        eventually has_run 'first first second'
        shows '^Mine ' cluster group list
        shows 'SameSubnetThreshold +20\b' cluster properties

        # An unchanged file does not undo what was changed with a command.
        cluster resource params App 'CommandLine=sleep 3600'
        up shop/cluster.toml
        shows 'CommandLine +sleep 3600' cluster resource params App
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn up_changes_a_running_lab_and_says_what_is_left_to_do() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        up shop/cluster.toml --wait
        sed -i 's/first/second/; s/{ name = "b" }/&, { name = "c" }/' shop/cluster.toml
        up shop/cluster.toml --wait >report
        grep "node 'c'" report
        eventually has_run first
        $(grep -x ' *cluster resource restart App' report) --wait
        eventually has_run 'first second'

        # A mistake changes nothing, and the corrected file is applied.
        sed -i 's/second/third/; s/"\[Disk\]"/"[Dsk]"/' shop/cluster.toml
        fails up shop/cluster.toml
        grep 'cluster.toml:11: .*Dsk' failure
        shows 'CommandLine .* second' cluster resource params App
        sed -i s/Dsk/Disk/ shop/cluster.toml
        up shop/cluster.toml
        shows 'CommandLine .* third' cluster resource params App
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn edit_repairs_a_role_that_has_failed() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        sed -i s/first/bad/ shop/cluster.toml
        cat >>shop/cluster.toml <<'END'
[[groups.resources]]
name = "Front"
type = "Generic Application"
depends_on = "[App]"
parameters.CommandLine = "sleep 3600"
END
        up shop/cluster.toml
        has_given_up() { cluster resource show App | grep -E '^RetryAt +: .'; }
        eventually has_given_up
        sed -i s/bad/good/ shop/cluster.toml
        up shop/cluster.toml --wait
        shows '^Web .* Online' cluster group list
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn lab_refuses_the_file_of_another_project() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        is_refused() {
            fails up "$@"
            grep -e --name failure
            grep 'apply --cluster' failure
            if grep -i delete failure; then exit 1; fi
        }
        up shop/cluster.toml --wait
        eventually has_run first
        # A copy has the same content, but the original is still there.
        cp -r shop copy
        is_refused copy/cluster.toml
        cluster down
        is_refused copy/cluster.toml

        # The original is gone, but this is not what the lab has read.
        mv shop blog
        sed -i s/first/blog/ blog/cluster.toml
        is_refused blog/cluster.toml
        has_run first

        # The way out that the message names.
        up --name SHOP
        cluster apply --cluster SHOP blog/cluster.toml
        cluster down
        up blog/cluster.toml --wait
        eventually grep blog "$folder/shared/disks/disk/runs"
        cluster down

        up --name PLAIN --nodes 1
        cluster down
        is_refused copy/cluster.toml --name PLAIN"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn apply_chooses_the_files_own_lab_and_renames_none() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        cp -r shop blog
        sed -i s/SHOP/BLOG/ blog/cluster.toml
        up shop/cluster.toml
        up blog/cluster.toml
        sed -i s/first/second/ shop/cluster.toml
        cluster apply shop/cluster.toml
        shows second cluster --cluster SHOP resource params App
        shows first cluster --cluster BLOG resource params App

        cluster --cluster SHOP down
        fails cluster apply shop/cluster.toml
        grep 'not running' failure
        echo 'groups = [{ name = "Extra" }]' >extra.toml
        fails cluster apply extra.toml
        grep -e '--cluster BLOG' failure
        CLUSTER_ENDPOINT=BLOG cluster apply extra.toml
        printf 'cluster.name = "blog"\ngroups = [{ name = "Named" }]\n' >named.toml
        cluster apply named.toml
        test "$(cluster group list | grep -c -E '^(Extra|Named) ')" = 2
        cluster down

        up --name PLAIN --nodes 1
        cluster apply named.toml | grep 'name stays PLAIN'
        shows '^PLAIN ' cluster lab list
        cluster down"#,
    ]);
}

/// The old folder may belong to another lab by now.
#[requires(namespaces, ip)]
#[test]
fn moved_lab_leaves_its_old_folder_alone() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        up shop/cluster.toml --dir old --wait
        eventually has_run first old
        cluster down
        mv old "lab's new place"
        mkdir -p old/shared/volumes/disk

        up --dir "lab's new place" --wait
        eventually has_run 'first first' "lab's new place"
        cluster lab reset --configuration
        eventually has_run 'first first first' "lab's new place"
        test -z "$(find old -type f)"
        cluster down

        cluster demo --dir demo --port 0 --detach
        cluster down
        mv demo "demo's new place"
        up --dir "demo's new place" --wait
        test "$(cluster group list | grep -c -E '^(Ledger|Web|Backup|Reports) .* Online')" = 4
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn stopped_lab_is_deleted_only_if_the_command_names_it() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        up --dir lab --nodes 1
        cluster down
        up shop/cluster.toml
        cluster down
        fails cluster down --delete
        fails cluster down --cluster SHOP
        fails cluster down --delete --dir shop
        test -d "$folder" -a -f shop/server

        # The running lab is not the one that is meant.
        up --name OTHER --node shop
        fails cluster down --delete --cluster SHOP --dir lab
        cluster down --delete --cluster SHOP
        cluster down --delete --dir lab
        test ! -e "$folder" -a ! -e lab
        shows '^OTHER ' cluster lab list
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn lab_of_a_file_in_another_folder_is_deleted_only_if_the_command_names_it() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        mkdir blog
        up shop/cluster.toml
        cd blog
        fails cluster down --delete
        grep -e '--cluster SHOP' failure
        shows '^SHOP ' cluster lab list
        cluster down --delete --cluster SHOP
        test ! -e "$folder"

        up ../shop/cluster.toml
        cd ../shop
        cluster down --delete
        test ! -e "$folder"

        cp cluster.toml temporary.toml
        up temporary.toml
        rm temporary.toml
        cd ../blog
        cluster down --delete
        test ! -e "$folder""#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn export_rebuilds_its_cluster_through_up_and_through_apply() {
    run(&[
        HELPERS,
        r#"
        new_lab() { up --dir lab --name MINE --nodes 2 --networks 2; }
        is_rebuilt() {
            eventually shows 'Cloud Witness .* 1 +Online' cluster quorum show
            cluster export >again.toml
            diff <(grep -v '^owner = ' mine.toml) <(grep -v '^owner = ' again.toml)
            cluster down --delete
        }
        new_lab
        cluster network rename 'Cluster Network 2' Heartbeats
        cluster network properties Heartbeats Role=1
        cluster quorum set --cloud-witness --wait
        cluster group create Other
        cluster resource remove-dependency 'Cluster Name' 'Cluster IP Address'
        cluster resource move-group 'Cluster Name' Other
        cluster export mine.toml
        cluster down --delete

        up mine.toml --dir lab
        is_rebuilt
        new_lab
        cluster apply mine.toml --exact --wait
        is_rebuilt"#,
    ]);
}
