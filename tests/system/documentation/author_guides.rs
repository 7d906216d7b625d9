//! The workflow of resource type authors: generated projects test themselves in any folder, the
//! installed tree suffices for C, the crates can be published, and the guides' commands work.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use wolfden_test_requirements::requires;
use wolfden_tests::lab::Lab;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, windows};

use super::readme::{code_blocks, read_repo_file};
use crate::edited_files::USE_AGAIN;

/// The packages that the library of a resource type is built from.
const PACKAGES: [&str; 4] = ["wolfden-api", "resapi-derive", "resapi-sys-mock", "resapi"];

/// Prefixes of the environment variables that cargo sets for this workspace.
const CARGO_ENV_PREFIXES: [&str; 5] =
    ["CARGO_PKG", "CARGO_MANIFEST", "CARGO_TARGET", "CARGO_RESOLVER", "CARGO_UNSTABLE"];

/// The C template as a DLL, linked with the import library of Windows: it exports nothing but
/// Startup, and reads its properties all the same.
const C_TEMPLATE_AS_DLL: &str = r#"cluster restype new Lamp --lang c
cd lamp
make windows
test "$(x86_64-w64-mingw32-objdump -p lamp.dll | sed -n '/Name Pointer\] Table/,/^$/s/.*[0-9]\] //p')" = Startup
cluster dll test lamp.dll --only 'failover after a crash'

# Wine has no file server, which is not the DLL's fault.
sed -i 's|(void)event;.*|(void)event; if (NetShareAdd(NULL, 2, NULL, NULL) != 0) return ERROR_NOT_SUPPORTED;|' lamp.c
sed -i 's|^#include <resapi.h>|&\n#include <lm.h>|' lamp.c
sed -i 's|-lclusapi|-lnetapi32 &|' Makefile
make windows
cluster dll test lamp.dll --only 'online and offline' >report && exit 1
grep 'could not be tested.*Wine has no file server' report"#;

/// One Rust type as a DLL and as a native library: its version resource, required dependency,
/// providers, help and child.
const RUST_TYPE_ON_BOTH_SYSTEMS: &str = r#"cluster restype new Portable
cd portable
cp "$FIXTURE" src/lib.rs
sed -i 's/^version = .*/version = "1.20.3-rc.1"/; s/^description = .*/description = "Gr\xc3\xbc\xc3\x9fe, \\"you\\""/' Cargo.toml
dll=$(cluster dll build --profile dev)
x86_64-w64-mingw32-windres -i "$dll" -O rc | tee version.rc
grep -q 'FILEVERSION 1, 20, 3, 0' version.rc
grep -q '"FileVersion", "1.20.3-rc.1"' version.rc
grep -q '"OriginalFilename", "portable.dll"' version.rc
cargo build
count() { ps -eo args | grep -cE "^($1)( .*)? 86417" || true; }
eventually() { for _ in $(seq 600); do eval "$1" && return; sleep 0.1; done; echo "never: $1"; exit 1; }
check() {
    cluster restype register "$1 Server" --dll "$2"
    cluster group create $1
    cluster group move $1 n1 --wait
    mkdir $1
    cluster resource create $1-disk --group $1 --type "Physical Disk" --param "DiskPath=$PWD/$1"
    cluster resource create $1-ip --group $1 --type "IP Address" --param Address=192.0.2.$3
    cluster resource create $1-server --group $1 --type "$1 Server" --property RestartAction=0
    cluster resource online $1-server --wait 200 && exit 1
    cluster resource show $1-server | grep 'requires a dependency on a disk'
    cluster resource params $1-server --help | grep -A1 'StopTimeout  .in s; default: 1.' | grep 'How long'
    cluster resource depend $1-server "[$1-disk] and [$1-ip]"
    cluster group online $1 --wait 200
    cluster group move $1 n2 --wait 200
    test "$(tr -d '\r' <$1/facts | xargs)" = "$1 n1 127.192.2.$3 $1 n2 127.192.2.$3"
    eventually 'test $(count "sleep|cmd.exe") = 1 -a $(count "sleep|ping") != 0'
    cluster group offline $1 --wait
    eventually 'test $(count "sleep|cmd.exe|ping") = 0'
}
check Native "$PWD/target/debug/libportable.so" 41
check Windows "$dll" 42"#;

/// The three templates pass the verifier. With a leak and a panic put in, the Rust and C++ ones get
/// their lines named.
const TEMPLATES_UNDER_THE_VERIFIER: &str = r#"for language in c cpp rust; do
    mkdir $language && cd $language && cluster restype new Verified --lang $language && cd verified
    for seed in $(seq $RUNS); do
        if test $language = rust; then
            cargo build && cluster dll test --seed $seed
        else
            make verify OPTIONS="--seed $seed"
        fi | tee report
        grep 'no problems found' report
        grep 'Not checked: whether writes are flushed' report
        grep -E 'Not checked: whether (the service|data|Online|Offline)' report && exit 1
    done
    cd ../..
