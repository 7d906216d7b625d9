#!/usr/bin/env bash
# The whole test of Wolfden. From a clean clone it takes about 19 minutes on two cores.
#
#   ./test.sh              everything
#   ./test.sh --long       the same with more storms, half an hour of chaos, and a comparison with other programs; hours
#   ./test.sh STEP ...     only these steps; `./test.sh --help` names them
#
# What is missing is installed (Debian, as root) or named together with the way to get it. The last line counts: `N passed,
# M failed, K skipped`, the tests of all runners together; a check that has no tests of its own (formatting, lints, ...)
# counts as one. The exit code is 0 only when nothing failed.
#
# WOLFDEN_SEEDS    storms per kind of simulator (150)
# WOLFDEN_CHAOS_SECONDS  of chaos for each cluster that WOLFDEN_CHAOS_MODELS names (45, one of three nodes; docs/chaos.md)
# WOLFDEN_LAB_NODES  nodes of the largest lab (20)
# WOLFDEN_FUZZ_SECONDS  for each reader of bytes from outside (5)
# CI               when set, a missing tool is a failure and not a skipped step (Miri excepted: it is announced)
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

readonly STEPS=(fmt clippy doc build web targets tests fuzz doctest miri bench)
# Parts of the step `tests`.
readonly PARTS=(units storms system)
# What developers use besides this system. The lints see everything as it is for Linux on ARM with musl, so it is checked on the way.
readonly ARM_MUSL=aarch64-unknown-linux-musl MACOS=aarch64-apple-darwin
# The least version of Node.js that can build the dashboard.
readonly NODE_MAJOR=20 NODE_MINOR=19

# ---- what was asked for ----

usage() {
    sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p;}' test.sh
    echo "Steps: ${STEPS[*]}"
    echo "Parts of the step 'tests': ${PARTS[*]}"
}

is_long=no
wanted=()
for word in "$@"; do
    case "$word" in
    --long) is_long=yes ;;
    --help | -h)
        usage
        exit 0
        ;;
    *)
        if [[ " ${STEPS[*]} ${PARTS[*]} " != *" $word "* ]]; then
            echo "test.sh: '$word' is no step; the steps are: ${STEPS[*]}, ${PARTS[*]}" >&2
            exit 2
        fi
        wanted+=("$word")
        ;;
    esac
