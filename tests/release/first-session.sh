#!/usr/bin/env bash
# What a new user does with an installed Wolfden: the demo, and then the named parts against it.
#
#     first-session.sh [--within SECONDS] [failover] [c] [verifier] [powershell]
#
# --within limits the time until the demo is ready and has served its dashboard. `verifier` checks the library of `c`.
# `powershell` takes pwsh from /opt/pwsh (pwsh-folder.sh).
set -Eeuo pipefail
trap 'echo "first-session.sh, line $LINENO, failed: $BASH_COMMAND" >&2' ERR
limit_s=
if [[ ${1-} == --within ]]; then
    limit_s=$2
    shift 2
fi
cd "$(mktemp -d)"
work=$PWD

# Waits until a command succeeds, for three minutes at most.
eventually() {
    local deadline=$((SECONDS + 180))
    until "$@"; do
        ((SECONDS < deadline)) || { echo "never true: $*" && cat "$work/demo.log" && exit 1; } >&2
        sleep 0.1
    done
}
is_online_on() { [[ $(cluster group list) =~ $1\ +$2\ +Online ]]; }

start_demo() {
    local started_us=${EPOCHREALTIME/[.,]/} port elapsed_ms
    cluster demo --port 0 >demo.log 2>&1 &
    demo=$!
    eventually grep -qs Ctrl-C demo.log
    port=$(sed -nE 's|^dashboard: http://127.0.0.1:([0-9]+).*|\1|p' demo.log)
    exec 3<>"/dev/tcp/127.0.0.1/$port"
    printf 'GET / HTTP/1.0\r\nHost: 127.0.0.1:%s\r\nAuthorization: Bearer %s\r\n\r\n' "$port" "$(cluster token)" >&3
    grep -q 'src="./assets/' <&3
    exec 3<&-
    eventually is_online_on Web 'n[123]'
    elapsed_ms=$(((${EPOCHREALTIME/[.,]/} - started_us) / 1000))
    echo "figure: the demo had its dashboard, and Web online, after $elapsed_ms ms"
    [[ -z $limit_s ]] || ((elapsed_ms <= limit_s * 1000))
}

try_failover() {
    cluster group move Web n2 --wait
    cluster lab kill n2
    eventually is_online_on Web 'n[13]'
    cluster lab start n2
}

# The type fails over in virtual time, and then in the demo. Its Online writes a file, which shows that it has run.
try_c() {
    cluster restype new "Mail Box" --lang c
    make -C mail-box test
    cluster restype register "Mail Box" --dll "$work/mail-box/libmail-box.so"
    cluster group create Mail
    cluster resource create Box --group Mail --type "Mail Box" --param "Path=$work/box"
    cluster group online Mail --node n3 --wait 180
    eventually is_online_on Mail n3
    echo stale >box
    cluster lab kill n3
    eventually is_online_on Mail 'n[12]'
    eventually grep -qsx "Hello, cluster!" box
    cluster lab start n3
}

try_verifier() {
    cluster dll test mail-box/libmail-box.so --type "Mail Box" --property 'Path={dir}/box-{}'
}

# Nothing tells pwsh where the module is.
try_powershell() {
    eventually is_online_on Web 'n[123]'
    export PATH=/opt/pwsh/bin:/opt/pwsh:$PATH DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 POWERSHELL_TELEMETRY_OPTOUT=1
    # shellcheck disable=SC2016
    pwsh -NoProfile -NonInteractive -Command '
        $ErrorActionPreference = "Stop"
        Get-ClusterNode | Format-Table
        $target = if ((Get-ClusterGroup Web).OwnerNode -eq "n2") { "n1" } else { "n2" }
        Get-ClusterGroup Web | Move-ClusterGroup -Node $target | Format-Table
        Set-Content target $target'
    eventually is_online_on Web "$(<target)"
    # Here the stand-ins that protect the computer come first on the PATH.
    cluster pwsh --node n1 -NoProfile -Command '
        Get-ClusterGroup Web -ErrorAction Stop | Format-Table
        sh -c "command -v reboot" | Set-Content found'
    grep -q /FailoverClusters/bin/reboot found
}

start_demo
for part; do
    echo "== $part"
    "try_$part"
done
kill "$demo"
wait "$demo"
