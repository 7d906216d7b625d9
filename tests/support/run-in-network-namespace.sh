#!/bin/sh
# Runs a test in a network namespace of its own, so that several labs have the same ports and addresses at the same time.
# `cargo xtask ci` sets it as cargo's runner where that is allowed. Two exceptions: `cargo publish` needs the host's network to
# reach the registry, and tests in virtual time run at low priority, so that labs meet their deadlines.
case "$*" in
*::author_crates_can_be_published* | *--list*) exec "$@" ;;
esac
case "$CARGO_PKG_NAME" in
wolfden-analysis | wolfden-config | wolfden-engine | wolfden-sim) exec nice -n 19 "$@" ;;
esac
if [ "$(id -u)" = 0 ]; then
    exec unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
fi
# An ordinary user needs a user namespace too. Its capabilities are dropped before the test starts.
exec unshare --map-current-user --keep-caps --net \
    sh -c 'ip link set lo up && exec setpriv --inh-caps=-all --ambient-caps=-all "$@"' sh "$@"