done
# What is measured, by words in its name; everything without one. Most ratios depend on the machine's disk and on its other work: the
# short form has those that count the work of the processor, or compare Wolfden with itself.
measured=()
if ((!${#wanted[@]})); then
    wanted=("${STEPS[@]}")
    [[ $is_long == yes ]] || measured=("failover simulated" "write into a key")
fi

# Everything is built once, in the release profile.
export CARGO_TERM_COLOR=never NO_COLOR=1
# rustc's allocator asks for huge pages only when it is told to; it then compiles up to a tenth faster.
if grep -qs '\[madvise\]' /sys/kernel/mm/transparent_hugepage/enabled; then
    export MALLOC_CONF=${MALLOC_CONF:-thp:always,metadata_thp:always}
fi
if [[ $is_long == yes ]]; then
    export WOLFDEN_SEEDS=${WOLFDEN_SEEDS:-6000}
    # Four clusters, half an hour together.
    export WOLFDEN_CHAOS_SECONDS=${WOLFDEN_CHAOS_SECONDS:-450} WOLFDEN_CHAOS_MODELS=${WOLFDEN_CHAOS_MODELS:-3 5 disk share}
    export WOLFDEN_LAB_NODES=${WOLFDEN_LAB_NODES:-64}
    readonly WOLFDEN_FUZZ_SECONDS=${WOLFDEN_FUZZ_SECONDS:-600}
    readonly LIMIT_MINUTES=300
else
    export WOLFDEN_SEEDS=${WOLFDEN_SEEDS:-150}
    readonly WOLFDEN_FUZZ_SECONDS=${WOLFDEN_FUZZ_SECONDS:-5}
    readonly LIMIT_MINUTES=40
fi

# ---- counting ----

passed=0 failed=0 skipped=0
remarks=()
log=$(mktemp -d)/step.log
job= beside_jobs= installer=
# With `set -e`, a command that fails in here would become the exit code.
trap 'for each in $beside_jobs; do kill -TERM -- "-$each" 2>/dev/null || true; done; rm -rf "$(dirname "$log")"' EXIT
trap 'echo "test.sh: broken off" >&2; end_job; exit 130' INT TERM

remark() {
    echo "$1"
    remarks+=("$1")
}

# missing NAME HOW-TO-GET-IT
missing() {
    if [[ -n ${CI:-} ]]; then
        remark "MISSING: $1, which CI must have: $2"
        failed=$((failed + 1))
    else
        remark "MISSING: $1: $2"
        skipped=$((skipped + 1))
    fi
}

is_wanted() { [[ " ${wanted[*]} " == *" $1 "* ]]; }
has() { command -v "$1" >/dev/null 2>&1; }

# Adds up the numbers before `word` in the lines of the log that match `line`: sum LINE WORD
sum() {
    awk -v line="$1" -v word="$2" '
        $0 ~ line {
            rest = $0
            while (match(rest, "[0-9]+ " word "([^a-z]|$)")) {
                split(substr(rest, RSTART, RLENGTH), part, " ")
                all += part[1]
                rest = substr(rest, RSTART + RLENGTH)
            }
        }
        END { print all + 0 }' "$log"
}

# count STATUS RUNNER...: what the runners in the log say, and one failure when they say less than the exit code.
count() {
    local status=$1 good=0 bad=0 left=0 word
    shift
    for runner in "$@"; do
        case "$runner" in
        nextest)
            # Tests that a part leaves out are counted by the part that runs them.
            [[ $name != tests ]] || left=$((left + $(sum '^ *Summary .*tests? run:' skipped)))
            good=$((good + $(sum '^ *Summary .*tests? run:' passed)))
            for word in failed 'timed out' 'exec failed'; do
                bad=$((bad + $(sum '^ *Summary .*tests? run:' "$word")))
            done
            ;;
        cargo)
            good=$((good + $(sum '^test result:' passed)))
            bad=$((bad + $(sum '^test result:' failed)))
            left=$((left + $(sum '^test result:' ignored)))
            ;;
        vitest)
            good=$((good + $(sum '^ *Tests  ' passed)))
            bad=$((bad + $(sum '^ *Tests  ' failed)))
            left=$((left + $(sum '^ *Tests  ' skipped)))
            ;;
        browser)
            # The steps that the browser took; the test that starts it prints them as a figure.
            good=$((good + $(sum 'browser: [0-9]+ passed, [0-9]+ failed' passed)))
            bad=$((bad + $(sum 'browser: [0-9]+ passed, [0-9]+ failed' failed)))
            ;;
        check) good=$((good + (status == 0 ? 1 : 0))) ;;
        esac
    done
    if ((status != 0 && bad == 0)); then
        bad=1
    elif ((status == 0 && good == 0)); then
        remark "nothing was tested in this step"
        bad=$((bad + 1))
    fi
    passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + left))
    counted="$good passed, $bad failed, $left skipped"
}

# ---- running ----

end_job() {
    [[ -n $job ]] || return 0
    kill -TERM -- "-$job" 2>/dev/null || return 0
    sleep 5
    kill -KILL -- "-$job" 2>/dev/null || true
}

# run COMMAND...: shows and keeps what it prints, ends it when it takes too long. Not a pipe: something that outlives the
# command and still holds its output could make a pipe wait for ever.
run() {
    local shown=0 size status=0 end=$((SECONDS + LIMIT_MINUTES * 60))
    : >"$log"
    set -m # a process group of its own
    ("$@") >"$log" 2>&1 </dev/null &
    job=$!
    set +m
    show() {
        size=$(wc -c <"$log")
        tail -c "+$((shown + 1))" "$log" | head -c "$((size - shown))"
        shown=$size
    }
    while kill -0 "$job" 2>/dev/null; do
        show
        if ((SECONDS > end)); then
            remark "ended after $LIMIT_MINUTES minutes: $*"
            end_job
        fi
        sleep 0.5
    done
    wait "$job" || status=$?
    job=
    show
    return "$status"
}

# beside NAME COMMAND...: runs it in the background, with what the other steps leave of the processors. `together NAME` waits for it.
beside() {
    local name=$1
    shift
    : >"$log.$name"
    set -m
    (
        renice -n 19 -p "$BASHPID" >/dev/null
        status=0
        "$@" >"$log.$name" 2>&1 </dev/null || status=$?
        echo "$status" >"$log.$name.status"
    ) &
    beside_jobs+=" $!"
    set +m
}

together() {
    until [[ -s $log.$1.status ]]; do sleep 0.5; done
    cat "$log.$1"
    return "$(<"$log.$1.status")"
}

