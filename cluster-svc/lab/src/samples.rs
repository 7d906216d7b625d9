//! Sample groups for a demonstration, created through the API like any user's.
//!
//! | group | what is in it |
//! |---|---|
//! | Ledger | a disk, an IP address, and a server that keeps a ledger on the disk; the lab's client writes to it |
//! | Web | an IP address, a network name on it, and a small web server that needs both |
//! | Backup | a shell script in the shared directory: change it and see how the cluster reacts |
//! | Reports | the example resource type from `examples/hello-resource`, when it was built |
//! | Listener | only in a lab with subnets: an address in each, and a network name that needs one of them |
//! | Cluster Group | a disk that all nodes see, made the witness: the nodes and the disk vote |
//!
//! The core group is in a group set of its own, so that other sets can depend on it.

use std::net::{IpAddr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clusres::network::address_mapping::map_to_loopback;
use serde_json::Value;
use wolfden_api::built_in_types;
use wolfden_api::codes::win32;
use wolfden_api::rpc::Kind;
use wolfden_client::rest;
use wolfden_engine::NetworkLayout;
use wolfden_engine::state::properties::Timing;
use wolfden_os::network::loopback_fallback;
use wolfden_view::request::{
    Dependencies, Locks, NewGroup, NewResource, NewSet, NewType, ObjectPatch, SetQuorum, Target,
};

use crate::ledger_client::{LedgerClient, LedgerSlot};
use crate::state::LabState;

/// The address of the sample web server.
const WEB_ADDRESS: &str = "127.77.0.10";
/// Its port, when it is free.
const WEB_PORT: u16 = 8080;
/// The ledger's address, and its port when that is free.
const LEDGER_ADDRESS: &str = "127.77.0.11";
const LEDGER_PORT: u16 = 8081;
/// How many ports of the system's choice are tried when the wanted one is taken.
const PORT_ATTEMPTS: usize = 10;
const WEB_SERVER: &str = "Web Server";
const LEDGER: &str = "Ledger";
const LEDGER_SERVER: &str = "Ledger Server";
/// The host part of the listener's address in each subnet; no node has it.
const LISTENER_HOST: &str = "1.10";
/// How long the lab waits for a group to come online, in seconds.
const ONLINE_SECONDS: u32 = 15;
/// For how long, and how often, a request is repeated that the cluster cannot take at the moment.
const RETRY_TIME: Duration = Duration::from_secs(30);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The error codes for an object that already exists.
const EXISTS_CODES: [u32; 2] = [win32::ERROR_OBJECT_ALREADY_EXISTS, win32::ERROR_OBJECT_IN_LIST];
/// The group for disks that no other group uses; every cluster has it.
const STORAGE: &str = "Available Storage";
/// The group of the cluster's own name, and the set that it is in.
const CORE: &str = "Cluster Group";
/// The disk that is made the witness.
const DISK: &str = "Cluster Disk 1";
/// The interval at which the disk's reservation is defended, in milliseconds. A challenger waits a
/// little more than twice as long.
const ARBITRATION_INTERVAL_MS: u32 = 150;
/// File name of the sample script in the shared directory.
const SCRIPT_NAME: &str = "sample-script.sh";
/// The library of the example resource type.
const HELLO_LIBRARY: &str = "hello_resource";

/// The sample script. It keeps its state in a file beside it, so that it can be made to fail by
/// hand.
const SCRIPT: &str = r#"#!/bin/sh
# A Generic Script resource: the cluster calls this file with the name of an entry point. Exit code 0 means success.
# Output goes to the cluster log. To make the resource fail, delete sample-script.state while it is online.
state="$(dirname "$0")/sample-script.state"
case "$1" in
Online) echo "online on $(hostname)" && echo "$RESOURCE_NAME" >"$state" ;;
LooksAlive | IsAlive) test -f "$state" ;;
Offline | Terminate) rm -f "$state" ;;
esac
"#;

