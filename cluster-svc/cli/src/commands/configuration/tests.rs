//! `cluster export`, `apply` and `import`, against hand-made clusters.

use std::path::Path;

use expect_test::expect;

use super::import_to_file;
use crate::args::Import;
use crate::commands::tests::run_lines;
use wolfden_project::cluster_file::ClusterFile;
use wolfden_server::fake_cluster::FakeBackend;

/// A hand-written registry export in the format of a Windows cluster.
fn retail_export_path() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/exports/retail.reg")
}

fn path_in(folder: &tempfile::TempDir, name: &str) -> String {
    folder.path().join(name).display().to_string()
}

#[test]
fn exported_configuration_applies_to_another_cluster() {
    let folder = tempfile::tempdir().expect("a folder");
    let (source, target) = (FakeBackend::new(), FakeBackend::new());
    let [first, second, changes] =
        ["first.toml", "second.json", "changes.toml"].map(|name| path_in(&folder, name));
    let text = "[cluster]\nname = 'SHOP'\n\n[[groups]]\nname = 'Web'\n\
        properties = { Priority = 3000 }\n\n[[groups]]\nname = 'Mail'\n\
        preferred_owners = ['n2']\nproperties = { PersistentState = 1 }\n\n[[groups.resources]]\n\
        name = 'Mail IP'\ntype = 'IP Address'\n";
    std::fs::write(&changes, text).expect("written");
    let lines: [&[&str]; 4] = [
        &["apply", &changes, "--dry-run"],
        &["apply", &changes],
        &["apply", &changes],
        &["export", &first],
    ];
    let output = run_lines(&source, &lines);
    let folder_name = folder.path().display().to_string();
    expect![[r#"
        $ cluster apply ./changes.toml --dry-run
        ~ the cluster: Name: TEST -> SHOP
        + group 'Mail'
        ~ group 'Web': Priority: 2000 -> 3000
        + resource 'Mail IP': IP Address in group 'Mail'

        Nothing was changed.
        $ cluster apply ./changes.toml
        ~ the cluster: Name: TEST -> SHOP
        + group 'Mail'
        ~ group 'Web': Priority: 2000 -> 3000
        + resource 'Mail IP': IP Address in group 'Mail'

        Done.
        $ cluster apply ./changes.toml
        The cluster already matches the configuration.
        $ cluster export ./first.toml
        Written to ./first.toml.
    "#]]
    .assert_eq(&output.replace(&folder_name, "."));
    std::fs::write(&changes, "").expect("emptied");
    run_lines(&target, &[&["apply", &first], &["export", &second], &["export", &changes]]);
    let read = |path: &str| std::fs::read_to_string(path).expect("written by the command");
    assert_eq!(read(&changes), read(&first));
    assert_eq!(
        wolfden_config::Document::parse(&read(&second))
            .expect("JSON")
            .to_text(wolfden_config::Format::Toml),
        read(&first)
    );
}

#[test]
fn invalid_document_changes_nothing() {
    let folder = tempfile::tempdir().expect("a folder");
    let [unknown_field, out_of_range, windows_export] =
        ["odd.toml", "wrong.toml", "there.reg"].map(|name| path_in(&folder, name));
    std::fs::write(&unknown_field, "[[groups]]\nname = 'Web'\nprio = 3").expect("written");
    std::fs::write(
        &out_of_range,
        "[[groups]]\nname = 'Web'\nproperties = { Priority = 9000 }\n[[groups]]\nname = 'New'",
    )
    .expect("written");
    std::fs::copy(retail_export_path(), &windows_export).expect("copied");
    let lines: [&[&str]; 5] = [
        &["apply", &unknown_field],
        &["apply", &out_of_range, "--dry-run"],
        &["apply", &out_of_range],
        &["apply", &windows_export],
        &["group", "list"],
    ];
    let output = run_lines(&FakeBackend::new(), &lines);
    expect![[r#"
        $ cluster apply ./odd.toml
        [1] ./odd.toml: TOML parse error at line 3, column 1
          |
        3 | prio = 3
          | ^^^^
        unknown field `prio`, expected one of `name`, `type`, `owner`, `preferred_owners`, `depends_on`, `properties`, `parameters`, `resources`
        $ cluster apply ./wrong.toml --dry-run
        [2] ./wrong.toml:3: group 'Web': 'Priority' = 9000 is out of range; the valid range is 0 to 3000.
        $ cluster apply ./wrong.toml
        [2] ./wrong.toml:3: group 'Web': 'Priority' = 9000 is out of range; the valid range is 0 to 3000.
        $ cluster apply ./there.reg
        [1] ./there.reg: this file is a Windows cluster export; use `cluster import`
        $ cluster group list
        Name              OwnerNode State
        ----              --------- -----
        Available Storage n1        Offline
        Cluster Group     n1        Offline
        Web               n1        Offline
    "#]]
    .assert_eq(&output.replace(&folder.path().display().to_string(), "."));
}

#[test]
fn import_creates_the_roles_of_a_windows_export() {
    let export = retail_export_path().display().to_string();
    let fake = FakeBackend::new();
    let output = run_lines(
        &fake,
        &[&["import", &export], &["group", "list"], &["resource", "list", "--group", "RTLFS"]],
    );
    expect![[r#"
        $ cluster import retail.reg
        Outcome   Object                                        Detail
        -------   ------                                        ------
        Guessed   the dependencies of 7 resources               they are read from the key 'Dependencies', whose layout is not documented; check them
        LeftOut   values of Cluster                             LastBootTime: their meaning is unknown
        Guessed   the current owners                            Wolfden chooses a node for Available Storage, Cluster Group, price-service, RTLFS, SQL Server (STORES), till-gateway; add Get-ClusterGroup
        Secret    the cluster                                   Security Descriptor: not kept
        Secret    resource 'Cluster Name'                       CreatingDC, ObjectGUID, ResourceData: not kept
        Secret    resource 'RTLFS'                              ResourceData: not kept
        Secret    resource 'SQL Network Name (RTLSQL)'          ResourceData: not kept
        LeftOut   7 resource types                              no resource uses them
        Simulated resource type 'File Server'                   its resources are simulated; the type is called '... (simulated)' here
        Simulated resource type 'IP Address'                    its resources are simulated; the type is called '... (simulated)' here
        Simulated resource type 'Network Name'                  its resources are simulated; the type is called '... (simulated)' here
        Simulated resource type 'Physical Disk'                 its resources are simulated; the type is called '... (simulated)' here
        Simulated resource type 'SQL Server'                    its resources are simulated; the type is called '... (simulated)' here
        Simulated resource type 'Virtual Machine'               its resources are simulated; the type is called '... (simulated)' here
        Simulated resource type 'Virtual Machine Configuration' its resources are simulated; the type is called '... (simulated)' here
        Guessed   node 'RTL-SQL01'                              mapped to 'n1'
        Guessed   node 'RTL-SQL02'                              mapped to 'n2'
        Guessed   node 'RTL-SQL03'                              mapped to 'n3'
        LeftOut   the cluster                                   this cluster keeps its own name, properties, networks and quorum
        LeftOut   group 'Available Storage'                     it is part of the source cluster itself
        LeftOut   group 'Cluster Group'                         it is part of the source cluster itself

        + resource type 'File Server (simulated)'
            simulated.dll
            Description: not set -> Simulated; the real library is clusres.d...
        + resource type 'IP Address (simulated)'
            simulated.dll
            Description: not set -> Simulated; the real library is clusres.d...
        + resource type 'Network Name (simulated)'
            simulated.dll
            Description: not set -> Simulated; the real library is clusres.d...
        + resource type 'Physical Disk (simulated)'
            simulated.dll
            Description: not set -> Simulated; the real library is clusres.d...
        + resource type 'SQL Server (simulated)'
            simulated.dll
            Description: not set -> Simulated; the real library is sqsrvres....
        + resource type 'Virtual Machine (simulated)'
            simulated.dll
            Description: not set -> Simulated; the real library is vmclusres...
        + resource type 'Virtual Machine Configuration (simulated)'
            simulated.dll
            Description: not set -> Simulated; the real library is vmclusres...
        + group 'price-service'
        + group 'RTLFS'
        + group 'SQL Server (STORES)'
        + group 'till-gateway'
        + resource 'File Server (\\RTLFS)': File Server (simulated) in group 'RTLFS'
        + resource 'File Server Disk': Physical Disk (simulated) in group 'RTLFS'
        + resource 'IP Address 10.20.1.31': IP Address (simulated) in group 'RTLFS'
        + resource 'RTLFS': Network Name (simulated) in group 'RTLFS'
        + resource 'SQL Data': Physical Disk (simulated) in group 'SQL Server (STORES)'
        + resource 'SQL IP Address 1 (RTLSQL)': IP Address (simulated) in group 'SQL Server (STORES)'
        + resource 'SQL IP Address 2 (RTLSQL)': IP Address (simulated) in group 'SQL Server (STORES)'
        + resource 'SQL Log': Physical Disk (simulated) in group 'SQL Server (STORES)'
        + resource 'SQL Network Name (RTLSQL)': Network Name (simulated) in group 'SQL Server (STORES)'
        + resource 'SQL Server (STORES)': SQL Server (simulated) in group 'SQL Server (STORES)'
        + resource 'Virtual Machine Configuration price-service': Virtual Machine Configuration (simulated) in group 'price-service'
        + resource 'Virtual Machine Configuration till-gateway': Virtual Machine Configuration (simulated) in group 'till-gateway'
        + resource 'Virtual Machine price-service': Virtual Machine (simulated) in group 'price-service'
        + resource 'Virtual Machine till-gateway': Virtual Machine (simulated) in group 'till-gateway'

        Done.
        $ cluster group list
        Name                OwnerNode State
        ----                --------- -----
        Available Storage   n1        Offline
        Cluster Group       n1        Offline
        RTLFS               n3        Online
        SQL Server (STORES) n1        Online
        Web                 n1        Offline
        price-service       n2        Online
        till-gateway        n2        Online
        $ cluster resource list --group RTLFS
        Name                  State  OwnerGroup ResourceType
        ----                  -----  ---------- ------------
        File Server (\\RTLFS) Online RTLFS      File Server (simulated)
        File Server Disk      Online RTLFS      Physical Disk (simulated)
        IP Address 10.20.1.31 Online RTLFS      IP Address (simulated)
        RTLFS                 Online RTLFS      Network Name (simulated)
    "#]].assert_eq(&output.replace(&export, "retail.reg"));
    assert_eq!(
        clusres::SIMULATED_DLL_NAME,
        wolfden_config::SIMULATED,
        "the library that simulates them"
    );
}

#[test]
fn import_writes_history_without_a_cluster() {
    let folder = tempfile::tempdir().expect("a folder");
    let history = folder.path().join("events.jsonl");
    std::fs::write(&history, "from an earlier time").expect("written");
    let log = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../crates/wolfden-import/tests/exports/cluster.log");
    let page = folder.path().join("log.html");
    let options = Import {
        files: vec![log],
        rename: false,
        keep_private_text: false,
        windows: None,
        output: None,
        dry_run: false,
        history: Some(history.clone()),
        html: Some(page.clone()),
    };
    let mut output = Vec::new();
    assert_eq!(import_to_file(&options, false, &mut output).expect("a log"), 0);
    let events = std::fs::read_to_string(&history).expect("written");
    assert!(events.starts_with('{') && events.lines().count() == 3, "{events}");
    assert!(String::from_utf8_lossy(&output).contains("3 events were written to "));
    let page = std::fs::read_to_string(&page).expect("written");
    let row = "<tr><td>2021-03-04T12:00:01.000Z</td><td>farm1</td><td>RCM</td><td>move of group \
        Farm from farm1(1)";
    assert!(
        page.contains("<h1>What happened on this cluster</h1>") && page.contains(row),
        "{page}"
    );
}

/// A resource that runs is taken offline first, and deleted by the next request.
#[test]
fn apply_reports_done_after_deferred_steps_settle() {
    let folder = tempfile::tempdir().expect("a folder");
    let [before, truncated] = ["before.toml", "cut.toml"].map(|name| path_in(&folder, name));
    std::fs::write(&truncated, "").expect("written");
    let output = run_lines(
        &FakeBackend::new(),
        &[
            &["export", &before],
            &["resource", "create", "New", "--group", "Web", "--type", "IP Address"],
            &["resource", "online", "New", "--wait"],
            &["apply", &before, "--exact"],
            &["apply", &before, "--exact"],
            &["apply", &truncated, "--exact"],
        ],
    );
    let (_, output) = output.split_once("$ cluster apply").expect("it was applied");
    expect![[r#"
         ./before.toml --exact
        - resource 'New'
        Later: resource 'New' will be deleted when it is offline

        The configuration was accepted and is still being applied.
        Done.
        $ cluster apply ./before.toml --exact
        The cluster already matches the configuration.
        $ cluster apply ./cut.toml --exact
        [2] ./cut.toml: the document: it has no groups; an export always has some, so the file may be truncated
    "#]].assert_eq(&output.replace(&folder.path().display().to_string(), "."));
}

#[test]
fn imported_document_loads_as_cluster_state() {
    let folder = tempfile::tempdir().expect("a folder");
    let output = folder.path().join("retail.toml");
    let options = Import {
        files: vec![retail_export_path()],
        rename: true,
        keep_private_text: false,
        windows: None,
        output: Some(output.clone()),
        dry_run: false,
        history: None,
        html: None,
    };
    let mut stdout = Vec::new();
    assert_eq!(import_to_file(&options, false, &mut stdout).expect("an export"), 0);
    let stdout = String::from_utf8(stdout).expect("text");
    assert!(stdout.contains("3 nodes, 6 groups and 18 resources"), "{stdout}");
    for path in [output, retail_export_path()] {
        let file = ClusterFile::read(&path, None).expect("a valid file");
        let state = file.build().expect("a whole cluster").state;
        assert_eq!((state.nodes.len(), state.resources.len()), (3, 18));
    }
}