# step NAME "RUNNER ..." TITLE COMMAND...
step() {
    local name=$1 runners=$2 title=$3 begin=$SECONDS status=0 counted=
    shift 3
    is_wanted "$name" || return 0
    printf '\n=== %s: %s\n' "$name" "$title"
    run "$@" || status=$?
    # shellcheck disable=SC2086 # a list of words
    count "$status" $runners
    printf -- '--- %s: %s in %d s\n' "$name" "$counted" "$((SECONDS - begin))"
    if ((status != 0)); then
        remarks+=("FAILED: step $name (run it alone: ./test.sh $name)")
    fi
    return "$status"
}

finish() {
    printf '\n'
    if ((${#remarks[@]})); then
        printf '%s\n' "${remarks[@]}"
    fi
    printf 'took %d min %d s\n' "$((SECONDS / 60))" "$((SECONDS % 60))"
    echo "$passed passed, $failed failed, $skipped skipped"
    ((failed == 0)) || exit 1
    exit 0
}

# ---- what it takes ----

is_node_good() {
    has node && has npm &&
        node -e "const [a, b] = process.versions.node.split('.').map(Number);
                 process.exit(a > $NODE_MAJOR || (a === $NODE_MAJOR && b >= $NODE_MINOR) ? 0 : 1)"
}

# The same places as in web-ui/e2e/browser.mjs.
has_chromium() {
    local path
    [[ -n ${CHROMIUM:-} ]] && [[ -x $CHROMIUM ]] && return 0
    for path in /usr/bin/chromium /usr/bin/chromium-browser /usr/bin/google-chrome /usr/bin/google-chrome-stable \
        /snap/bin/chromium '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome'; do
        [[ -x $path ]] && return 0
    done
    return 1
}

# Debian packages for what is not there.
install_packages() {
    local packages=()
    has cc || packages+=(gcc libc6-dev)
    has c++ || packages+=(g++)
    # The headers are compiled with each compiler that an author may have.
    has gcc || packages+=(gcc)
    has clang || packages+=(clang)
    # What a project in C is built with.
    has make || packages+=(make)
    has pkg-config || packages+=(pkg-config)
    # Windows resource DLLs: Wine runs them, mingw compiles those of the tests and links resmon.exe.
    has wine || packages+=(wine wine64)
    has x86_64-w64-mingw32-gcc || packages+=(gcc-mingw-w64-x86-64 mingw-w64-x86-64-dev)
    has x86_64-w64-mingw32-g++ || packages+=(g++-mingw-w64-x86-64)
    has ps || packages+=(procps)
    # Nodes on machines of their own, which are network namespaces.
    has ip || packages+=(iproute2)
    has nft || packages+=(nftables)
    has tcpdump || packages+=(tcpdump)
    has arping || packages+=(iputils-arping)
    has curl || packages+=(curl)
    has openssl || packages+=(openssl)
    has gdb || packages+=(gdb)
    if is_wanted bench; then
        has crm_simulate || packages+=(pacemaker-cli-utils)
        if ((!${#measured[@]})); then
            has etcd || packages+=(etcd-server)
            has corosync || packages+=(corosync)
            has pacemakerd || packages+=(pacemaker)
        fi
    fi
    # Clients of the cluster protocol that are not ours.
    has smbtorture || packages+=(samba-testsuite)
    has rpcclient || packages+=(smbclient)
    # The server behind the type File Server. Not everybody's PATH has it.
    [[ -x /usr/sbin/smbd ]] || has smbd || packages+=(samba)
    if ! has node || ! has npm; then packages+=(nodejs npm); fi
    has_chromium || packages+=(chromium)
    ((${#packages[@]})) || return 0
    if ! has apt-get || [[ $(id -u) != 0 ]]; then
        echo "not installed, because that needs apt-get and root: ${packages[*]}"
        return 0
    fi
    echo "installing ${packages[*]}"
    export DEBIAN_FRONTEND=noninteractive
    apt-get update -qq >/dev/null || echo "apt-get update failed"
    apt-get install -qq -y --no-install-recommends "${packages[@]}" >/dev/null || echo "apt-get install failed"
}

tools() {
    printf '=== tools\n'
    if ! has cargo; then
        remark "MISSING: cargo: install Rust 1.89 or newer with rustup (rust-lang.org, Install), then open a new shell"
        failed=$((failed + 1))
        finish
    fi
    # The lints need only these; the rest is installed while they run.
    if has cc && has node && has npm; then
        install_packages &
        installer=$!
    else
        install_packages
    fi
    if has rustup; then
        cargo fmt --version >/dev/null 2>&1 || rustup component add rustfmt || true
        cargo clippy --version >/dev/null 2>&1 || rustup component add clippy || true
        rustup target add x86_64-pc-windows-gnu wasm32-unknown-unknown || true
        if is_wanted clippy || is_wanted doc; then rustup target add "$ARM_MUSL" || true; fi
        if is_wanted targets; then rustup target add "$MACOS" || true; fi
    fi
    has cc || missing "a C compiler" "install gcc or clang; the examples in C and the headers are compiled by tests"
    cargo --version
    if is_node_good; then echo "node $(node --version)"; fi
    if cargo nextest --version >/dev/null 2>&1; then
        has_nextest=yes
        cargo nextest --version | head -n 1
    else
        has_nextest=no
        echo "cargo-nextest is not there; cargo test is used instead"
    fi
}

tools_of_tests() {
    [[ -z $installer ]] || wait "$installer" || true
    is_wanted system || is_wanted tests || return 0
    has wine || missing "Wine" "install it (packages wine and wine64); Windows resource DLLs are tested under it"
    has x86_64-w64-mingw32-gcc || missing "mingw" "install gcc-mingw-w64-x86-64 and g++-mingw-w64-x86-64"
    has clang || missing "clang" "install it (package clang); the headers for C are compiled with it, with gcc and with mingw"
    has_chromium || missing "chromium" "install it, or set CHROMIUM to its path; the dashboard is tested in it"
}

# ---- the steps ----

check_format() { cargo fmt --all --check -- --color never; }

check_web() {
    cd web-ui
    { [[ node_modules/.package-lock.json -nt package-lock.json ]] || npm ci; } && npm run check && npm test || return
    # The build of the service makes the page, too. Making it again would compile everything again that contains it.
    if [[ ! -f dist/index.html || -n $(find src index.html vite.config.ts -newer dist/index.html -print -quit) ]]; then
        npm run build
    fi
}

# Whether Rust's standard library for this system is there.
has_std() { [[ -n $(ls "$(rustc --print target-libdir --target "$1")" 2>/dev/null) ]]; }

# as_for TARGET COMMAND...: what cargo only checks for another system takes no tools of it: `true` stands in for its C compiler.
as_for() { CARGO_BUILD_TARGET=$1 TARGET_CC=true TARGET_AR=true "${@:2}"; }

# Without that system's standard library, this one is what is looked at.
on_arm() { if has_std "$ARM_MUSL"; then as_for "$ARM_MUSL" "$@"; else "$@"; fi; }

check_lints() { on_arm cargo clippy --release --locked --workspace --all-targets -- -D warnings; }

# With the features and the compiler of the lints, so that what they have checked is not checked again.
check_doc() {
    local driver
    driver=$(rustc --print sysroot)/bin/clippy-driver
    if [[ -x $driver ]]; then
        export RUSTC_WORKSPACE_WRAPPER=$driver CLIPPY_ARGS=-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__
    fi
    export RUSTDOCFLAGS="-D warnings"
    on_arm cargo doc --release --locked --workspace --no-deps --lib --examples \
        --bin '[!r]*[!z]' # not resmon and wolfden-fuzz, whose libraries have the same names
}

check_targets() { as_for "$MACOS" cargo check --release --locked -p cluster-svc -p clusapi -p resutils; }

# run_tests [FILTER]: what nextest is to run, everything without one. Where the system allows it, each test has a network of its own:
# labs run side by side, and storms beside them. Everything is built with the same features, once.
run_tests() {
    local runner threads=1 filter=${1:-all()}
    if unshare --net ip link set lo up 2>/dev/null; then
        runner=CARGO_TARGET_$(rustc -vV | sed -n 's/^host: //p' | tr 'a-z-' 'A-Z_')_RUNNER
        export "$runner=$PWD/tests/own-network"
        # Five labs, and storms with what these leave of the processors.
        threads=9
    fi
    cargo build --release --locked --workspace --all-targets || return
    export WOLFDEN_BUILT=$PWD/target/release # for tests that load libraries of the workspace
    # Tests build it when it is not there, and wait for each other meanwhile.
    if has wine && has x86_64-w64-mingw32-gcc; then target/release/xtask windows --release >/dev/null || return; fi
    echo "storms: $WOLFDEN_SEEDS seeds of each kind"
    cargo nextest run --release --locked --workspace --no-tests fail --status-level slow --final-status-level slow \
        --test-threads "$threads" -E "$filter"
}

# One after the other, without nextest.
run_plainly() { cargo test --release --locked --workspace --tests --no-fail-fast; }

# Every reader of bytes from outside, for so long; a find prints the line that repeats it.
# Built with everything: for one program alone cargo would choose other features, and compile what is below it again.
check_fuzz() {
    cargo build --release --locked --workspace --all-targets &&
        target/release/wolfden-fuzz --seconds "$WOLFDEN_FUZZ_SECONDS"
}

has_miri() { cargo +nightly miri --version >/dev/null 2>&1; }

# The door between Rust and the C interface, alone and through whole lives of resources. Handles cross the ABI as numbers, so
# provenance is permissive. The tests of control codes go through the same door and would double the time.
check_miri() {
    MIRIFLAGS=-Zmiri-permissive-provenance cargo +nightly miri test --locked -p resapi --lib --test all -- --skip controls::
}

tools
step fmt check "formatting" check_format || true
# It needs one processor and a folder of its own.
if is_wanted miri; then
    has_miri || { has rustup && rustup component add miri rust-src --toolchain nightly >/dev/null 2>&1; } || true
    if has_miri; then beside miri check_miri; fi
fi
if { is_wanted clippy || is_wanted doc; } && ! has_std "$ARM_MUSL"; then
    missing "Rust's standard library for $ARM_MUSL" "rustup target add $ARM_MUSL; the lints look at this system instead"
fi
step clippy check "lints; a warning is an error; Linux on ARM and musl are checked with it" check_lints || true
step doc check "documentation; a warning is an error" check_doc || true
tools_of_tests
# With the tests, so that every library is built once.
if ! step build check "everything in the release profile" cargo build --release --locked --workspace --all-targets; then
    remark "nothing else can be tested, because it does not build"
    finish
fi
# The next step needs one processor.
if is_wanted targets && has_std "$MACOS"; then beside targets check_targets; fi
# After the build, which makes the simulator that the page contains.
if ! is_wanted web; then
    :
elif is_node_good; then
    step web vitest "the dashboard: types, unit tests, build" check_web || true
else
    missing "Node.js $NODE_MAJOR.$NODE_MINOR or newer with npm" \
        "install it (nodejs.org, or your system's packages); without it the dashboard is neither built nor tested"
fi
if ! is_wanted targets; then
    :
elif [[ -e $log.targets ]]; then
    step targets check "macOS: the compiler has no objection" together targets || true
else
    missing "Rust's standard library for $MACOS" "rustup target add $MACOS"
fi
readonly STORMS='test(/^(storms|sabotage|replica_seeds)::/)'
if [[ $has_nextest == yes ]]; then
    step tests "nextest browser" "each part, storms, the whole system: processes, libraries, faults, browser" run_tests || true
    step units nextest "tests of each part" run_tests "not (package(wolfden-tests) or $STORMS)" || true
    step storms nextest "storms: seeds in which no promise may break" run_tests "$STORMS" || true
    step system "nextest browser" "the whole system" run_tests 'package(wolfden-tests)' || true
elif is_wanted tests || is_wanted units || is_wanted storms || is_wanted system; then
    wanted+=(tests)
    step tests "cargo browser" "all tests, one after the other, because cargo-nextest is not there" run_plainly || true
fi
step fuzz check "bounded fuzzing: $WOLFDEN_FUZZ_SECONDS s for each reader of bytes from outside" check_fuzz || true
step doctest cargo "examples in the documentation" cargo test --release --locked --workspace --doc --no-fail-fast || true
if is_wanted miri; then
    if [[ -e $log.miri ]]; then
        step miri cargo "the door to foreign code under Miri" together miri || true
    else
        remark "MISSING: Miri: rustup toolchain install nightly --component miri,rust-src. THE DOOR TO FOREIGN CODE WAS NOT CHECKED."
        skipped=$((skipped + 1))
    fi
fi
if ! is_wanted bench; then
    :
elif has crm_simulate; then
    step bench check "no slower than before, beside programs that do the same" \
        cargo xtask bench --quick ${measured[@]+"${measured[@]}"} || true
else
    missing "crm_simulate" "install it (package pacemaker-cli-utils); without it nothing tells whether simulated failovers have become slower"
fi
finish
