//! File Server: shares folders under the name and addresses of its Network Name (reference 09.2).
//! Each share is a File Share resource that depends on it.
//!
//! The server is Samba, one process per resource (see [`crate::network::samba`]). If Samba is not
//! installed, the resource reports that and still comes online: its shares are checked but not
//! served.

use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};

use std::time::{Duration, Instant};

use resapi::codes::{events, win32};
use resapi::{
    Context, Error, Guard, Properties, Required, ResourceType, Result, ResultExt, Worker, providers,
};
use serde::{Deserialize, Serialize};

use crate::claim_files::{self, Claim, ClaimPath, HeldClaim};
use crate::environment;
use crate::network::claim_records::{self, NameRecord};
use crate::network::samba::{self, Samba};
use crate::process::resource_program::{Program, RunningProgram};
use crate::resource_instance::Instance;

/// The standard SMB port. Binding it needs privileges, on most systems root.
const SMB_PORT: u16 = 445;
/// The port used without those privileges.
const UNPRIVILEGED_PORT: u16 = 4450;
/// Interval of polling a starting server.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const START_TIMEOUT: Duration = Duration::from_secs(180);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Time between SIGTERM and SIGKILL in Offline.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A File Server resource.
pub struct FileServer {
    instance: Instance,
    program: Program,
    samba: Samba,
}

/// A file server that is online. The fields are dropped in this order.
pub struct Server {
    /// `None` if Samba is not installed.
    program: Option<RunningProgram>,
    endpoint: SocketAddr,
    _claim: HeldClaim,
    _files: Guard<Samba>,
}

/// The claim record of a file server that is online on this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileServerRecord {
    /// The network name.
    pub(crate) name: String,
    /// The address on which it listens; `None` when Samba is not installed.
    #[serde(rename = "at")]
    pub(crate) endpoint: Option<SocketAddr>,
    /// The folder with Samba's configuration and state.
    pub(crate) folder: String,
    resource: String,
    resource_id: String,
}

/// The private properties.
#[derive(Properties)]
pub struct Settings {
    // Wolfden extension.
    /// The SMB port. 0 means 445, or 4450 without the privilege for that.
    #[property(default = 0)]
    port: u16,
}

impl ResourceType for FileServer {
    const NAME: &str = "File Server";
    const REQUIRED_DEPENDENCIES: &[Required] = &[Required::Type("Network Name")];
    type Properties = Settings;
    type Running = Server;