done
cd rust/verified
sed -i 's/^    fn is_alive.*/&\n        std::mem::forget(running.address.to_string());/; s/^    fn offline.*/&\n        assert!(running.address.is_ipv6());/' src/lib.rs
cargo build
cluster dll test --only 'online and offline' | tee report || true
grep "^src/lib.rs:$(grep -n 'assert!' src/lib.rs | cut -d: -f1): error: the library panics here" report
sed -i '/assert!/d' src/lib.rs
cargo build
cluster dll test --only leaks | tee report || true
grep "error: with every poll, memory" report && grep "is_alive at src/lib.rs:$(grep -n forget src/lib.rs | cut -d: -f1)$" report
cd ../../cpp/verified
sed -i 's/^DWORD WINAPI VerifiedOffline.*/&\n    static int *volatile lost; lost = new int; (void)lost;/' verified.cpp
make verify OPTIONS='--only leaks' | tee report || true
grep "^verified.cpp:$(grep -n 'new int' verified.cpp | cut -d: -f1): error: with every Online and Offline, memory" report"#;

/// The generated tests fail for a type whose IsAlive never succeeds.
const TEMPLATES_THAT_ARE_NEVER_ALIVE: &str = r#"cluster restype new Sick --lang c
sed -i 's/return TRUE;/return FALSE;/' sick/sick.c
make -C sick test >report && exit 1
grep 'FAILED.*no event 1069' report
cluster restype new Ill
cd ill
sed -i 's/probe(running.address)/Err(Error::new(ERROR_INVALID_DATA, running.address.to_string()))/' src/lib.rs
cargo test >report && exit 1
grep 'FAILED.*no event 1069' report"#;

/// The generated test of each template fails if its server erases its data at every start, keeps it
/// in its working folder or elsewhere on this computer, or discards every write.
const TEMPLATES_THAT_LOSE_DATA: &str = r#"check() {
    cp $server correct
    sed -i "$1" $server
    $test >report 2>&1 && { cat report; exit 1; }
    grep "FAILED.*$2" report || { cat report; exit 1; }
    cp correct $server
}
for language in c cpp rust; do
    mkdir $language && cd $language && cluster restype new Lossy --lang $language && cd lossy
    if test $language = rust; then
        server=src/bin/sample-server.rs test='cargo test --test failover'
        erase='s/^    let listener = .*/&\n    let _ = std::fs::remove_file("numbers");/'
        discard='s/write_all(number.as_bytes())/write_all(\&number.as_bytes()[..0])/'
    else
        server=sample-server.c test='make test'
        erase='s/^    SOCKET listener = .*/&\n    remove("numbers");/'
        discard='s/fputs(line + 6,/fputs("",/'
    fi
    check "$erase" 'acknowledged writes are missing'
    check "$discard" 'does not print'
    check "s|\"numbers\"|\"$PWD/numbers\"|" "undone on the role's disk"
    cd ../..
done

# A single storm, whatever its seed.
cd c/lossy
sed -i "s|\"numbers\"|\"$PWD/numbers\"|" sample-server.c
make
cluster scenario run tests/failover.scenario --seed 7 >report && exit 1
grep "undone on the role's disk" report"#;

/// A server that never listens fails each template's test at its first Online, with its output.
const SERVERS_THAT_CANNOT_START: &str = r#"printf '#!/bin/sh\necho "the licence has expired"\nexec sleep 600\n' >server
chmod +x server
check() {
    "$@" >report 2>/dev/null && { cat report; exit 1; }
    grep -A5 'failed on n1 during the setup.*not ready within' report | grep 'licence has expired' || { cat report; exit 1; }
    grep 'on n2' report && exit 1
    true
}
for language in c cpp rust; do
    mkdir $language && cd $language && cluster restype new Late --lang $language && cd late
    grep -x 'StartTimeout = 10' cluster.toml
    sed -i 's|^Program = .*|Program = "../../server"|; s/^StartTimeout = .*/StartTimeout = 1/' cluster.toml
    if test $language = rust; then cargo build && check cargo test --test failover; else check make test; fi
    test $language = cpp || check cluster scenario run tests/failover.scenario --real
    cd ../..
done

# A failure that the scenario injects is no reason to stop.
cd c/late
sed -i 's|^Program = .*|Program = "./sample-server"|; s/^StartTimeout = .*/StartTimeout = 10/' cluster.toml
printf 'setup cluster.toml\nfault Server Online fail 5 once\nbegin\nuntil Server is Online\n' >injected.scenario
cluster scenario run injected.scenario"#;

/// Mistakes in a C project that all of its tools used to overlook.
const PROJECTS_WITH_HIDDEN_MISTAKES: &str = r#"project() { cd "$top"; mkdir $1; cd $1; cluster restype new Sample --lang c; cd sample; }
fails() { "$@" >report 2>&1 && { cat report; exit 1; }; cat report; }
top=$PWD

project no-dependency
sed -i 's|^depends_on = .*|depends_on = "[IP]"|' cluster.toml
warning="warning: .*cluster.toml:[0-9]*: .*does not depend on 'Disk'"
fails make test | grep "$warning"
grep 'FAILED.*until Server is Online on n2' report
cluster dll test --only 'online and offline' | grep "$warning"
cluster validate cluster.toml 2>&1 | grep "$warning"

