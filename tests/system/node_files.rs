//! The files that each node of a lab with a `[client]` has for itself, and those that it shares.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::node_networks::AS_ORDINARY_USER;
use crate::platforms::run;

/// `file TOML...` writes a cluster file of two nodes, whose role `Role` runs `app.sh`.
const FILE: &str = r#"
on() { cluster lab exec "$@"; }
file() {
    echo 'exec sleep 600' >app.sh
    cat - <(printf '%s\n' "$@") >cluster.toml <<'END'
cluster.timing = "lab"
nodes = [{ name = "n1" }, { name = "n2" }]
client = { resource = "App", command = "true", probe = true }
groups = [{ name = "Role", owner = "n1", resources = [{ name = "App", type = "Generic Application", parameters.CommandLine = "sh ./app.sh" }] }]
END
}
"#;

const OWN_FILES: &str = r#"
for folder in /var/tmp /dev/shm /home; do mount -t tmpfs -o mode=1777 none $folder; done
export HOME=/home/user
mkdir -m 777 $HOME /var/tmp/volume{,/disk} /var/tmp/other
mkdir 'odd, name:' && chown --reference . 'odd, name:' && cd 'odd, name:'
file 'lab.shared = ["results"]'
echo original | tee kept changed deleted /var/tmp/other/kept
chown -R --reference . . $HOME /var/tmp/*
up cluster.toml --dir lab --wait
shows "keeps its changes to .*/var/tmp.* in $PWD/lab/NODE/files" cluster lab show

for folder in /tmp /var/tmp /dev/shm $HOME "$PWD"; do
    on n1 sh -c 'echo n1 >"$1/own-data"' - "$folder"
    fails on n2 cat "$folder/own-data"
    test ! -e "$folder/own-data"
done
grep -x n1 lab/n1/files/var/tmp/own-data
on n1 sh -c 'cd "$1"; echo n1 >changed; rm deleted; echo n1 >results/file' - "$PWD"
grep -x original changed && grep -x original deleted && grep -x n1 results/file
shows '^n1$' on n2 cat "$PWD/results/file"

# A restart runs the script that has just replaced the old one. A running program sees it soon.
sed -i '1i touch edited' app.sh
cluster resource restart App --wait
eventually test -e lab/n1/work/edited
on n2 sh -c 'until test -e "$1/later"; do touch looked; sleep 0.05; done; touch found' - "$PWD" &
eventually test -e lab/n2/work/looked
touch later
eventually test -e lab/n2/work/found
echo edited >changed
cluster resource restart App --wait
eventually shows 'n1 does not see the edit of .*/changed' cluster events

python3 -c 'import socket; s = socket.create_server("/var/tmp/socket", family=socket.AF_UNIX); s.accept()' &
eventually chmod 777 /var/tmp/socket
on n1 python3 -c 'import socket; socket.socket(socket.AF_UNIX).connect("/var/tmp/socket")'

# Disks are shared before they come online, and through links. Moving a folder cannot empty one.
cluster resource create Disk --group Role --type 'Physical Disk' --param DiskPath=/var/tmp/volume/disk
on n2 sh -c 'echo n2 >/var/tmp/volume/disk/data'
ln -s /var/tmp/other lab/shared/disks/far
cluster resource create Far --group Role --type 'Physical Disk' --param DiskPath=far/disk
cluster group online Role --wait
test -e /var/tmp/other/disk/.signature
fails on n1 mv /var/tmp/volume /var/tmp/moved
shows '^n2$' on n1 cat /var/tmp/volume/disk/data

rm -r results
eventually test -d results
eventually on n1 sh -c 'echo again >"$1/results/file"' - "$PWD"
grep -x again results/file

cluster lab kill n1
cluster lab start n1 --wait
shows '^n1$' on n1 cat /dev/shm/own-data
kill -9 "$(cluster lab show --json | sed -n 's/^  "ProcessId": \(.*\),/\1/p')"
is_clean() { ! pgrep -f '^[^ ]*cluster machine switch' && ! grep -q 'thread-self' /proc/[0-9]*/mounts; }
eventually is_clean
up --dir lab --wait
shows '^n1$' on n1 cat /tmp/own-data

cluster down --delete
test ! -e lab
cat kept deleted results/file /var/tmp/volume/disk/data /var/tmp/other/kept"#;

#[requires(namespaces, ip, python, procps)]
#[test]
fn nodes_of_root_have_their_own_files() {
    run(&[HELPERS, FILE, OWN_FILES]);
}

#[requires(namespaces, ip, python, procps)]
#[test]
fn nodes_of_an_ordinary_user_have_their_own_files() {
    run(&[HELPERS, FILE, AS_ORDINARY_USER, OWN_FILES]);
}

#[requires(namespaces, ip)]
#[test]
fn only_one_side_of_a_cut_wins_a_witness_in_tmp() {
    run(&[
        HELPERS,
        FILE,
        r#"
        file
        up cluster.toml --dir lab --wait
        share=$(mktemp -d -p /tmp)
        cluster quorum set --file-share-witness $share --wait
        cluster resource set 'File Share Witness' SeparateMonitor=1
        cluster group move 'Cluster Group' n2 --wait
        cluster group move 'Cluster Group' n1 --wait
        test -z "$(find lab/n?/files -name Witness.log)"
        test -e $share/*/Witness.log
        apis=$(cluster lab show --json | grep ApiAddress | cut -d'"' -f4)
        with_quorum() { for api in $apis; do cluster --cluster $api --consistent node list >&2 && echo $api; done | wc -l; }
        test $(with_quorum) = 2
        cluster lab cut n1 n2 --wait
        test $(with_quorum) = 1
        cluster lab show
        fails shows -i 'split brain' cluster events --why
        cluster down --delete
        rm -r $share"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn data_without_a_disk_is_lost_or_cannot_be_judged() {
    run(&[
        HELPERS,
        r#"
        cat >cluster.toml <<'END'
cluster.timing = "lab"
nodes = [{ name = "n1" }, { name = "n2" }]
client = { resource = "App", command = "sh client.sh" }
groups = [{ name = "Role", owner = "n1", resources = [{ name = "App", type = "Generic Application", parameters.CommandLine = "sh ./app.sh" }] }]
END
        # The client writes to the file that the server has open.
        echo "exec 7>>$PWD/numbers sleep 601" >app.sh
        cat >client.sh <<'END'
file=/proc/$(pgrep -fx 'sleep 601')/fd/7
case $1 in write) echo "$2" >>"$file" ;; read) cat "$file" ;; esac
END
        printf '%s\n' 'setup cluster.toml' begin 'move Role to n2' 'until Role is Online on n2' >test.scenario
        verdict() { code=0; "$@" >out 2>&1 || code=$?; cat out; }
        verdict cluster scenario run test.scenario --real --slack 15
        test $code = 1
        grep 'acknowledged writes are missing' out

        export WOLFDEN_PORTABLE=1
        verdict cluster scenario run test.scenario --real --slack 15
        test $code = 125
        grep 'could not judge the data of a role without a disk.*files-shared' out
        up cluster.toml --dir lab --wait
        cluster lab client
        cluster group move Role n2 --wait
        eventually sh client.sh read
        verdict cluster lab client
        test $code = 125
        grep files-shared out
        cluster down"#,
    ]);
}
