//! Commands follow the project in the current folder, and neither destroy nor leak the user's work.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::edited_files::SHOP;
use crate::platforms::run;

#[requires(namespaces, ip)]
#[test]
fn commands_prefer_the_projects_lab_and_use_no_other() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        up --name WORK --nodes 1
        cd shop
        fails cluster down --delete
        grep -e '--cluster WORK' failure
        fails cluster lab client
        grep 'no lab was made' failure

        up cluster.toml --dir ../lab
        cluster --cluster WORK down
        up --name WORK
        shows '^Web ' cluster group list
        (cd .. && shows WORK cluster status)
        CLUSTER_ENDPOINT=WORK shows WORK cluster status
        fails cluster down

        up cluster.toml --name SECOND
        fails cluster status
        grep 'SECOND.*SHOP' failure
        cluster --cluster SECOND down
        shows SHOP cluster status

        cluster --cluster SHOP down
        for command in status down 'down --delete' 'export other.toml'; do
            fails cluster $command
            grep 'not running.*up --dir' failure
        done
        mv cluster.toml away
        fails cluster status
        mv away cluster.toml
        mv ../shop ../moved
        cd ../moved
        fails cluster status
        up cluster.toml
        test ! -e "$folder"
        cluster down --cluster SHOP
        cluster --cluster WORK down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn lab_follows_its_file_and_keeps_the_users_work() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        cd shop
        cp cluster.toml plain
        cat >>cluster.toml <<'END'
