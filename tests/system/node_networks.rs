//! Nodes with their own network and host name, and the services that run on every node.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::platforms::run;

/// `lab TOML...` starts a lab whose nodes run `peer.py`: an echo of the host name on TCP and UDP port
/// 7000. `reaches FROM TO` tries both protocols; `-` is this computer.
const LAB: &str = r#"
cat >peer.py <<'END'
import socket, socketserver, sys, threading
name = socket.gethostname().encode()
class Tcp(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile: self.wfile.write(name + b" " + self.client_address[0].encode() + b"\n")
class Udp(socketserver.BaseRequestHandler):
    def handle(self):
        open("datagrams", "ab").write(self.request[0])
        self.request[1].sendto(name, self.client_address)
if sys.argv[1] == "serve":
    socketserver.TCPServer.allow_reuse_address = True
    threading.Thread(target=socketserver.UDPServer((sys.argv[2], 7000), Udp).serve_forever).start()
    socketserver.ThreadingTCPServer((sys.argv[2], 7000), Tcp).serve_forever()
link = socket.socket(type=socket.SOCK_STREAM if sys.argv[1] == "tcp" else socket.SOCK_DGRAM)
link.settimeout(float(sys.argv[3]))
link.connect((sys.argv[2], 7000))
link.send(name + b"\n")
print(link.recv(100).decode())
END
on() { if [ "$1" = - ]; then "${@:2}"; else cluster lab exec "$@"; fi; }
ask() { on "$1" python3 "$PWD/peer.py" "$2" "$3" "${4:-20}"; }
reaches() { ask "$1" tcp "$2" | grep "^${3:-$2} " && ask "$1" udp "$2" | grep -x "${3:-$2}"; }
is_cut() { fails ask "$1" tcp "$2" 0.5 && grep 'timed out' failure && fails ask "$1" udp "$2" 0.5 && grep 'timed out' failure; }
lab() {
    cat >cluster.toml <<END
cluster = { timing = "lab", properties.SameSubnetThreshold = 120 }
nodes = [{ name = "n1" }, { name = "n2" }, { name = "n3" }]
lab.services.peer = 'echo \$\$ >pid; exec python3 ./peer.py serve ${BIND:-0.0.0.0}'
END
    printf '%s\n' "$@" >>cluster.toml
    up cluster.toml --dir lab --wait >started
    cat started
}
all_listen() { for n in 1 2 3; do eventually ask - tcp 127.1.0.$n; done; }
"#;

/// Runs all later commands of `cluster` as an ordinary user, who may be unable to read the build folder.
pub(crate) const AS_ORDINARY_USER: &str = r#"
mount -t tmpfs none /mnt
mkdir /mnt/bin /mnt/project
touch /mnt/bin/cluster
mount --bind "$BUILT/cluster" /mnt/bin/cluster
cp -r . /mnt/project
cd /mnt/project
chown 4711:4711 .
export HOME=$PWD XDG_STATE_HOME=$PWD/state TMPDIR=$PWD PATH=/usr/bin:/bin
cluster() { setpriv --reuid 4711 --regid 4711 --clear-groups /mnt/bin/cluster "$@"; }
"#;

const CUTS: &str = r#"
lab '[[groups]]' 'name = "Role"' 'owner = "n1"' 'resources = [
    { name = "IP", type = "IP Address", parameters.Address = "127.0.9.1" },
    { name = "App", type = "Generic Application", parameters.CommandLine = "sh -c \"hostname >host; exec sleep 600\"" },
]'
all_listen
reaches - 127.1.0.2 n2
shows 'own network and host name' cluster lab show
eventually grep -x n1 lab/n1/work/host
reaches n1 n2
reaches n3 127.0.0.1 n3
reaches n2 127.0.9.1 n1

# A connection that is older than the cut stalls, and then resumes.
mkfifo lines
on n1 bash -c 'exec 3<>/dev/tcp/n2/7000; while read -r line; do echo >&3; head -n 1 <&3; done' <lines >answers &
exec 9>lines
has_answers() { test "$(grep -c n2 answers)" = "$1"; }
echo >&9
eventually has_answers 1
cluster lab cut n1 n2 >out 2>&1
fails grep 'still reach' out
echo >&9
is_cut n1 n2
is_cut n2 127.0.9.1
reaches n1 n3
reaches - 127.0.9.1 n1
has_answers 1
cluster lab restore n1 n2
eventually has_answers 2
exec 9>&-

cluster lab cut n1 to n2
rm -f lab/n[12]/work/datagrams
is_cut n1 n2
is_cut n2 n1
grep -x n2 lab/n1/work/datagrams
test ! -e lab/n2/work/datagrams
cluster lab heal

cluster lab unplug n3
is_cut - 127.1.0.3
is_cut n3 n1
cluster lab plug n3
reaches - 127.1.0.3 n3

# Every node listens on all addresses, but only the owner answers at the role's.
cluster group move Role n2 --wait
reaches - 127.0.9.1 n2
reaches n1 127.0.9.1 n2
cluster group offline Role --wait
fails ask - tcp 127.0.9.1
fails ask n2 tcp 127.0.9.1 0.5
cluster down"#;