project host-name
sed -i 's|^    FILE \*numbers = fopen("numbers"|    char name[300] = "numbers-";\n    gethostname(name + 8, 256);\n    FILE *numbers = fopen(name|' sample-server.c
make test >report
grep "warning: numbers-.* is named after this computer's host name" report
tail -n 1 report | grep 'Not checked: whether writes are flushed'
cluster dll test --only 'online and offline' | grep 'warning: numbers-.* is named after'

project left-running
printf '#!/bin/sh\nsetsid "%s/sample-server" "$@" &\nexec sleep 600\n' "$PWD" >start && chmod +x start
sed -i 's|/sample-server"|/start"|' cluster.toml
sed -i 's|ask(&self->address, "STOP\\n", NULL, BRIEF_TIMEOUT_MS)|self \&\& kill(server->pid, SIGTERM) == 0|' sample.c
fails make test | grep 'FAILED.*acknowledged while the resource was offline'

project simulated-provider
sed -i 's|^depends_on = .*|depends_on = "[Disk] and [IP] and [Cache]"|' cluster.toml
sed -i 's|^\[client\]|[[groups.resources]]\nname = "Cache"\ntype = "Generic Application"\nparameters.CommandLine = "sleep 600"\n&|' cluster.toml
make test | grep "depends on 'Cache' (Generic Application), which is only simulated"
cluster dll test --only 'open and close' | grep "Not checked: the resource together with 'Cache'"

# After a failed start, this type deletes its data and tries again.
project resets
sed -i 's|^    bool is_ready = wait_until_ready.*|&\
    if (!is_ready \&\& report(self, ClusterResourceOnlinePending)) {\
        char folder[TEXT_BYTES], file[TEXT_BYTES + 10];\
        child_kill(\&server);\
        to_ascii(folder, properties->directory);\
        snprintf(file, sizeof file, "%s/numbers", folder);\
        unlink(file);\
        if (!start_server(self, properties, \&server)) return false;\
        is_ready = wait_until_ready(self, \&server, properties->start_timeout_s);\
    }|' sample.c
make
fails cluster dll test --only 'damage while starting'
sed -n '/^[0-9]* of [0-9]*: /!{p;q}' report | grep 'error: when the application is killed during Online, .* missing .*data-loss'
printf '[[accepted_findings]]\nrule = "data-los"\nreason = "It is a cache."\n' >>cluster.toml
fails cluster dll test | grep "there is no rule 'data-los'"
sed -i 's/data-los/data-loss/' cluster.toml
cluster dll test --only 'damage while starting' >report
grep -A1 'accepted: when the application is killed' report | grep 'reason: It is a cache.'
tail -n 1 report | grep 'no errors.*accepted finding'"#;

/// A server that runs outside the cluster may answer while the resource is offline, but IsAlive must
/// notice its death.
const SERVER_OUTSIDE_THE_CLUSTER: &str = r#"cluster restype new Sample --lang c
cd sample
make sample-server
client="Address=127.0.9.77 Port=7400 bash $PWD/tests/client.sh"
printf '#!/bin/sh\nexit 0\n' >agent.sh
chmod +x agent.sh
verify() {
    cluster dll test clusres.dll --type "Generic Script" --property "ScriptFilepath=$PWD/agent.sh" --client "$client" \
        --service "cd \$WOLFDEN_TEST_DIR && exec $PWD/sample-server 127.0.9.77 7400" \
        --before "until $client read; do sleep 0.1; done" --only "$1"
}
verify 'online and offline'
verify 'damage while online' >report && exit 1
grep 'error: when the server of --service is killed, IsAlive still succeeds' report
printf '#!/bin/sh\ntest $1 != IsAlive || %s read\n' "$client" >agent.sh
verify 'damage while online' | grep 'no problems found'
cat >services.toml <<END
nodes = [{ name = "n1" }]
client = { resource = "Agent", command = "$client" }
lab.services.sample = "./sample-server 127.0.9.77 7400"
groups = [{ name = "Role", resources = [{ name = "Agent", type = "Generic Script", parameters.ScriptFilepath = "./agent.sh" }] }]
END
cluster dll test services.toml --type "Generic Script" --before "until $client read; do sleep 0.1; done" --only 'online and offline' | tee report
grep 'no problems found' report
grep "each of the file's services has run only once" report

./sample-server 127.0.9.77 7400 &
trap "kill $!" EXIT
until eval "$client read"; do sleep 0.1; done
cat >outside.toml <<END
nodes = [{ name = "n1" }, { name = "n2" }]
cluster.timing = "lab"
client = { resource = "Agent", command = "$client" }
groups = [{ name = "G", resources = [{ name = "Agent", type = "Generic Script", parameters.ScriptFilepath = "./agent.sh" }] }]
END
printf 'setup outside.toml\nbegin\noffline G\nuntil G is Offline\n' >outside.scenario
cluster scenario run outside.scenario --real"#;

