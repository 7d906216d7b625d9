# `write N` appends a number, and succeeds once enough replicas have it. `read` prints all numbers.
redis() { redis-cli -e -h "$WOLFDEN_ADDRESS" "$@"; }

case $1 in
    write)
        # WAIT counts the replicas that have the earlier writes of the same connection.
        set -- $(printf 'rpush numbers %s\nwait %s 500\n' "$2" "$Replicas" | redis)
        test $# = 2 && test "$2" -ge "$Replicas" ;;
    read) redis lrange numbers 0 -1 ;;
esac
