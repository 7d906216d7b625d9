//! Complete commands against a fixture cluster: their output and effects.

use std::cell::RefCell;
use std::io::Write;
use std::rc::Rc;

use clap::Parser;
use expect_test::{Expect, expect};
use wolfden_server::fake_cluster::{FakeBackend, TOKEN, TestServer, run_async};
use wolfden_test_support::wait::holds_within;

use crate::args::Cluster;
use crate::error::{error_text, exit_code};
use crate::session::Session;
use crate::{execute, to_current_syntax};

/// A writer that captures output.
#[derive(Clone, Default)]
pub(crate) struct CapturedOutput(pub(crate) Rc<RefCell<Vec<u8>>>);

impl Write for CapturedOutput {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.borrow_mut().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Runs the command lines in order on a new fake cluster and compares the transcript.
fn check(lines: &[&[&str]], expected: Expect) {
    check_on(&FakeBackend::new(), lines, expected);
}

/// Like `check`, on the given cluster.
pub(super) fn check_on(fake: &std::sync::Arc<FakeBackend>, lines: &[&[&str]], expected: Expect) {
    expected.assert_eq(&run_lines(fake, lines));
}

/// Runs the command lines and returns a transcript: each line with its output, or its exit code and
/// error.
pub(crate) fn run_lines(fake: &std::sync::Arc<FakeBackend>, lines: &[&[&str]]) -> String {
    let mut transcript = String::new();
    run_async(async {
        let server = TestServer::start(fake).await;
        for line in lines {
            let args = to_current_syntax(line.iter().map(Into::into).collect())
                .expect("a valid command line");
            let argv = std::iter::once("cluster".into()).chain(args);
            let cluster = Cluster::try_parse_from(argv).expect("a valid command line");
            let captured = CapturedOutput::default();
            let session = Session::with_token(
                &server.url,
                TOKEN.to_owned(),
                &cluster.common,
                Box::new(captured.clone()),
            )
            .expect("a valid address");
            let result = execute(&session, cluster.command).await;
            transcript.push_str(&format!("$ cluster {}\n", line.join(" ")));
            transcript.push_str(&String::from_utf8_lossy(&captured.0.borrow()));
            if let Err(error) = result {
                transcript.push_str(&format!("[{}] {}\n", exit_code(&error), error_text(&error)));
            }
        }
    });
    // .reg text has CRLF line endings, which the expected text in a source file cannot contain.
    transcript.replace('\r', "")
}

#[test]
fn read_only_commands_print_the_cluster_state() {
    check(
        &[
            &["status"],
            &["node", "list"],
            &["group", "list"],
            &["group", "list", "--node", "n2"],
            &["resource", "list", "--group", "web"],
            &["quorum", "show"],
            &["restype", "list"],
            &["group", "placement", "Web"],
            &["group", "owners", "Web"],
            &["resource", "depend", "Web Site"],
            &["resource", "owners", "Web Site"],
            &["resource", "params", "Web IP"],
            &["resource", "params", "*"],
        ],
        expect![[r#"
            $ cluster status
            Cluster TEST: quorum (NodeMajority). Answered by n1.

            Node ID State Groups
            ---- -- ----- ------
            n1   1  Up    Available Storage, Cluster Group, Web
            n2   2  Up
            n3   3  Up

            Group, Resource   State   OwnerNode Type
            ---------------   -----   --------- ----
            Available Storage Offline n1
            Cluster Group     Offline n1
            Web               Offline n1
              Web IP          Offline           IP Address          it is set to stay offline: its own PersistentState is 0
              Web Site        Offline           Generic Application it is set to stay offline: its own PersistentState is 0
            $ cluster node list
            Name ID State Version
            ---- -- ----- -------
            n1   1  Up    0.1.0
            n2   2  Up    0.1.0
            n3   3  Up    0.1.0
            $ cluster group list
            Name              OwnerNode State
            ----              --------- -----
            Available Storage n1        Offline
            Cluster Group     n1        Offline
            Web               n1        Offline
            $ cluster group list --node n2
            Name OwnerNode State
            ---- --------- -----
            $ cluster resource list --group web
            Name     State   OwnerGroup ResourceType
            ----     -----   ---------- ------------
            Web IP   Offline Web        IP Address
            Web Site Offline Web        Generic Application
            $ cluster quorum show
            Cluster QuorumResource QuorumType
            ------- -------------- ----------
            TEST                   NodeMajority

            Voter NodeWeight DynamicWeight Vote State
            ----- ---------- ------------- ---- -----
            n1    1          1             1    Up
            n2    1          1             1    Up
            n3    1          1             1    Up

            The cluster has quorum.
            3 votes are counted: n1, n2 and n3.
            Quorum requires 2 of 3 (more than half). Votes present: 3. Quorum is kept.
            If n1, n2 or n3 fails next, the cluster keeps running. After that, 1 vote is counted and 1 needed.
            The cluster can tolerate the loss of 1 vote at a time.
            $ cluster restype list
            Name                DisplayName
            ----                -----------
            File Share Witness  File Share Witness
            Generic Application Generic Application
            IP Address          IP Address
            Network Name        Network Name
            Physical Disk       Physical Disk
            $ cluster group placement Web
            A resource failure can move the group to n3, subject to the restart policy and FailoverThreshold.
            To see where it goes if its node fails, run: cluster what-if "kill NODE"

            Node Verdict
            ---- -------
            n3   chosen because it is the next available preferred owner
            n2   possible
            $ cluster group owners Web
            ClusterObject OwnerNodes
            ------------- ----------
            Web           {n1, n3}
            $ cluster resource depend Web Site
            Resource DependencyExpression
            -------- --------------------
            Web Site ([Web IP])
            $ cluster resource owners Web Site
            ClusterObject OwnerNodes
            ------------- ----------
            Web Site      {n1, n2, n3}
            $ cluster resource params Web IP
            Object Name    Value       Type   Default
            ------ ----    -----       ----   -------
            Web IP Address 127.77.0.10 REG_SZ
            $ cluster resource params *
            Object   Name        Value       Type      Default
            ------   ----        -----       ----      -------
            Web IP   Address     127.77.0.10 REG_SZ
            Web Site CommandLine             REG_SZ
            Web Site Port        80          REG_DWORD 80
            Web Site Starts      0           REG_DWORD 0       read-only
        "#]],
    );
}

#[test]
fn waiting_for_a_drain_fails_if_a_group_stays_unless_it_is_forced() {
    let fake = FakeBackend::new();
    run_lines(
        &fake,
        &[
            &["resource", "remove-owner", "Web Site", "n2"],
            &["resource", "remove-owner", "Web Site", "n3"],
            &["group", "online", "Web", "--wait"],
        ],
    );
    let drain = run_lines(&fake, &[&["node", "pause", "n1", "--drain", "--wait"]]);
    assert!(
        drain.contains("[1] 'n1' is paused, but its drain failed. Remaining groups: Web."),
        "{drain}"
    );
    let forced = run_lines(
        &fake,
        &[&["node", "pause", "n1", "--drain", "--force", "--target", "n2", "--wait"]],
    );
    assert!(!forced.contains("[1]"), "{forced}");
    let online = run_lines(&fake, &[&["group", "online", "Web", "--wait"]]);
    let reason = "Node 'n2' is not a possible owner of 'Web Site', and no other node can host";
    assert!(online.contains(reason), "{online}");
}

#[test]
fn empty_available_storage_says_why_it_is_not_online() {
    let lines: &[&[&str]] = &[&["group", "online", "Available Storage", "--wait"]];
    let text = run_lines(&FakeBackend::new(), lines);
    let reason = "[1] 'Available Storage' ended in state Offline: it has no resources";
    assert!(text.contains(reason), "{text}");
}

#[test]
fn existing_file_share_witness_is_given_the_new_folder() {
    let fake = FakeBackend::with_storage();
    let set = run_lines(
        &fake,
        &[&["quorum", "set", "--file-share-witness", "/srv/share", "--wait", "0"]],
    );
    assert!(set.contains("NodeAndFileShareMajority"), "{set}");
    let parameters = run_lines(&fake, &[&["resource", "params", "Share"]]);
    assert!(parameters.contains("/srv/share"), "{parameters}");
}

#[test]
fn changes_print_the_resulting_state() {
    check(
        &[
            &["group", "online", "Web", "--wait"],
            &["group", "Web", "/moveto:n3", "/wait:5"],
            &["res", "Web Site", "/offline"],
            &["names"],
            &["node", "pause", "n3", "--drain", "--wait"],
            &["node", "list"],
            &["group", "set", "Web", "Priority=3000", "AntiAffinityClassNames=a,b"],
            &["registry", "get", "Resources\\00000000-0000-0000-0000-000000000011\\Parameters"],
            &["registry", "set", "Test", "list", "a;b", "--type", "REG_MULTI_SZ"],
            &["registry", "get", "Test", "LIST"],
            &["registry", "export", "Test"],
            &["resource", "params", "Web Site", "Port=8080"],
            &["resource", "restart", "Web Site"],
            &["group", "delete", "Web", "--force"],
        ],
        expect![[r#"
            $ cluster group online Web --wait
            Name OwnerNode State
            ---- --------- -----
            Web  n1        Online
            $ cluster group Web /moveto:n3 /wait:5
            Group                Node            Status
            -------------------- --------------- ------
            Web                  n3              Online
            $ cluster res Web Site /offline
            Resource             Group                Node            Status
            -------------------- -------------------- --------------- ------
            Web Site             Web                  n3              Offline
            $ cluster names
            Name Addresses OwnerNode Resource
            ---- --------- --------- --------
            $ cluster node pause n3 --drain --wait
            Name ID State  Version
            ---- -- -----  -------
            n3   3  Paused 0.1.0
            $ cluster node list
            Name ID State  Version
            ---- -- -----  -------
            n1   1  Up     0.1.0
            n2   2  Up     0.1.0
            n3   3  Paused 0.1.0
            $ cluster group set Web Priority=3000 AntiAffinityClassNames=a,b
            Name                   Value Type
            ----                   ----- ----
            AntiAffinityClassNames a, b  REG_MULTI_SZ
            Priority               3000  REG_DWORD
            $ cluster registry get Resources\00000000-0000-0000-0000-000000000011\Parameters
            Resources\00000000-0000-0000-0000-000000000011\Parameters, changed 2026-01-31T12:00:00.000Z

            Name    Type   Value
            ----    ----   -----
            Address REG_SZ 127.77.0.10

            $ cluster registry set Test list a;b --type REG_MULTI_SZ
            Done.
            $ cluster registry get Test LIST
            a, b
            $ cluster registry export Test
            Windows Registry Editor Version 5.00

            [HKEY_LOCAL_MACHINE\Cluster\Test]
            "list"=hex(7):61,00,00,00,62,00,00,00,00,00

            $ cluster resource params Web Site Port=8080
            Object   Name Value Type      Default
            ------   ---- ----- ----      -------
            Web Site Port 8080  REG_DWORD 80
            The properties are stored; the resource uses them the next time it comes online (5024 ERROR_RESOURCE_PROPERTIES_STORED).
            $ cluster resource restart Web Site
            Name     State  OwnerGroup ResourceType
            ----     -----  ---------- ------------
            Web Site Online Web        Generic Application
            $ cluster group delete Web --force
            Done.
        "#]],
    );
}

#[test]
fn quorum_is_shown_explained_and_set() {
    check_on(
        &FakeBackend::with_witness(),
        &[
            &["quorum", "show"],
            &["quorum", "explain"],
            &["status"],
            &["/quorum:Share", "/path:Log", "/wait:0"],
            &["quorum", "set", "-NodeMajority"],
            &["node", "properties", "n1", "NodeWeight=0"],
        ],
        expect![[r#"
            $ cluster quorum show
            Cluster QuorumResource QuorumType
            ------- -------------- ----------
            TEST    Disk 1         NodeAndDiskMajority

            Voter                 NodeWeight DynamicWeight Vote State
            -----                 ---------- ------------- ---- -----
            n1                    1          1             1    Up
            n2                    1          1             1    Up
            n3                    1          0             0    Up     (vote removed to keep the total odd)
            Disk 1 (disk witness)            1             1    Online (votes on n1, epoch 4)

            The cluster has quorum.
            3 votes are counted: n1, n2 and the disk witness.
            Not currently voting: n3 (vote removed to keep the total odd).
            Quorum requires 2 of 3 (more than half). Votes present: 3. Quorum is kept.
            If n1, n2, n3 or the disk witness fails next, the cluster keeps running. After that, 3 votes are counted and 2 needed.
            The cluster can tolerate the loss of 1 vote at a time.
            $ cluster quorum explain
            3 votes are counted: n1, n2 and the disk witness.
            Not currently voting: n3 (vote removed to keep the total odd).
            Quorum requires 2 of 3 (more than half). Votes present: 3. Quorum is kept.

            To see what a failure would do, use `cluster what-if` or `cluster validate`.
            $ cluster status
            Cluster TEST: quorum (NodeAndDiskMajority). Answered by n1.

            Node ID State Groups
            ---- -- ----- ------
            n1   1  Up    Available Storage, Cluster Group, Storage, Web (node owns the witness resource)
            n2   2  Up
            n3   3  Up                                                   (node has no vote)

            Group, Resource   State   OwnerNode Type
            ---------------   -----   --------- ----
            Available Storage Offline n1
            Cluster Group     Offline n1
            Storage           Online  n1
              Disk 1          Online            Physical Disk
              Share           Online            File Share Witness
            Web               Offline n1
              Web IP          Offline           IP Address          it is set to stay offline: its own PersistentState is 0
              Web Site        Offline           Generic Application it is set to stay offline: its own PersistentState is 0
            $ cluster /quorum:Share /path:Log /wait:0
            Cluster QuorumResource QuorumType
            ------- -------------- ----------
            TEST    Share          NodeAndFileShareMajority

            Voter                      NodeWeight DynamicWeight Vote State
            -----                      ---------- ------------- ---- -----
            n1                         1          1             1    Up
            n2                         1          1             1    Up
            n3                         1          0             0    Up     (vote removed to keep the total odd)
            Share (file share witness)            0             0    Online (not voting; not usable)

            The cluster has quorum.
            2 votes are counted: n1 and n2.
            Not currently voting: n3 (vote removed to keep the total odd), the file share witness (not usable).
            Quorum requires 2 of 2 (more than half). Votes present: 2. Quorum is kept.
            If n3 fails next, the cluster keeps running. After that, 1 vote is counted and 1 needed.
            If n1 or n2 fails next, the cluster stops.
            The cluster cannot currently tolerate the loss of any vote.
            The cluster is about to give node 'n3' a vote.
            [1] the request was accepted, but has not finished after 0 seconds: the votes are still changing (code 997 ERROR_IO_PENDING)
            $ cluster quorum set -NodeMajority
            Cluster QuorumResource QuorumType
            ------- -------------- ----------
            TEST                   NodeMajority

            Voter NodeWeight DynamicWeight Vote State
            ----- ---------- ------------- ---- -----
            n1    1          1             1    Up
            n2    1          1             1    Up
            n3    1          0             0    Up    (vote removed to keep the total odd)

            The cluster has quorum.
            2 votes are counted: n1 and n2.
            Not currently voting: n3 (vote removed to keep the total odd).
            Quorum requires 2 of 2 (more than half). Votes present: 2. Quorum is kept.
            If n3 fails next, the cluster keeps running. After that, 1 vote is counted and 1 needed.
            If n1 or n2 fails next, the cluster stops.
            The cluster cannot currently tolerate the loss of any vote.
            The cluster is about to give node 'n3' a vote.
            The votes are still changing. Run `cluster quorum show` to check them.
            $ cluster node properties n1 NodeWeight=0
            Name       Value Type
            ----       ----- ----
            NodeWeight 0     REG_DWORD
        "#]],
    );
}

#[test]
fn invalid_quorum_arguments_are_refused() {
    check_on(
        &FakeBackend::with_storage(),
        &[
            &["quorum", "set"],
            &["quorum", "set", "--disk-only", "Share"],
            &["quorum", "set", "--resource", "Web IP"],
            &["quorum", "set", "--path", "MSCS"],
            &["node", "start", "n1", "-FQ"],
            &["node", "start", "n1", "--clear-quarantine"],
            &["node", "start", "n9", "--clear-quarantine"],
        ],
        expect![[r#"
            $ cluster quorum set
            [2] specify a quorum model, for example `cluster quorum set --node-and-disk-majority DISK` or `--node-majority`; see `cluster quorum set --help`
            $ cluster quorum set --disk-only Share
            [1] 'Share' is not a storage resource (its class is not CLUS_RESCLASS_STORAGE), and this model needs a disk. Use NodeAndFileShareMajority with it, or another resource. (code 5025 ERROR_NOT_QUORUM_CLASS)
            $ cluster quorum set --resource Web IP
            [1] 'Web IP' cannot be the quorum resource: its type has no Arbitrate (CLUS_CHAR_QUORUM). Use a Physical Disk or a File Share Witness; online are: Disk 1, Share. (code 5021 ERROR_NOT_QUORUM_CAPABLE)
            $ cluster quorum set --path MSCS
            [87] NodeMajority has no witness: leave QuorumResource and Path out, or choose another QuorumType. (code 87 ERROR_INVALID_PARAMETER)
            $ cluster node start n1 -FQ
            [2] This is the address of a node, not of a lab. Faults can be injected at the address that `cluster demo` or `cluster up` printed. Nodes on several machines are started by `cluster start` or `cluster node start NAME` on one of those machines, without --cluster. (code 2 ERROR_FILE_NOT_FOUND)
            $ cluster node start n1 --clear-quarantine
            Cleared the quarantine state of n1.
            $ cluster node start n9 --clear-quarantine
            [1] There is no node 'n9'. There are: n1, n2, n3. (code 5042 ERROR_CLUSTER_NODE_NOT_FOUND)
        "#]],
    );
}

#[test]
fn refusals_include_a_hint_and_the_error_code() {
    check(
        &[
            &["group", "show", "Nope"],
            &["group", "delete", "Web"],
            &["group", "set", "Web", "Priority=9000"],
            &["group", "set", "Web", "Priority=high"],
            &["resource", "create", "X", "--group", "Web", "--type", "Nope"],
            &["resource", "params", "Web Site", "Port=70000"],
            &["resource", "maintenance", "Web Site", "on"],
            &["registry", "get", "Test"],
            &["registry", "get", "Groups", "Nope"],
            &["lab", "show"],
            &["resource", "control", "Web IP", "many"],
        ],
        expect![[r#"
            $ cluster group show Nope
            [1] There is no group 'Nope'. There are: Available Storage, Cluster Group, Web. (code 5013 ERROR_GROUP_NOT_FOUND)
            $ cluster group delete Web
            [145] Group 'Web' still has resources (Web IP, Web Site). Delete them first, or force the deletion. (code 145 ERROR_DIR_NOT_EMPTY)
            $ cluster group set Web Priority=9000
            [87] 'Priority' = 9000 is out of range; the valid range is 0 to 3000. (code 87 ERROR_INVALID_PARAMETER)
            $ cluster group set Web Priority=high
            [2] 'Priority': "high" is no REG_DWORD; write a number from 0 to 4294967295, or 0x and eight digits.
            $ cluster resource create X --group Web --type Nope
            [1] There is no resource type 'Nope'. There are: File Share Witness, Generic Application, IP Address, Network Name, Physical Disk. (code 5078 ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND)
            $ cluster resource params Web Site Port=70000
            [87] The resource library refused to set Port: no port is that high. Nothing was changed. (code 87 ERROR_INVALID_PARAMETER)
            $ cluster resource maintenance Web Site on
            [1] 'Web Site' does not support maintenance mode. Specify a disk. (code 1 ERROR_INVALID_FUNCTION)
            $ cluster registry get Test
            [2] There is no key 'Test' in the cluster registry. List its parent to see which keys exist. (code 2 ERROR_FILE_NOT_FOUND)
            $ cluster registry get Groups Nope
            [2] the key 'Groups' has no value 'Nope'; available values: none (code 2 ERROR_FILE_NOT_FOUND)
            $ cluster lab show
            [2] This is the address of a node, not of a lab. Faults can be injected at the address that `cluster demo` or `cluster up` printed. Nodes on several machines are started by `cluster start` or `cluster node start NAME` on one of those machines, without --cluster. (code 2 ERROR_FILE_NOT_FOUND)
            $ cluster resource control Web IP many
            [2] 'many' is not a control code for this kind of object. Specify a number or a name such as CLUSCTL_RESOURCE_GET_FLAGS or GET_FLAGS.
        "#]],
    );
}

#[test]
fn status_of_many_groups_is_sorted_and_shortens_only_the_list_of_a_node() {
    let names: Vec<String> =
        (0..20).map(|number| format!("A group with a long name {number}")).collect();
    let creations: Vec<[&str; 3]> = names.iter().map(|name| ["group", "create", name]).collect();
    let lines: Vec<&[&str]> =
        creations.iter().map(|line| &line[..]).chain([&["status"][..]]).collect();
    let transcript = run_lines(&FakeBackend::new(), &lines);
    let node_line = transcript.lines().find(|line| line.contains(" more"));
    assert!(node_line.is_some_and(|line| line.chars().count() <= 120), "{transcript}");
    assert!(!transcript.contains("...\n"), "{transcript}");
    let rows =
        names.iter().map(|name| transcript.rfind(&format!("\n{name} ")).expect("it has a row"));
    assert!(rows.is_sorted(), "{transcript}");
}

#[test]
fn wait_fails_if_the_group_does_not_come_online() {
    run_async(async {
        let fake = FakeBackend::new();
        fake.set_completes_calls(false);
        let server = TestServer::start(&fake).await;
        let line = ["cluster", "group", "online", "Web", "--wait", "0"];
        let cluster = Cluster::try_parse_from(line).expect("a valid command line");
        let session = Session::with_token(
            &server.url,
            TOKEN.to_owned(),
            &cluster.common,
            Box::new(std::io::sink()),
        );
        let session = session.expect("a valid address");
        let error = execute(&session, cluster.command).await.expect_err("it is not online");
        assert!(error.to_string().contains("997"), "{error}");
        assert_eq!(exit_code(&error), 1);
    });
}

#[test]
fn wait_also_waits_until_a_pending_resource_accepts_the_change() {
    let fake = FakeBackend::new();
    fake.set_completes_calls(false);
    let refused =
        run_lines(&fake, &[&["group", "online", "Web"], &["resource", "offline", "Web IP"]]);
    assert!(refused.contains("ERROR_INVALID_STATE"), "{refused}");

    let submitted_before = fake.submitted().len();
    let transcript = std::thread::scope(|scope| {
        let command =
            scope.spawn(|| run_lines(&fake, &[&["resource", "offline", "Web IP", "--wait"]]));
        // A second attempt shows that the first one was refused.
        let has_retried = holds_within(std::time::Duration::from_secs(60), || {
            fake.submitted().len() >= submitted_before + 2 || command.is_finished()
        });
        assert!(has_retried, "the command made no second attempt");
        fake.set_completes_calls(true);
        command.join().expect("the command does not panic")
    });
    assert!(transcript.contains("Web IP Offline"), "{transcript}");
}

#[test]
fn unreachable_cluster_is_reported_with_a_hint() {
    run_async(async {
        let listener =
            tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("loopback has a free port");
        let address = listener.local_addr().expect("it is bound").to_string();
        drop(listener);
        let cluster = Cluster::try_parse_from(["cluster", "--cluster", &address, "status"])
            .expect("a valid command line");
        let session =
            Session::new(&cluster.common, Box::new(std::io::sink())).expect("a valid address");
        let error =
            execute(&session, cluster.command).await.expect_err("nothing listens on the port");
        assert!(error.to_string().contains("cluster demo"), "{error}");
        for bad in ["ftp://x", "http://", "::"] {
            let cluster = Cluster::try_parse_from(["cluster", "--cluster", bad, "status"])
                .expect("a valid command line");
            let error = Session::new(&cluster.common, Box::new(std::io::sink()))
                .err()
                .map(|error| exit_code(&error));
            assert_eq!(error, Some(2), "{bad}");
        }
    });
}

#[test]
fn property_with_all_bits_set_is_shown_with_its_meaning() {
    let lines: &[&[&str]] = &[&["group", "create", "New"], &["group", "properties", "New"]];
    let output = run_lines(&FakeBackend::new(), lines);
    let threshold =
        output.lines().find(|line| line.starts_with("FailoverThreshold")).expect("it is listed");
    assert!(threshold.contains("(number of nodes - 1)"), "{output}");
}

#[test]
fn simulated_types_and_their_resources_are_labelled() {
    for (name, library, is_simulated) in [
        ("MSMQ", "clusres.dll", true),
        ("Vendor", "simulated.dll", true),
        ("MSMQ", "vendor.dll", false),
    ] {
        let fake = FakeBackend::new();
        fake.must_apply(wolfden_api::Operation::CreateType {
            name: name.to_owned(),
            display_name: name.to_owned(),
            dll_name: library.to_owned(),
            looks_alive_ms: 5_000,
            is_alive_ms: 60_000,
        });
        let lines: &[&[&str]] = &[
            &["restype", "list"],
            &["resource", "create", "New", "--group", "Web", "--type", name],
            &["resource", "show", "New"],
        ];
        let output = run_lines(&fake, lines);

        let has_line =
            |words: [&str; 3]| output.lines().any(|line| line.split_whitespace().eq(words));
        assert_eq!(has_line([name, name, "yes"]), is_simulated, "{output}");
        assert_eq!(has_line(["Simulated", ":", "true"]), is_simulated, "{output}");
    }
}