/// `up --wait` waits for the client, which needs what the second tier of a role gets as its
/// environment.
const SECOND_TIER_WITH_A_CLIENT: &str = r#"cat >front.sh <<END
#!/bin/sh
sleep 1
echo "\$WOLFDEN_ADDRESS \$COMPUTERNAME" >$PWD/ready
exec sleep 600
END
chmod +x front.sh
cat >tiers.toml <<'END'
nodes = [{ name = "a" }]
lab.shared = ["."]
client = { resource = "Front", command = "test -s ready", probe = true }
[[groups]]
name = "Stack"
resources = [
  { name = "IP", type = "IP Address", parameters.Address = "10.5.0.21" },
  { name = "Cache", type = "Generic Application", depends_on = "[IP]", parameters.CommandLine = "sleep 600" },
  { name = "Front", type = "Generic Application", depends_on = "[Cache]", parameters.CommandLine = "./front.sh" },
]
END
trap 'cluster down' EXIT
cluster up tiers.toml --dir lab --port 0 --detach --wait
grep -x '127[.0-9]* a' ready
sed -i 's/test -s ready/echo refused; false/' tiers.toml
cluster apply tiers.toml --wait 3 2>error && exit 1
grep 'client of Front has not succeeded yet.*refused' error"#;

/// A property list is completed after its buffer has turned out to be too short.
const UNKNOWN_PROPERTIES_ARE_ADDED_AT_THE_SECOND_TRY: &str = r#"cat >retry.c <<'END'
#include <assert.h>
#include <resapi.h>
static RESUTIL_PROPERTY_ITEM table[] = {{.Name = (LPWSTR)CLUS_TEXT("Port"), .Format = CLUSPROP_FORMAT_DWORD, .Maximum = 9}, {0}};
int main(void) {
    HKEY key, root = GetClusterKey(OpenCluster(NULL), KEY_ALL_ACCESS);
    assert(ClusterRegCreateKey(root, CLUS_TEXT("Retry"), 0, KEY_ALL_ACCESS, NULL, &key, NULL) == 0);
    assert(ResUtilSetDwordValue(key, CLUS_TEXT("Extra"), 1, NULL) == 0);
    DWORD list[256], size = 0, needed = 0;
    assert(ResUtilGetProperties(key, table, list, sizeof list, &size, &needed) == 0 && list[0] == 1);
    assert(ResUtilAddUnknownProperties(key, table, list, size, &size, &needed) == ERROR_MORE_DATA);
    assert(ResUtilAddUnknownProperties(key, table, list, needed, &size, &needed) == 0 && list[0] == 2);
}
END
cc retry.c $(pkg-config --cflags --libs wolfden) -o retry
LD_LIBRARY_PATH=$(pkg-config --variable=libdir wolfden) ./retry"#;

/// The type in the guide to replicated services refuses a replica that is behind. Its health check
/// is slow, and a manual check waits for the result.
const REPLICATED_TYPE: &str = r#"cluster restype new Primary
cd primary
sed -n '/^```rust/,/^```$/{/^```/!p}' "$GUIDE" >src/lib.rs
cat >control <<END
#!/bin/sh
cd $PWD
case \$1 in
    is-current) test ! -e behind-\$WOLFDEN_NODE ;;
    promote) touch primary-\$WOLFDEN_NODE ;;
    demote) rm -f primary-\$WOLFDEN_NODE ;;
    is-primary) sleep 0.5; test -e primary-\$WOLFDEN_NODE ;;
esac
END
chmod +x control
cargo build --lib
sed -i 's|^Program = .*|Control = "./control"|; /^Port/d; /^.client/,$d' cluster.toml
cluster up cluster.toml --dir ../lab --port 0 --detach
trap 'cluster down' EXIT
touch behind-n2
cluster group move Role n2 --wait || cluster group online Role --wait
test "$(ls primary-*)" != primary-n2 -a "$(ls primary-* | wc -l)" = 1
cluster resource call Server IsAlive | grep TRUE
rm primary-*
cluster resource call Server IsAlive | grep FALSE"#;

/// A project's file serves a lab, `cluster scenario run` and the verifier.
const ONE_FILE_FOR_EVERYTHING: &str = r#"eventually() { for _ in $(seq 600); do eval "$1" && return; sleep 0.1; done; echo "never: $1"; exit 1; }
cluster restype new Shop --lang c
cd shop
make
cluster scenario run tests/failover.scenario | grep 'passed.*with real libraries'
cluster up cluster.toml --dir ../lab --port 0 --detach
trap 'cluster down' EXIT
eventually 'cluster lab client | grep -E "[0-9]{2} acknowledged, 0 lost"'
cluster export exported.toml
for value in '[[disk Disk]]' '[[address IP]]' '[[free port 7400]]' 127.0.9.25 ./sample-server 'bash tests/client.sh'; do
    test "$(grep -cF "= \"$value\"" exported.toml)" = 1
done
cluster group move Role n2 --wait
cluster lab client --json >counts
grep -w n2 counts
cluster lab client | grep ' 0 lost'
: >../lab/shared/disks/disk/numbers
cluster lab client >counts && exit 1
grep -E " [1-9][0-9]* lost" counts

