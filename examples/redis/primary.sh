#!/bin/sh
# Makes this node's Redis server the primary while the resource is online.
redis() { redis-cli -e -h "$WOLFDEN_NODE" "$@"; }

case $1 in
    Online)
        # The server starts together with its node.
        until redis ping >/dev/null 2>&1; do sleep 0.1; done
        redis replicaof no one ;;
    LooksAlive | IsAlive) test "$(redis role | head -n 1)" = master ;;
    Offline | Terminate) redis replicaof "$WOLFDEN_ADDRESS" 6379 ;;
esac