/// Why a sample was not created.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SampleError {
    #[error(transparent)]
    Request(#[from] rest::Error),
    #[error("{}: {error}", path.display())]
    WriteScript { path: PathBuf, error: std::io::Error },
    #[error("the client of the ledger cannot be started: {0}")]
    Client(#[from] reqwest::Error),
}

/// Creates any missing sample groups, and starts the ledger's client. Returns a message for the
/// user about each part that had to be left out.
pub(crate) async fn create(
    lab: &Arc<LabState>,
    ledger: &LedgerSlot,
) -> Result<Vec<String>, SampleError> {
    let existing = send(|| lab.rest.groups()).await?;
    let has_group = |name: &str| existing.iter().any(|group| group.name == name);

    let mut remarks = Vec::new();
    if !has_group("Web") {
        create_web_group(lab).await?;
    }
    if !has_group("Backup") {
        create_script_group(lab).await?;
    }
    if !has_group("Reports") {
        match find_built_library(HELLO_LIBRARY) {
            Some(library) => create_hello_group(lab, &library).await?,
            None => remarks.push(
                "To add the Reports role, run `cargo build -p hello-resource` first.".to_owned(),
            ),
        }
    }
    if lab.layout().has_subnets() && !has_group("Listener") {
        create_listener_group(lab).await?;
    }

    create_core_group_set(lab).await?;
    // A real cluster locks a node out for two hours when it has dropped out three times, which
    // every demonstration does.
    let properties = Some([("QuarantineThreshold".to_owned(), 0.into())].into());
    let patch = ObjectPatch { name: None, properties };
    send(|| lab.rest.patch_object(Kind::Cluster, "", &patch)).await?;

    // The cluster works without a witness, and one can be set later.
    if let Err(error) = create_disk_witness(lab).await {
        remarks.push(format!("The witness was not set up: {error}"));
    }

    if !has_group(LEDGER) {
        create_ledger_group(lab).await?;
    }

    let conflict = |resource: &str, address: SocketAddr| {
        format!(
            "{resource} is configured for {address}, which another demo is using. Stop that demo \
             or change --port in the resource's CommandLine, then restart this demo."
        )
    };
    if let Some(address) = server_address(lab, WEB_SERVER).await
        && !lab.addresses.hold(address)
    {
        remarks.push(conflict(WEB_SERVER, address));
    }

    match server_address(lab, LEDGER_SERVER).await {
        Some(address) if lab.addresses.hold(address) => {
            let client = LedgerClient::spawn(
                Arc::downgrade(lab),
                LEDGER,
                LEDGER_SERVER,
                format!("http://{address}/entries"),
            )?;
            drop(ledger.set(client));
        }
        Some(address) => remarks
            .push(format!("The client was not started. {}", conflict(LEDGER_SERVER, address))),
        None => remarks.push(format!(
            "The client was not started because the resource {LEDGER_SERVER} was deleted or \
             changed."
        )),
    }

    Ok(remarks)
}

async fn create_ledger_group(lab: &LabState) -> Result<(), SampleError> {
    create_group(lab, LEDGER).await?;
    let mut disk = vec![("DiskPath", "ledger".into())];
    disk.extend(arbitration_interval(lab));
    create_resource(lab, LEDGER, "Ledger Disk", built_in_types::PHYSICAL_DISK, &disk).await?;

    let address = [("Address", LEDGER_ADDRESS.into()), ("SubnetMask", "255.0.0.0".into())];
    create_resource(lab, LEDGER, "Ledger IP", built_in_types::IP_ADDRESS, &address).await?;

    let server = [
        (
            "CommandLine",
            server_command(lab, "sample-ledger", LEDGER_ADDRESS, LEDGER_PORT).await.into(),
        ),
        ("CurrentDirectory", "%WOLFDEN_MOUNT_DIR%/ledger".into()),
    ];
    create_resource(lab, LEDGER, LEDGER_SERVER, built_in_types::GENERIC_APPLICATION, &server)
        .await?;
    set_dependencies(lab, LEDGER_SERVER, "[Ledger Disk] and [Ledger IP]").await?;
    Ok(bring_online(lab, LEDGER, 0).await?)
}

/// Reads where a sample server listens from its command line, since an earlier lab in this folder
/// may have chosen the port.
async fn server_address(lab: &LabState, resource: &str) -> Option<SocketAddr> {
    let parameters = send(|| lab.rest.parameters(Kind::Resource, resource)).await.ok()?;
    let command = parameters.get("CommandLine")?.value.as_str()?;
    let option = |name| command.split(' ').skip_while(|word| *word != name).nth(1);
    let host = effective_address(lab, option("--address")?.parse().ok()?).await;
    Some(SocketAddr::new(host, option("--port")?.parse().ok()?))
}

/// The address at which a sample server listens. It differs from the configured address if another
/// demo is using that address.
async fn effective_address(lab: &LabState, configured: IpAddr) -> IpAddr {
    let shared_dir = lab.directory.join("shared");
    let mapped =
        tokio::task::spawn_blocking(move || map_to_loopback(&shared_dir, configured)).await;
    // After an error, the address resource fails too, and reports why.
    loopback_fallback(mapped.ok().and_then(Result::ok).unwrap_or(configured))
}

/// The command line of a sample server, at the wanted port or else any that is free. Another
/// program may still take it meanwhile; then the resource fails and says so.
async fn server_command(lab: &LabState, server: &str, address: &str, port: u16) -> String {
    let host =
        effective_address(lab, address.parse().expect("the samples have valid addresses")).await;
    let try_bind =
        |port| TcpListener::bind((host, port)).and_then(|listener| listener.local_addr()).ok();
    // Binding port 0 lets the system choose a free port.
    let candidates = std::iter::once(port).chain(std::iter::repeat_n(0, PORT_ATTEMPTS));
    let port = candidates
        .filter_map(try_bind)
        .find(|free| lab.addresses.hold(*free))
        .map_or(port, |free| free.port());

    let program = lab
        .service_command
        .first()
        .map(|program| program.to_string_lossy().into_owned())
        .unwrap_or_default();
    format!("\"{program}\" {server} --address {address} --port {port}")
}

/// The property that shortens a disk's arbitration in a lab with lab timing.
fn arbitration_interval(lab: &LabState) -> Option<(&'static str, Value)> {
    (lab.options.profile.effective_timing() == Timing::Lab)
        .then(|| ("ArbitrationIntervalMs", ARBITRATION_INTERVAL_MS.into()))
}

async fn create_web_group(lab: &LabState) -> Result<(), SampleError> {
    let command = server_command(lab, "sample-web", WEB_ADDRESS, WEB_PORT).await;
    create_group(lab, "Web").await?;
    create_resource(
        lab,
        "Web",
        "Web IP",
        built_in_types::IP_ADDRESS,
        &[("Address", WEB_ADDRESS.into()), ("SubnetMask", "255.0.0.0".into())],
    )
    .await?;
    create_resource(
        lab,
        "Web",
        "Network Name",
        built_in_types::NETWORK_NAME,
        &[("Name", "WEB".into())],
    )
    .await?;

    let parameters = [
        ("CommandLine", command.into()),
        ("CurrentDirectory", lab.directory.display().to_string().into()),
    ];
    create_resource(lab, "Web", WEB_SERVER, built_in_types::GENERIC_APPLICATION, &parameters)
        .await?;

    set_dependencies(lab, "Network Name", "[Web IP]").await?;
    set_dependencies(lab, WEB_SERVER, "[Network Name]").await?;
    bring_online(lab, "Web", 0).await?;
    Ok(())
}

async fn create_script_group(lab: &LabState) -> Result<(), SampleError> {
    let path = lab.directory.join("shared").join(SCRIPT_NAME);
    write_script(&path).map_err(|error| SampleError::WriteScript { path: path.clone(), error })?;
    let path = path.display().to_string();

    create_group(lab, "Backup").await?;
    create_resource(
        lab,
        "Backup",
        "Sample Script",
        built_in_types::GENERIC_SCRIPT,
        &[("ScriptFilepath", path.as_str().into())],
    )
    .await?;
    bring_online(lab, "Backup", 1).await?;
    Ok(())
}

/// Creates a role in the shape of an availability group's listener.
async fn create_listener_group(lab: &LabState) -> Result<(), SampleError> {
    create_group(lab, "Listener").await?;

    let mut providers = Vec::new();
    for network in lab.layout().subnet_networks() {
        let name = format!("Listener IP {network}");
        let address = format!("127.{network}.{LISTENER_HOST}");
        let parameters = [
            ("Address", address.into()),
            ("SubnetMask", "255.255.0.0".into()),
            ("Network", NetworkLayout::name(network).into()),
        ];
        create_resource(lab, "Listener", &name, built_in_types::IP_ADDRESS, &parameters).await?;
        providers.push(format!("[{name}]"));
    }

    create_resource(
        lab,
        "Listener",
        "Listener Name",
        built_in_types::NETWORK_NAME,
        &[("Name", "LISTENER".into())],
    )
    .await?;
    set_dependencies(lab, "Listener Name", &providers.join(" or ")).await?;
    bring_online(lab, "Listener", 0).await?;
    Ok(())
}

/// Creates a group set that contains only the core group, unless the set exists.
async fn create_core_group_set(lab: &LabState) -> Result<(), SampleError> {
    if !send(|| lab.rest.group_sets()).await?.iter().any(|set| set.name == CORE) {
        send_creation(|| lab.rest.create_group_set(&NewSet { name: CORE.into() })).await?;
        send_creation(|| lab.rest.add_to_set(Kind::GroupSet, CORE, CORE)).await?;
    }
    Ok(())
}

/// Creates a shared disk and makes it the witness, unless there is one already. Its arbitration
/// interval is short, so that an arbitration can be watched.
async fn create_disk_witness(lab: &LabState) -> Result<(), SampleError> {
    if send(|| lab.rest.quorum()).await?.quorum_resource.is_some() {
        return Ok(());
    }

    if !send(|| lab.rest.resources()).await?.iter().any(|resource| resource.name == DISK) {
        let mut parameters = vec![("DiskPath", "witness".into())];
        parameters.extend(arbitration_interval(lab));
        create_resource(lab, STORAGE, DISK, built_in_types::PHYSICAL_DISK, &parameters).await?;
        send(|| lab.rest.online_resource(DISK, &Locks::default()).wait(ONLINE_SECONDS)).await?;

        let quorum = SetQuorum {
            quorum_type: Some("NodeAndDiskMajority".into()),
            quorum_resource: Some(DISK.into()),
            ..SetQuorum::default()
        };
        send(|| lab.rest.set_quorum(&quorum).wait(ONLINE_SECONDS)).await?;
    }
    Ok(())
}

async fn create_hello_group(lab: &LabState, library: &Path) -> Result<(), SampleError> {
    let registration = NewType {
        dll_name: library.display().to_string(),
        display_name: Some("Hello".into()),
        ..NewType::default()
    };
    send_creation(|| lab.rest.register_resource_type("Hello", &registration)).await?;

    let path = lab.directory.join("shared").join("hello.txt").display().to_string();
    create_group(lab, "Reports").await?;
    create_resource(lab, "Reports", "Greeting", "Hello", &[("Path", path.as_str().into())]).await?;
    bring_online(lab, "Reports", 2).await?;
    Ok(())
}

/// Finds a resource library where `cargo build` puts it: next to the executable, one folder up from
/// a test's, or in `deps` of either. The newest wins. `name` has no prefix and no extension.
#[must_use]
pub fn find_built_library(name: &str) -> Option<PathBuf> {
    let file_name = &wolfden_os::libraries::file_name(name);
    let executable = wolfden_os::current_exe().ok()?;
    let folders = executable
        .ancestors()
        .skip(1)
        .take(2)
        .flat_map(|folder| [folder.to_owned(), folder.join("deps")]);

    let modified_time =
        |path: &PathBuf| path.metadata().and_then(|metadata| metadata.modified()).ok();
    folders
        .map(|folder| folder.join(file_name))
        .filter(|path| path.is_file())
        .max_by_key(modified_time)
}

fn write_script(path: &Path) -> std::io::Result<()> {
    use std::os::unix::fs::PermissionsExt;
    if path.exists() {
        return Ok(());
    }
    std::fs::write(path, SCRIPT)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o700))
}