# No client is run without the address.
cluster group offline Role --wait
cluster lab client Server --probe --client 'touch ran; false' 2>error && exit 1
grep 'address that Server depends on is not online' error
test ! -e ran

# Without instrumentation, this case cannot run.
WOLFDEN_PORTABLE=1 cluster dll test --only leaks
WOLFDEN_PORTABLE=1 cluster dll test --only leaks --strict && exit 1

sed -i "s|\"numbers\"|\"$PWD/numbers\"|" sample-server.c
make verify OPTIONS="--only 'damage before failover'" >report && exit 1
grep "error: the data is not on the role's disk" report
mkdir bin && mv sample-server bin/shop-server
PATH=$PATH:$PWD/bin cluster dll test --property Program=shop-server --only 'service environment' >report
grep 'warning: the resource needs your environment' report"#;

/// As a DLL, the Rust template gets a disk and an address from the verifier, and stops its server
/// with the chosen signal, unless Windows has no such signal.
const RUST_TEMPLATE_AS_DLL: &str = r#"cluster restype new Graceful
cd graceful
x86_64-w64-mingw32-gcc "$SERVER" -o server.exe -lws2_32
verify() {
    FAREWELL=$PWD/farewell cluster dll test "$(cluster dll build --profile dev)" --type Graceful --only 'online and offline' \
        --property "Program=Z:$PWD/server.exe" --property 'Port:DWORD={port}'
}
verify
grep -x '127[.0-9]* Ctrl+Break' farewell
sed -i 's/Program::new(&settings.program)/&.stop_signal(resapi::process::Signal::Interrupt)/' src/lib.rs
verify
grep -x '127[.0-9]* Ctrl+C' farewell
sed -i 's/Signal::Interrupt/Signal::Quit/' src/lib.rs
verify | grep 'Windows has no equivalent of Signal::Quit'"#;

/// The README's Redis type keeps its writes, and loses them without `--appendonly`. The verifier
/// and a lab must agree on both.
const REDIS_WITH_ITS_CLIENT: &str = r#"cluster restype new Redis
cd redis
block() { sed -n '/^```'$1'/,/^```$/{/^```/!p}' wolfden/crates/resapi/README.md; }
block sh >tests/client.sh
eventually() { for _ in $(seq 1200); do eval "$1" && return; sleep 0.1; done; echo "never: $1"; exit 1; }
check() {
    block rust | sed "s/\"Redis\"/\"$1\"/; s/\"yes\"/\"$2\"/" >src/lib.rs
    cargo build --lib && cp target/debug/libredis.so $1.so
    cluster dll test $1.so --type $1 --client 'sh tests/client.sh' --only 'damage before failover' | tee verifier

    cluster restype register $1 --dll "$PWD/$1.so"
    cluster group create $1
    cluster resource create $1-disk --group $1 --type "Physical Disk" --param DiskPath=$1 --param ArbitrationIntervalMs=700
    cluster resource create $1-ip --group $1 --type "IP Address" --param Address=127.0.9.$3
    cluster resource create $1-server --group $1 --type $1
    cluster resource depend $1-server "[$1-disk] and [$1-ip]"
    cluster group online $1 --node n3 --wait 200
    cluster lab client $1-server --cluster WOLFDEN --client 'sh tests/client.sh' >lab 2>&1 &
    trap "kill $!" EXIT
    eventually "test \$(redis-cli -h 127.0.9.$3 llen numbers) -gt 5"
    cluster lab kill n3
    eventually 'grep "is back after" lab'
    trap - EXIT
    kill $!
    wait $! && status=0 || status=$?
    cat lab
    cluster lab heal --wait
}
check Durable yes 31
grep 'no problems found' verifier
grep ' 0 lost' lab
test $status = 0
check Careless no 32
grep 'acknowledged write.* missing .*data-loss' verifier
grep 'has lost acknowledged writes' lab
test $status = 1"#;

/// Packages the build under test as `tar` or `deb`, and returns the file.
pub(super) fn build_package(test_dir: &TestDir, format: &str) -> PathBuf {
    let _ = windows::build_dir();
    let mut command = artifacts::xtask();
    command.args(["dist", "--uncompressed", "--only", format, "--out"]).arg(test_dir.path());
    let output = command
        .arg("--built")
        .arg(artifacts::build_dir())
        .output()
        .expect("the command can be started");
    assert!(output.status.success(), "{}", combined_output(&output));
    String::from_utf8_lossy(&output.stdout).lines().next().expect("the files are printed").into()
}

/// A temporary installation of the programs under test.
struct Installation {
    test_dir: TestDir,
}

impl Installation {
    fn new() -> Installation {
        let test_dir = TestDir::new();
        let mut command = artifacts::xtask();
        command.args(["install", "--root"]).arg(test_dir.path().join("usr"));
        let output = command
            .arg("--built")
            .arg(artifacts::build_dir())
            .output()
            .expect("the command can be started");
        assert!(output.status.success(), "{}", combined_output(&output));
        Installation { test_dir }
    }