#[requires(namespaces, ip, python)]
#[test]
fn programs_of_root_obey_cuts() {
    run(&[HELPERS, LAB, CUTS]);
}

#[requires(namespaces, ip, python)]
#[test]
fn programs_of_an_ordinary_user_obey_cuts() {
    run(&[HELPERS, LAB, AS_ORDINARY_USER, CUTS]);
}

#[requires(namespaces, ip, python)]
#[test]
fn cut_of_one_network_leaves_the_other() {
    run(&[
        HELPERS,
        LAB,
        r#"
        lab 'networks = [{ name = "Public" }, { name = "Private" }]'
        all_listen
        cluster lab cut network 2 of n1
        is_cut n1 127.2.0.2
        is_cut n2 127.2.0.1
        reaches n1 127.1.0.2 n2
        reaches n3 127.2.0.2 n2
        cluster lab cut network 1 of n1
        is_cut n1 n2
        cluster lab heal
        cluster lab site A n1
        cluster lab site B n2 n3
        cluster lab cut site A B
        is_cut n1 n3
        reaches n2 n3
        cluster lab heal
        cluster down"#,
    ]);
}

#[requires(namespaces, ip, python)]
#[test]
fn nodes_reach_this_computer_and_publish_only_what_they_bind() {
    run(&[
        HELPERS,
        LAB,
        r#"
        ip address add 192.0.2.1/32 dev lo
        python3 peer.py serve 127.0.0.1 &
        eventually ask - tcp 127.0.0.1
        BIND='$WOLFDEN_NODE' lab
        all_listen
        reaches n1 127.0.0.1 "$(hostname)"
        shows '^n3 ' on n2 cluster node list
        # A computer that is offline refuses a datagram at once, and so does a node.
        fails ask n1 udp 203.0.113.1
        grep refused failure
        # The dashboard goes by the owner of a connection.
        shows 'uid:65534' on n1 bash -c 'exec 3<>/dev/tcp/127.0.0.1/7000; echo >&3; read -r <&3; nsenter -t 1 -n ss -tne'
        fails ask - tcp 192.0.2.1
        grep refused failure
        cluster down

        # The port is taken on this computer.
        BIND=127.0.0.1 lab 'client = { resource = "IP", command = "true", probe = true }' \
            'groups = [{ name = "Role", resources = [{ name = "IP", type = "IP Address", parameters.Address = "127.0.9.1" }] }]'
        eventually shows 'listens at 127.0.0.1:7000 .TCP., but clients on this computer do not' cluster events
        code=0; cluster lab client || code=$?
        test $code = 125
        cluster down --delete
        kill $!

        # A server must not take a client from another address for a local one.
        lab
        all_listen
        shows ' 127.0.0.1$' ask - tcp 127.1.0.1
        shows ' 198.18.' ask - tcp 192.0.2.1
        # That address is no way around a cut.
        cluster lab cut n1 n2
        fails ask n1 tcp 192.0.2.1
        eventually shows 'connected to 192.0.2.1:7000' cluster events
        # Nobody has this address.
        fails ask - tcp 127.0.9.9
        cluster lab heal
        cluster down"#,
    ]);
}

#[requires(namespaces, ip, python, curl)]
#[test]
fn roles_are_reached_at_an_interface_of_this_computer_and_by_ipv6() {
    run(&[
        HELPERS,
        r#"
        get() { curl -sf --noproxy '*' -m "${2:-20}" "http://$1/host"; }
        ip link add wire type veth peer other
        ip address add 192.0.2.1/24 dev wire
        ip link set wire up && ip link set other up
        echo outside >host
        python3 -m http.server --bind ::1 7002 &
        cat >serve.sh <<'END'
hostname >host
python3 -m http.server --bind ::1 7001 &
exec python3 -m http.server --bind 192.0.2.7 7000
END
        up --dir lab --nodes 3
        cluster group create Real
        cluster resource create IP --group Real --type 'IP Address' --param Address=192.0.2.7 --param SubnetMask=255.255.255.0 --param Interface=wire
        cluster resource create App --group Real --type 'Generic Application' --param "CommandLine=sh $PWD/serve.sh"
        cluster resource depend App '[IP]'
        for node in n1 n2; do
            cluster group move Real $node --wait
            cluster group online Real --wait
            shows 192.0.2.7 ip address show dev wire
            eventually shows $node get 192.0.2.7:7000
            eventually shows $node get '[::1]:7001'
            shows $node cluster lab exec n3 curl -sf --noproxy '*' http://192.0.2.7:7000/host
        done
        shows outside cluster lab exec n1 curl -sf --noproxy '*' 'http://[::1]:7002/host'
        cluster group offline Real --wait
        fails shows 192.0.2.7 ip address show dev wire
        fails shows NetworkProblems cluster lab show --json
        cluster down"#,
    ]);
}

