//! Files as Windows users save them, through the commands that read them.

use wolfden_test_requirements::requires;

use crate::cluster_files::HELPERS;
use crate::platforms::run;

/// `notepad FILE` saves standard input as UTF-16 with CRLF.
const NOTEPAD: &str = r#"
notepad() { { printf '\xff\xfe'; sed 's/$/\r/' | iconv -f UTF-8 -t UTF-16LE; } >"$1"; }
"#;

#[requires(namespaces, ip)]
#[test]
fn imported_listings_start_as_labs() {
    run(&[
        HELPERS,
        r#"
        listing() {
            printf 'Name  State Type\n----  ----- ----\nalpha Up    Node\nbeta  Up    Node\n\n'
            printf 'Name : %s\nOwnerGroup : %s\nResourceType : %s\nState : Online\n\n' "${@:2}"
            printf 'Cluster : SHOP\nQuorumResource : %s\n' "$1"
        }
        name=('Cluster Name' 'Cluster Group' 'Network Name')
        listing Vote Vote 'Cluster Group' 'File Share Witness' "${name[@]}" \
            IP 'Cluster Group' 'IP Address' IP2 'Cluster Group' 'IP Address' IP6 'Cluster Group' 'IPv6 Address' >share.txt
        listing Vote Vote 'Available Storage' 'Physical Disk' "${name[@]}" >disk.txt
        listing Vote Vote 'Cluster Group' 'Cloud Witness' Own 'Cluster Group' 'Distributed Network Name' \
            Data SQL 'Physical Disk' IP SQL 'IP Address' Name SQL 'Network Name' \
            Server SQL 'SQL Server' Agent SQL 'SQL Server Agent' >cloud.txt
        sed 1,/Cluster.Logs/d "$SOURCE/crates/wolfden-import/tests/exports/failover_cluster.log" >excerpt.log
        cp "$SOURCE/examples/exports/retail.reg" .

        for file in share.txt disk.txt cloud.txt excerpt.log retail.reg; do
            cluster import $file --output $file.toml
            up $file.toml --dir $file.lab --timing lab --wait
            cluster resource list | tee resources
            fails grep -E 'Failed|Offline|Pending' resources
            cluster down
        done"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn a_lab_keeps_every_value_and_prints_commands_that_work() {
    run(&[
        HELPERS,
        NOTEPAD,
        r#"
        notepad CLUSTER.TOML <<'END'
cluster.timing = "lab"
nodes = [{ name = "n1" }]
networks = [{ name = "Clients" }, { name = 'SQL$(touch ran) "B"' }]
resource_types = [{ name = "Notebook", library = "simulated.dll" }]
[[groups]]
name = "Job"
resources = [
  { name = "Script", type = "Generic Script", parameters.ScriptFilepath = "[[lab folder]]/shared/job.sh" },
  { name = "Note", type = "Notebook" },
]
[lab.files]
"job.sh" = """
#!/bin/sh
exit 0
"""
END
        up CLUSTER.TOML --dir lab --wait
        stored() { cluster registry get "Resources\\$(cluster resource show $1 --json | grep -m1 -oP '"Id": "\K[^"]+')\\Parameters"; }

        cluster resource params Note Bytes=text
        cluster resource params Note Bytes:BINARY=00ff 'Path:EXPAND_SZ=%TEMP%'
        stored Note | tee values
        grep 'Bytes.*BINARY' values; grep 'Path.*EXPAND_SZ' values
        fails cluster resource params Script ScriptFilepath:BINARY=00ff | grep 'cannot be set as REG_BINARY'
        cluster resource create Name --group Job --type 'Network Name' --param Name=HOST1 --param DnsName=shop
        stored Name | tee values
        grep -E '^Name .*HOST1' values; grep 'DnsName .*shop' values

        cluster lab cut network 'SQL$(touch ran) "B"' of n1 | grep -o 'cluster lab restore.*' >undo
        bash -e undo
        test ! -e ran
        fails cluster group move Job –wait | grep 'typographic dash'

        printf '#!/usr/bin/env bash\r\nexit 0\r\n' >windows.sh; chmod +x windows.sh
        cluster resource create Win --group Job --type 'Generic Script' --param ScriptFilepath=$PWD/windows.sh --property RestartAction=0
        fails cluster resource online Win --wait | grep 'Windows line endings'
        cluster down"#,
    ]);
}

#[requires(namespaces, ip)]
#[test]
fn mistakes_are_named_at_any_size() {
    run(&[
        HELPERS,
        NOTEPAD,
        r#"
        what_if() { cluster what-if "$1" --runs 1 kill n1; }
        printf 'nodes 2\nbegin\nexpect n1 Up' | notepad good.scenario
        cluster scenario run good.scenario
        printf 'nodes 2\ngroup “Web”\nbegin' >curly.scenario
        fails cluster scenario run curly.scenario | grep 'curly quotation mark'
        printf 'nodes = [{ name = “n1” }]' >curly.toml
        fails what_if curly.toml | grep 'curly quotation mark'
        printf 'nodes = [{ name = "n1" }]\n# caf\xe9' >ansi.toml
        fails what_if ansi.toml | grep 'line 2: this is not UTF-8'
        echo '{"cluster": {"properties": {"SameSubnetThreshold": 30}}, "ownr": 1}' >typo.json
        fails what_if typo.json | grep ownr
        echo '{"cluster": {"properties": {"Description": "a", "Description": "b"}}}' >twice.json
        fails what_if twice.json | grep 'duplicate key'
        truncate -s 1T huge.toml huge.log
        fails what_if huge.toml | grep 'the limit is 16 MiB'
        fails cluster import huge.log --output out.toml | grep 'the limit is 512 MiB'
        rm huge.*

        start='nodes = [{ name = "n1" }, { name = "n2" }]'
        { echo "$start"; printf '[[groups]]\nname = "G%s"\n' $(seq 1100)
          echo 'resources = [{ name = "R", type = "Generic Aplication" }]'; } >large.toml
        fails what_if large.toml | grep Aplication
        { echo "$start"; printf '[[groups]]\nname = "G"\n'
          for i in $(seq 300); do printf '[[groups.resources]]\nname = "R%s"\ntype = "T"\ndepends_on = "[R%s]"\n' $i $((i + 1)); done; } >chain.toml
        test "$(fails what_if chain.toml | grep -c 'deeper than 100')" = 1

        printf '%s\ngroups = [{ name = "%s" }]' "$start" "O'Brien" >name.toml
        cluster what-if name.toml --runs 1 cluster group move "O'Brien" >forecast
        fails grep refuses forecast
        printf 'Name : n1\nNodeWeight : 1\n\nstray text\n' >export.txt
        what_if export.txt 2>&1 | grep 'left out line 4 of export.txt'

        cluster study "kill n1" --nodes 3 --model node-majority --runs 2 --csv rows.csv --jsonl rows.jsonl
        for rows in rows.csv rows.jsonl; do
            head -c -1 $rows | notepad whole
            cluster study merge whole --csv merged.csv
            cmp merged.csv rows.csv
            head -c -2 $rows >cut
            cluster study merge cut >merged 2>&1 || true
            grep 'was cut off' merged
        done"#,
    ]);
}