properties = { RestartThreshold = 7, RestartDelay = 700 }
[lab.files]
"job.sh" = "exit 0\n"
"unused.sh" = "exit 0\n"
[client]
resource = "App"
command = "true"
probe = true
END
        up cluster.toml --wait
        eventually has_run first
        cluster resource properties App RestartDelay=900
        echo '# edited' >>"$folder/shared/job.sh"
        sed -i '/unused.sh/d; /^properties/d; /client/,$d' cluster.toml
        cluster apply cluster.toml --dry-run | grep 'RestartThreshold: 7 -> not set'
        cluster apply cluster.toml
        cluster export >now
        fails grep -e RestartThreshold -e '^\[client' now
        grep 'RestartDelay = 900' now
        grep edited "$folder/shared/job.sh"
        test ! -e "$folder/shared/unused.sh"

        # Another file undoes nothing.
        echo 'groups = [{ name = "Extra" }]' >extra.toml
        cluster apply extra.toml --cluster SHOP

        sed -i 's/"App"/"Server"/' cluster.toml
        up cluster.toml --wait | grep -e "- resource 'App'"
        eventually has_run 'first first'
        test "$(pgrep -c -f -x 'sleep 3600')" = 1

        cluster down
        sed -i 's/"Disk"/"Store"/; s/\[Disk/[Store/; s/disk Disk/disk Store/' cluster.toml
        up cluster.toml --wait | grep "$folder/shared/disks/disk.*DiskPath = \"disk\""
        has_run 'first first'
        shows '^Extra ' cluster group list

        cluster lab reset --configuration
        grep -L edited "$folder/shared/job.sh" | grep job
        cp plain cluster.toml
        up cluster.toml | grep 'RestartThreshold: 7 -> not set'
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn change_that_is_acknowledged_while_a_lab_starts_is_kept() {
    run(&[r#"
        cluster up --dir lab --nodes 3 --port 7820 >started &
        for attempt in $(seq 3000); do
            if cluster --cluster http://127.0.0.1:7820 group create Shop 2>/dev/null; then break; fi
            sleep 0.02
        done
        eventually grep dashboard started
        shows '^Shop ' cluster group list
        cluster down"#]);
}

#[requires(namespaces, ip)]
#[test]
fn resource_can_change_the_cluster_while_the_lab_waits_for_it() {
    run(&[
        HELPERS,
        r#"
        printf '#!/bin/sh\ntest "$1" != Online || "%s" group create Mine --cluster %s\n' \
            "$(command -v cluster)" http://127.0.0.1:7820 >script
        chmod +x script
        cat >cluster.toml <<'END'
cluster.timing = "lab"
nodes = [{ name = "a" }]
[[groups]]
name = "Role"
resources = [{ name = "Script", type = "Generic Script", parameters.ScriptFilepath = "./script" }]
END
        cluster up cluster.toml --port 7820 --detach --wait 20
        shows '^Mine ' cluster group list
        cluster down"#,
    ]);
}

#[requires(namespaces, ip, curl)]
#[test]
fn exports_and_refused_requests_destroy_and_leak_nothing() {
    run(&[
        HELPERS,
        SHOP,
        r#"
        cd shop
        printf 'parameters.Environment = ["TOKEN=stated"]\n[lab.files]\n"job.sh" = "old"\n' >>cluster.toml
        cp cluster.toml original
        up cluster.toml
        fails cluster export cluster.toml
        cmp original cluster.toml

        cluster params Password=hunter2
        : >mine.toml
        cluster export mine.toml 2>&1 | grep 'Omitted.*Password'
        fails grep hunter2 mine.toml
        grep TOKEN=stated mine.toml
        cluster apply mine.toml --exact
        shows hunter2 cluster params
        cluster group create Later
        cluster export mine.toml
        cluster export /dev/stdout | grep Later
        cp mine.toml unedited.toml
        echo '# mine' >>mine.toml
        fails cluster export mine.toml
        (umask 022 && cluster registry export --output all.reg)
        test "$(stat -c %a all.reg)" = 600

        sed s/old/new/ cluster.toml | sed 's|./server|sleep|' >draft
        url=$(cluster lab list | grep -oE '127[0-9.:]+')
        cluster token --curl | curl -sS --noproxy '*' -K - -X PUT --data-binary @draft \
            "https://$url/api/v1/configuration?dry_run=1" | grep dry_run
        grep -x old "$folder/shared/job.sh"

        up --name OTHER --nodes 1
        fails cluster export unedited.toml --cluster OTHER
        cluster down --cluster OTHER
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn deleted_lab_can_leave_its_disks_to_the_next() {
    run(&[
        HELPERS,
        r#"
        up --dir lab --nodes 2 --timing lab
        cluster disk add 1 --wait
        cluster disk add 2 --wait
        cluster quorum set --resource 'Cluster Disk 2' --wait
        cluster quorum set --resource 'Cluster Disk 1' --wait
        echo data >lab/shared/disks/disk1/database
        cluster down --delete --keep-disks | grep disk1
        test "$(cd lab && find . -type f | LC_ALL=C sort | xargs)" = \
            './lab.lock ./shared/disks/disk1/.signature ./shared/disks/disk1/database'

        up --dir lab --nodes 1
        cluster disk add 1 --wait
        grep data lab/shared/disks/disk1/database
        cluster down --delete
        test ! -e lab"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn sites_survive_a_restart_and_reset_undoes_a_delay_that_breaks_quorum() {
    run(&[
        HELPERS,
        r#"
        cat >cluster.toml <<'END'
cluster = { timing = "lab", properties = { CrossSiteDelay = 250, CrossSiteThreshold = 10 } }
quorum = { type = "NodeAndFileShareMajority" }
nodes = [{ name = "a", site = "A" }, { name = "b", site = "B" }]
site_links = [{ sites = ["A", "B"], latency = "4ms" }]
END
        up cluster.toml
        cluster lab site C --witness
        cluster lab link A B latency 9ms
        cluster down
        up cluster.toml
        shows 'witness_site = "C"' cluster export
        shows 'latency = "9ms"' cluster export

        cluster lab link A B latency 3000ms
        cluster lab link A C latency 3000ms
        cluster lab link B C latency 3000ms
        eventually shows 'NO QUORUM' cluster status
        cluster lab reset
        cluster export | grep latency | xargs | grep -x 'latency = 4ms'

        sed -i /site_links/d cluster.toml
        up cluster.toml | grep 'link between A and B.*not set'
        cluster lab cut a b
        cluster lab reset --configuration
        cluster export >now
        fails grep witness_site now
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn witness_server_keeps_the_mode_of_a_folder_with_other_files() {
    run(&[r#"
        mkdir -m 755 site
        touch site/index.html
        cluster witness serve --dir site --listen 127.0.0.1:10077 &
        eventually test -e site/lock
        test "$(stat -c %a site)" = 755"#]);
}