#[requires(namespaces, ip, python, procps)]
#[test]
fn services_live_and_die_with_their_machine() {
    run(&[
        HELPERS,
        LAB,
        r#"
        state() { cut -d ' ' -f 3 "/proc/$1/stat" 2>/dev/null || echo gone; }
        is() { state "$1" | grep -E "$2"; }
        lab "lab.services.saver = 'trap \"touch saved; exit\" TERM; sleep 600 & wait'"
        all_listen
        first=$(cat lab/n1/work/pid)
        code=0; on n1 sh -c 'exit 7' -Wait --json || code=$?
        test $code = 7

        cluster lab freeze n1
        eventually is $first T
        cluster lab thaw n1
        cluster lab kill service of n1
        reaches n2 n1
        cluster lab start n1
        test "$(cat lab/n1/work/pid)" = $first
        cluster lab kill n1
        is $first 'Z|gone'
        fails on n1 true
        cluster lab start n1
        all_listen
        reaches n2 n1
        cluster lab add n4 --wait
        eventually ask - tcp 127.1.0.4
        reaches n1 n4

        fails shows 'has exited' cluster events
        on n2 sh -c 'kill $(cat pid)'
        eventually shows 'peer has exited on n2 .*peer.out' cluster events
        # No other node answers for it.
        fails ask n2 tcp 127.0.0.1
        shows 'peer = ' cluster export
        sed -i /^lab.services/d cluster.toml
        shows 'read from its own file when it starts' cluster apply cluster.toml
        cluster down
        test -e lab/n3/work/saved

        lab
        all_listen
        pgrep -f '^[^ ]*cluster machine switch'
        on n1 sh -c 'touch began; exec sleep 600' &
        eventually test -e lab/n1/work/began
        kill -9 "$(cluster lab show --json | sed -n 's/^  "ProcessId": \(.*\),/\1/p')"
        is_clean() { ! pgrep -f '^[^ ]*(cluster machine switch|python3 [^ ]*peer.py serve)'; }
        eventually is_clean
        lab
        fails wait $!
        all_listen
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn lab_without_separation_says_so_and_cannot_judge_a_cut() {
    run(&[
        HELPERS,
        r#"
        cat >cluster.toml <<'END'
cluster.timing = "lab"
nodes = [{ name = "n1" }, { name = "n2" }, { name = "n3" }]
client = { resource = "App", command = "true", probe = true }
lab.services.idle = "sleep 600"
groups = [{ name = "Role", resources = [{ name = "App", type = "Generic Application", parameters.CommandLine = "sleep 600" }] }]
END
        verdict() {
            "$@" cluster up cluster.toml --dir lab --port 0 --detach --wait >started
            cluster lab cut n2 n3
            code=0; cluster lab client || code=$?
            cluster down --delete
        }
        verdict env
        test $code = 0
        fails grep warning started

        verdict setpriv --bounding-set -sys_admin
        test $code = 125
        test "$(grep -c "share this computer's network.*--privileged" started)" = 1
        verdict env WOLFDEN_PORTABLE=1
        test $code = 125
        grep 'only Linux can separate' started
        echo 'lab.separate = false' >>cluster.toml
        verdict env
        test $code = 125
        fails grep warning started"#,
    ]);
}

#[requires(namespaces, ip, redis)]
#[test]
fn guide_shows_redis_losing_writes_in_a_partition_and_a_safe_design() {
    run(&[
        HELPERS,
        r#"
        cp -r "$SOURCE/examples/redis" .
        cd redis
        block() { awk -v n="$1" '/^```/ { on = /sh$/ && ++seen == n; next } on' "$SOURCE/docs/guides/resource-types/replicated-services.md"; }
        code=0; block 1 | bash -e >out 2>&1 || code=$?
        cat out
        test $code = 1
        grep 'acknowledged writes are missing' out
        block 2 | bash -e
        block 3 | bash -e >out
        cat out
        grep -x 'role:slave.' out"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn killed_node_ends_a_server_whose_main_thread_has_left() {
    run(&[
        HELPERS,
        r#"
        cat >server.c <<'END'
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>
static void *work(void *unused) { sleep(600); return unused; }
int main(void) {
    FILE *file = fopen("pid", "w");
    fprintf(file, "%d\n", getpid());
    fclose(file);
    pthread_t thread;
    pthread_create(&thread, 0, work, 0);
    pthread_exit(0);
}
END
        cc -pthread server.c -o server
        # Without control groups, only the process table shows what runs.
        mount -t tmpfs none /sys/fs/cgroup
        up --dir lab --nodes 1
        cluster group create Role
        cluster resource create App --group Role --type 'Generic Application' --param "CommandLine=$PWD/server"
        cluster group online Role --wait
        eventually test -s lab/n1/work/pid
        process=/proc/$(cat lab/n1/work/pid)
        has_thread() { cat $process/task/*/stat | grep -E "\) [$1] "; }
        eventually has_thread Z
        cluster lab freeze n1
        eventually has_thread T
        cluster lab kill n1
        fails has_thread RSTD
        cluster down"#,
    ]);
}