    /// Runs lines of a shell in an empty folder, with the installed programs and nothing of the
    /// source tree.
    fn run(&self, folder: &str, script: &str) -> Output {
        let usr = self.test_dir.path().join("usr");
        let folder = self.test_dir.path().join(folder);
        std::fs::create_dir_all(&folder).expect("the folder can be created");
        let path =
            format!("{}:{}", usr.join("bin").display(), std::env::var("PATH").expect("a PATH"));
        let mut bash = Command::new("bash");
        bash.args(["-c", &format!("set -eu\n{script}")]).current_dir(&folder).env("PATH", path);
        bash.env("PKG_CONFIG_PATH", usr.join("lib/pkgconfig"))
            .env("XDG_STATE_HOME", self.test_dir.state_dir());
        bash.env("WOLFDEN_SDK_DIR", self.test_dir.path().join("sdk"));
        // The lab is discovered through the state directory. Cargo's variables for this test must
        // not leak into the generated projects, which share one build directory.
        bash.env_remove("CLUSTER_ENDPOINT").env_remove("LD_LIBRARY_PATH");
        for (name, _) in std::env::vars_os() {
            if CARGO_ENV_PREFIXES.iter().any(|start| name.to_string_lossy().starts_with(start)) {
                bash.env_remove(name);
            }
        }
        bash.env("CARGO_BUILD_BUILD_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).join("projects"));
        bash.output().expect("the command can be started")
    }

    /// Runs all shell blocks of a guide in one folder. There must be at least `min_blocks`.
    fn run_guide(&self, guide: &str, min_blocks: usize) {
        self.run_blocks(guide, &shell_blocks(guide, min_blocks).concat());
    }

    /// Runs commands from a guide, which must succeed. The test's folder replaces /tmp.
    fn run_blocks(&self, folder: &str, commands: &str) {
        let script = commands.replace("/tmp/", &format!("{}/", self.test_dir.path().display()));
        let output = self.run(folder, &script);
        assert!(
            output.status.success(),
            "{folder}: {}\n{script}\n{}",
            output.status,
            combined_output(&output)
        );
    }

    /// Starts the smallest lab in which a role can move.
    fn start_lab(&self) -> Lab {
        let lab = Lab::up(&self.test_dir, 2);
        lab.wait_for_nodes(&["n1", "n2"], "Up");
        lab
    }
}

fn shell_blocks(guide: &str, min_blocks: usize) -> Vec<String> {
    let text = read_repo_file(&format!("docs/guides/resource-types/{guide}.md"));
    let blocks = code_blocks(&text, "sh");
    assert!(blocks.len() >= min_blocks, "only {} blocks were found in {guide}", blocks.len());
    blocks
}

#[requires(make, procps)]
#[test]
fn script_and_verifier_guide_commands_succeed() {
    let installation = Installation::new();
    installation.run_guide("verifier", 1);
    let lab = installation.start_lab();
    installation.run_guide("scripts", 1);
    lab.shutdown();
}

#[test]
fn arbitration_guide_breaks_a_lease_and_mends_it() {
    let installation = Installation::new();
    let blocks = shell_blocks("arbitration", 4);
    let (in_a_lab, simulated) = blocks.split_last().expect("there are blocks");
    installation.run_blocks("arbitration", &simulated.concat());
    let lab = installation.start_lab();
    installation.run_blocks("arbitration/my-lease", in_a_lab);
    lab.shutdown();
}

#[requires(wine, mingw)]
#[test]
fn windows_guide_commands_succeed() {
    let _ = windows::build_dir();
    let installation = Installation::new();
    installation.run_guide("windows-dlls", 1);
    let output = installation.run("c-dll", C_TEMPLATE_AS_DLL);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(wine, mingw, procps)]
#[test]
fn rust_type_runs_its_program_on_its_disk_as_a_library_and_as_a_dll() {
    let _ = windows::build_dir();
    let installation = Installation::new();
    let lab = installation.start_lab();
    let fixture = artifacts::root().join("tests/fixtures/portable_server.rs");
    let output = installation.run(
        "rust-dll",
        &format!("set -x\nFIXTURE='{}'\n{RUST_TYPE_ON_BOTH_SYSTEMS}", fixture.display()),
    );
    assert!(output.status.success(), "{}\n{}", combined_output(&output), lab.logs(&["n1", "n2"]));
    lab.shutdown();
}

#[requires(cpp, make)]
#[test]
fn templates_raise_no_false_alarm_and_their_mistakes_have_lines() {
    let script = format!("RUNS={}\n{TEMPLATES_UNDER_THE_VERIFIER}", wolfden_tests::verifier_runs());
    let output = Installation::new().run("verified", &script);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(redis)]
#[test]
fn verifier_and_lab_agree_on_whether_redis_loses_writes() {
    let installation = Installation::new();
    let lab = Lab::up(&installation.test_dir, 3);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    let output = installation.run("redis", REDIS_WITH_ITS_CLIENT);
    assert!(output.status.success(), "{}", combined_output(&output));
    lab.shutdown();
}

#[requires(make)]
#[test]
fn generated_tests_run_the_real_health_check() {
    let output = Installation::new().run("sick", TEMPLATES_THAT_ARE_NEVER_ALIVE);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(cpp, make)]
#[test]
fn generated_tests_notice_lost_data() {
    let output = Installation::new().run("lossy", TEMPLATES_THAT_LOSE_DATA);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(cpp, make)]
#[test]
fn generated_tests_stop_at_the_first_failed_start_and_say_why() {
    Installation::new().run_blocks("late", SERVERS_THAT_CANNOT_START);
}

#[requires(make)]
#[test]
fn tools_report_hidden_mistakes_of_a_project() {
    Installation::new().run_blocks("hidden", PROJECTS_WITH_HIDDEN_MISTAKES);
}

#[requires(make)]
#[test]
fn server_outside_the_cluster_may_outlive_offline_but_is_watched() {
    Installation::new().run_blocks("outside", SERVER_OUTSIDE_THE_CLUSTER);
}

#[test]
fn up_waits_for_the_client_of_a_second_tier() {
    Installation::new().run_blocks("tiers", SECOND_TIER_WITH_A_CLIENT);
}

#[test]
fn adding_unknown_properties_can_be_retried() {
    let installation = Installation::new();
    let lab = installation.start_lab();
    installation.run_blocks("retry", UNKNOWN_PROPERTIES_ARE_ADDED_AT_THE_SECOND_TRY);
    lab.shutdown();
}

/// Runs the guide's commands, and saves each other block as the file that its first comment names.
#[requires(redis)]
#[test]
fn guide_takes_redis_from_a_file_to_a_failover_test() {
    let guide = read_repo_file("docs/guides/own-program.md");
    let mut script = "trap 'cluster down || true' EXIT\n".to_owned();
    for block in guide.split("```").skip(1).step_by(2) {
        let (language, text) = block.split_once('\n').expect("a block has lines");
        let comment = text.lines().find_map(|line| line.strip_prefix("# "));
        match comment.map(|comment| comment.trim_start_matches("Add to ")) {
            Some(file) if language != "sh" => {
                script += &format!("cat >>{file} <<'END'\n{text}END\n")
            }
            _commands => script += &text.replace("--detach", "--detach --port 0"),
        }
    }

    // The guide suggests this mistake.
    script += "sed -i 's/--appendonly yes//' cluster.toml
cluster scenario run failover.scenario --real >report && exit 1
grep 'acknowledged writes are missing' report";
    Installation::new().run_blocks("own-program", &script);
}

#[test]
fn type_in_the_replication_guide_promotes_only_a_current_replica() {
    let guide = artifacts::root().join("docs/guides/resource-types/replicated-services.md");
    let output = Installation::new().run("primary", &format!("GUIDE={guide:?}\n{REPLICATED_TYPE}"));
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(make)]
#[test]
fn project_file_serves_a_lab_a_scenario_and_the_verifier() {
    let output = Installation::new().run("shop", ONE_FILE_FOR_EVERYTHING);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(make)]
#[test]
fn new_projects_can_be_applied_edited_and_moved() {
    let script = r#"trap 'cluster down || true' EXIT
cluster restype new Kiosk --lang c
make -C kiosk
use_again kiosk
cluster restype new Stall
(cd stall && cargo build)
use_again stall"#;
    let output = Installation::new().run("again", &format!("{USE_AGAIN}{script}"));
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(wine, mingw)]
#[test]
fn rust_template_as_a_dll_gets_providers_and_stops_gracefully() {
    let _ = windows::build_dir();
    let server = artifacts::root().join("tests/fixtures/windows/graceful_server.c");
    let output =
        Installation::new().run("graceful", &format!("SERVER={server:?}\n{RUST_TEMPLATE_AS_DLL}"));
    assert!(output.status.success(), "{}", combined_output(&output));
}

/// Wine crashes on a very long program path, and a suspended server still handles Ctrl+Break.
#[requires(wine, mingw)]
#[test]
fn rust_template_as_a_dll_is_not_blamed_for_the_habits_of_wine() {
    let _ = windows::build_dir();
    let script = r#"cluster restype new Plain
cd plain
dll=$(cluster dll build --profile dev)
cluster dll test "$dll" --only 'unusual values'
cluster dll test "$dll" --only 'damage while stopping'"#;
    let output = Installation::new().run("plain", script);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(cpp, make)]
#[test]
fn generated_cpp_project_passes_its_tests() {
    let installation = Installation::new();
    let output = installation.run(
        "cpp",
        "cluster restype new Lamp --lang cpp\ncd lamp\nmake test\n\
         test -z \"$(nm -D liblamp.so | grep Wolfden)\"",
    );
    assert!(
        output.status.success()
            && combined_output(&output).contains("ok      tests/failover.scenario"),
        "{}",
        combined_output(&output)
    );
}

#[requires(make)]
#[test]
fn project_builds_without_its_link_and_sdk_as_after_a_clone() {
    let installation = Installation::new();
    let script = "cluster restype new Lamp --lang c\ncd lamp\nrm wolfden\n\
        rm -r \"$WOLFDEN_SDK_DIR\"\nmake\ntest -L wolfden";
    let output = installation.run("clone", script);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(make)]
#[test]
fn first_test_compiles_no_runner_if_wolfden_is_not_on_the_path() {
    let script = "cluster restype new Lamp --lang c\nPATH=${PATH#*:}\n\
        make -C lamp test BUILD_RUNNER=false";
    let output = Installation::new().run("alias", script);
    assert!(output.status.success(), "{}", combined_output(&output));
}

#[requires(dashboard, mingw, pkg_config)]
#[test]
fn tarball_is_complete_and_works_wherever_it_is_unpacked() {
    let installation = Installation { test_dir: TestDir::new() };
    let _ = build_package(&installation.test_dir, "tar");
    let output = installation
        .run(".", "sha256sum --check SHA256SUMS\ntar -xf wolfden-*.tar\nmv wolfden-*-linux usr");
    assert!(output.status.success(), "{}", combined_output(&output));
    let usr = installation.test_dir.path().join("usr");
    for file in [
        "bin/cluster",
        "bin/wolfden-test",
        "lib/libclusapi.so",
        "lib/wolfden/windows/resmon.exe",
        "lib/wolfden/windows/clusapi.dll",
        "include/wolfden/clusapi.h",
        "lib/systemd/system/wolfden.service",
        "share/man/man1/cluster.1",
        "share/man/man1/cluster-node-run.1",
        "share/man/man1/cluster-restype-new.1",
        "share/man/man1/cluster-svc.1",
        "share/man/man1/wolfden-test.1",
        "share/bash-completion/completions/cluster",
        "share/zsh/site-functions/_cluster",
        "share/fish/vendor_completions.d/cluster.fish",
        "share/powershell/Modules/FailoverClusters/FailoverClusters.psd1",
        "share/doc/wolfden/LICENSE-MIT",
    ] {
        assert!(usr.join(file).metadata().is_ok_and(|metadata| metadata.len() > 0), "{file}");
    }
    let documents = usr.join("share/doc/wolfden");
    for page in [
        "README.md",
        "docs/concepts/resource-types.md",
        "docs/guides/resource-types/rust.md",
        "docs/guides/resource-types/c.md",
    ]
    .map(|page| documents.join(page))
    {
        let text = std::fs::read_to_string(&page).expect("the guides are installed");
        let links = text.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
        for link in links.filter(|link| !link.is_empty() && !link.contains("://")) {
            assert!(
                page.with_file_name(link).exists(),
                "{} links to {link}, which is not installed",
                page.display()
            );
        }
    }
    let licenses = std::fs::read_to_string(documents.join("THIRD-PARTY-LICENSES.md"))
        .expect("it is installed");
    for part in [
        "| raft-0.7.0 | Apache-2.0 |",
        "| windows-service-",
        "Copyright (c) Tokio Contributors",
        "## svelte",
    ] {
        assert!(licenses.contains(part), "{part}");
    }
    let output = installation.run("c", "pkg-config --cflags --libs wolfden\ncluster --version");
    assert!(
        output.status.success() && combined_output(&output).contains("-lclusapi"),
        "{}",
        combined_output(&output)
    );
}

#[test]
fn build_without_windows_parts_or_dashboard_is_not_packaged() {
    let built = tempfile::tempdir().expect("a temporary folder can be created");
    let refusal = || {
        let mut command = artifacts::xtask();
        command
            .args(["dist", "--only", "tar", "--built"])
            .arg(built.path())
            .arg("--out")
            .arg(built.path());
        let output = command.output().expect("the command can be started");
        assert!(!output.status.success());
        combined_output(&output)
    };
    std::fs::write(built.path().join("cluster"), "").expect("the file can be written");
    assert!(refusal().contains("`cargo xtask windows`"));
    std::fs::create_dir(built.path().join("windows")).expect("the folder can be created");
    std::fs::write(built.path().join("windows/resmon.exe"), "").expect("the file can be written");
    assert!(refusal().contains("`cargo xtask web`"));
}

/// Compiling the simulator from its packages as well takes minutes; `cargo xtask ci publish` does
/// that.
#[test]
fn author_crates_can_be_published() {
    // Cargo caches unpacked packages by target directory and version, so reusing the directory
    // would test old sources.
    let target_dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))
        .expect("a temporary folder can be created");
    let dry_run = |arguments: &[&str]| {
        let mut command = artifacts::cargo();
        command.current_dir(artifacts::root()).args([
            "publish",
            "--dry-run",
            "--locked",
            "--allow-dirty",
        ]);
        command.arg("--target-dir").arg(target_dir.path());
        let output = command.args(arguments).output().expect("cargo can be started");
        assert!(output.status.success(), "{}", combined_output(&output));
        combined_output(&output)
    };
    assert!(dry_run(&["--workspace", "--no-verify"]).contains("wolfden-testing v"));
    assert!(dry_run(&PACKAGES.map(|package| ["-p", package]).concat()).contains("resapi v"));
}
