//! A lab's nodes behave like separate machines, and its commands say where they do not.

use wolfden_test_requirements::requires;

use crate::platforms::run;

#[requires(namespaces, ip)]
#[test]
fn nodes_find_the_users_programs_but_keep_their_own_files() {
    run(&[r#"
        export HOME=$PWD/home
        mkdir -p home/opt project/bin
        cat >home/opt/server <<'END'
#!/bin/sh
echo $WOLFDEN_NODE | tee -a data >>~/data
echo $WOLFDEN_NODE: $(cat data ~/data) >>$1
trap 'exit 73' TERM
sleep 600 & wait
END
        chmod +x home/opt/server
        seen=$PWD/seen
        cd project
        cluster up --dir ../lab --nodes 2 --port 0 --detach
        # This program appears only after the lab has started.
        printf '#!/bin/sh\nexec %s/opt/server "$@"\n' "$HOME" >bin/start
        chmod +x bin/start
        cluster group create G
        cluster resource create R --group G --type 'Generic Application' --param "CommandLine=bin/start $seen"
        cluster group online G --node n1 --wait
        eventually grep -x 'n1: n1 n1' "$seen"
        cluster group move G n2 --wait
        eventually grep '^n2' "$seen"
        grep -x 'n2: n2 n2' "$seen"
        test ! -e data -a ! -e ~/data
        eventually grep 'the shutdown failed.*exit code 73' ../lab/n1/log/cluster.log
        cluster down"#]);
}