    fn open(cx: &Context) -> Result<Self> {
        let instance = Instance::open(cx)?;
        let program = Program::new(&instance, "file server");
        let samba = Samba::for_pid_file(&instance.run_file("pgid"));
        Ok(FileServer { instance, program, samba })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<Server> {
        self.samba.remove();
        let files = cx.guard(self.samba.clone(), |samba| {
            samba.remove();
            Ok(())
        })?;

        let name = self
            .provider_name()
            .context("the file server cannot start")
            .map_err(|failure| failure.with_event(events::RES_FILESERVER_LEADER_FAILED, &[]))?;
        let addresses: Vec<IpAddr> =
            name.addresses.iter().filter_map(|address| address.parse().ok()).collect();
        let Some(first) = addresses.first() else {
            return Err(Error::new(
                win32::ERROR_INVALID_STATE,
                format!("{} has no address", name.name),
            ));
        };
        let endpoint = SocketAddr::new(*first, choose_port(settings.port, *first));

        let command = self.samba.prepare(
            &name.name,
            &addresses,
            endpoint.port(),
            &samba::login_file(&self.instance.env.run_dir),
        )?;
        let program = command.map(|command| self.serve(command, endpoint, cx)).transpose()?;
        if program.is_none() {
            cx.log().warning(
                "Samba is not installed, so the shares are not served; their folders are only \
                 checked. Install smbd (package samba) and bring the resource online again",
            );
        }

        let record = FileServerRecord {
            name: name.name,
            endpoint: program.is_some().then_some(endpoint),
            folder: self.samba.folder(),
            resource: self.instance.name().to_owned(),
            resource_id: self.instance.id.clone(),
        };
        let path = claim_path(&self.instance.env.run_dir, self.instance.file_key());
        let Ok(claim) = Claim::try_acquire(path, &record)? else {
            return Err(Error::new(
                win32::ERROR_BUSY,
                "another process on this node already runs this file server",
            ));
        };
        Ok(Server { program, endpoint, _claim: claim.release_on_drop(cx.log()), _files: files })
    }

    fn is_alive(&self, server: &mut Server, _: &Context) -> Result {
        let Server { program: Some(program), endpoint, .. } = server else { return Ok(()) };
        program.check()?;
        self.samba.refresh_login(&samba::login_file(&self.instance.env.run_dir))?;
        TcpStream::connect_timeout(endpoint, CONNECT_TIMEOUT)
            .context(format_args!("the file server does not answer at {endpoint}"))
            .map_err(|failure| failure.with_event(events::RES_FILESERVER_FSCHECK_FAILED, &[]))?;
        Ok(())
    }

    fn offline(&self, server: Server, cx: &Worker) -> Result {
        server.program.map_or(Ok(()), |program| program.stop(STOP_TIMEOUT, cx))
    }

    fn terminate(&self, _: &Context) {
        // A monitor that crashed has left these files behind.
        self.samba.remove();
    }
}

impl FileServer {
    /// The record of the Network Name that this file server depends on, which must be online on
    /// this node.
    fn provider_name(&self) -> Result<NameRecord> {
        let references = self.instance.providers();
        let env = &self.instance.env;
        let mut names = claim_records::names(&env.shared_dir)?.into_iter();
        let is_provider = |record: &NameRecord| {
            record.node == env.node
                && providers::contains(&references, &record.resource_id, &record.resource)
        };
        names.find(is_provider).ok_or_else(|| {
            let text = "it depends on no Network Name that is online here; add a dependency on one";
            Error::new(win32::ERROR_DEPENDENCY_NOT_FOUND, text)
        })
    }

    /// Starts the server and waits until it accepts connections.
    fn serve(
        &self,
        command: Vec<String>,
        endpoint: SocketAddr,
        cx: &Worker,
    ) -> Result<RunningProgram> {
        if let Err(error) = TcpListener::bind(endpoint) {
            let failure = Error::from(error);
            let text = format!(
                "cannot listen on {endpoint}: {}; set the private property Port to a free port, or \
                 stop the program that listens there",
                failure.message
            );
            return Err(Error::new(failure.code, text));
        }

        let program =
            self.program.start(&self.program.launch_options(command), cx, |failure| failure)?;
        let started = Instant::now();
        while TcpStream::connect_timeout(&endpoint, CONNECT_TIMEOUT).is_err() {
            if let Err(failure) = program.check() {
                return Err(Error::new(
                    failure.code,
                    "Samba exited while starting; its output is in the cluster log",
                ));
            }
            if started.elapsed() > START_TIMEOUT {
                return Err(Error::new(
                    win32::ERROR_TIMEOUT,
                    format!("Samba was not ready within {START_TIMEOUT:?}"),
                ));
            }
            cx.sleep(POLL_INTERVAL)?;
            cx.checkpoint()?;
        }
        Ok(program)
    }
}

fn choose_port(configured: u16, address: IpAddr) -> u16 {
    if configured != 0 {
        return configured;
    }
    match TcpListener::bind((address, SMB_PORT)) {
        Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => UNPRIVILEGED_PORT,
        Ok(_) | Err(_) => SMB_PORT,
    }
}

fn claims_folder(run_dir: &Path) -> PathBuf {
    run_dir.join("file-servers")
}

fn claim_path(run_dir: &Path, key: &str) -> ClaimPath {
    ClaimPath {
        folder: claims_folder(run_dir),
        stem: environment::encode_file_name(key),
        extension: "json",
    }
}

/// The record of the file server that a resource depends on, if that is online on this node.
pub(crate) fn find_provider(instance: &Instance) -> Result<Option<FileServerRecord>> {
    let references = instance.providers();
    let records: Vec<FileServerRecord> =
        claim_files::live_records(&claims_folder(&instance.env.run_dir), "json")?;
    let is_provider = |record: &FileServerRecord| {
        providers::contains(&references, &record.resource_id, &record.resource)
    };
    Ok(records.into_iter().find(is_provider))
}