/// Like [`send`], but succeeds if the object exists: an attempt with an unknown outcome may have
/// created it.
async fn send_creation<T: 'static>(request: impl Fn() -> rest::Call<T>) -> Result<(), rest::Error> {
    match send(request).await {
        Err(rest::Error::Refused(refusal)) if EXISTS_CODES.contains(&refusal.code) => Ok(()),
        result => result.map(drop),
    }
}

/// Sends a request, and retries while a busy machine keeps the nodes from agreeing.
async fn send<T: 'static>(request: impl Fn() -> rest::Call<T>) -> Result<T, rest::Error> {
    let deadline = tokio::time::Instant::now() + RETRY_TIME;
    loop {
        let error = match request().await {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };

        let is_unknown =
            matches!(error, rest::Error::OutcomeUnknown { .. } | rest::Error::Interrupted { .. });
        if !(is_unknown || error.is_transient()) || tokio::time::Instant::now() >= deadline {
            return Err(error);
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

async fn create_group(lab: &LabState, name: &str) -> Result<(), rest::Error> {
    send_creation(|| lab.rest.create_group(&NewGroup { name: name.into(), group_type: None })).await
}

async fn create_resource(
    lab: &LabState,
    group: &str,
    name: &str,
    resource_type: &str,
    parameters: &[(&str, Value)],
) -> Result<(), rest::Error> {
    let resource = NewResource {
        name: name.into(),
        group: group.into(),
        resource_type: resource_type.into(),
        parameters: Some(
            parameters.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect(),
        ),
        ..NewResource::default()
    };
    send_creation(|| lab.rest.create_resource(&resource)).await
}

async fn set_dependencies(
    lab: &LabState,
    resource: &str,
    expression: &str,
) -> Result<(), rest::Error> {
    send(|| {
        lab.rest.set_dependencies(
            Kind::Resource,
            resource,
            &Dependencies { expression: expression.into() },
        )
    })
    .await
    .map(drop)
}

/// Brings a group online on the node with this index, to spread the samples over the nodes.
async fn bring_online(lab: &LabState, group: &str, node_index: usize) -> Result<(), rest::Error> {
    let names = lab.member_names();
    let target =
        Target { node: names.get(node_index % names.len().max(1)).cloned(), ignore_locked: false };
    send(|| lab.rest.online_group(group, &target).wait(ONLINE_SECONDS)).await.map(drop)
}
