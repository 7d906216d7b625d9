//! File Server: shares folders under the name and addresses of its Network Name (reference 09.2). Each share is a File
//! Share resource that depends on it.
//!
//! The server is Samba, one process per resource (see [`crate::samba`]). If Samba is not installed, the resource
//! reports that and still comes online: its shares are checked but not served.

use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use resapi::codes::win32;
use resapi::{Context, Failure, Progress, Property, Required, ResourceType, providers};
use serde::{Deserialize, Serialize};

use crate::claim::{self, Claim, ClaimPath};
use crate::instance::Instance;
use crate::place;
use crate::program::Program;
use crate::samba::Samba;
use crate::tables::{self, NameRecord};

/// Where clients look for file servers. It takes rights, on most systems those of root.
const USUAL_PORT: u16 = 445;
/// The port of whoever does not have them.
const OTHER_PORT: u16 = 4450;
/// Between looks whether a server that starts answers.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);
/// How long a server may take to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);
/// How long a server that was told to stop may take.
const STOP_LIMIT: Duration = Duration::from_secs(5);

/// A File Server resource.
pub struct FileServer {
    instance: Instance,
    program: Program,
    samba: Samba,
    online: Mutex<Option<(Claim, Record)>>,
}

/// A file server that is online on this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The network name.
    pub(crate) name: String,
    /// Where it answers; `None` when nobody serves.
    pub(crate) at: Option<SocketAddr>,
    /// The folder of the server.
    pub(crate) folder: String,
    resource: String,
    resource_id: String,
}

impl ResourceType for FileServer {
    const NAME: &'static str = "File Server";
    const REQUIRED_DEPENDENCIES: &'static [Required] = &[Required::Type("Network Name")];
    // Ours: 0 = 445, or 4450 for those who may not have that.
    const PROPERTIES: &'static [Property] = &[Property::number("Port", 0).range(0, 65_535)];

    fn open(context: Context) -> Result<Self, Failure> {
        let instance = Instance::open(context)?;
        let program = Program::new(&instance, "file server");
        let samba = Samba::of(&instance.run_file("pgid"));
        Ok(FileServer { instance, program, samba, online: Mutex::default() })
    }

    fn online(&self, progress: &Progress) -> Result<(), Failure> {
        self.end();
        let begun = self.begin(progress);
        if begun.is_err() || progress.is_stop_requested() {
            self.end();
            return begun.and(Err(Failure::stopped()));
        }
        Ok(())
    }

    fn is_alive(&self) -> Result<(), Failure> {
        let at = match &*self.online() {
            Some((_, record)) => record.at,
            None => return Err(Failure::new(win32::ERROR_INVALID_STATE, "the file server is not online")),
        };
        let Some(at) = at else { return Ok(()) };
        self.program.check()?;
        TcpStream::connect_timeout(&at, ANSWER_LIMIT).map(drop).map_err(|error| {
            let failure = Failure::from(error);
            Failure::new(failure.code, format!("the file server does not answer at {at}: {}", failure.message))
        })
    }

    fn offline(&self, progress: &Progress) -> Result<(), Failure> {
        self.program.stop(STOP_LIMIT, progress)?;
        self.end();
        Ok(())
    }

    fn terminate(&self) {
        self.end();
    }
}

impl FileServer {
    fn begin(&self, progress: &Progress) -> Result<(), Failure> {
        let name = self.name()?;
        let addresses: Vec<IpAddr> = name.addresses.iter().filter_map(|address| address.parse().ok()).collect();
        let Some(first) = addresses.first() else {
            return Err(Failure::new(win32::ERROR_INVALID_STATE, format!("{} has no address", name.name)));
        };
        let at = SocketAddr::new(*first, self.port(*first));
        let command = self.samba.prepare(&name.name, &addresses, at.port(), &self.instance.place.shared_dir)?;
        let is_served = command.is_some();
        match command {
            Some(command) => self.serve(command, at, progress)?,
            None => self.instance.context.log().warning(
                "Samba is not installed, so the shares are not served; their folders are only checked. Install smbd (package samba) and bring \
                 the resource online again",
            ),
        }
        let record = Record {
            name: name.name,
            at: is_served.then_some(at),
            folder: self.samba.folder(),
            resource: self.instance.name().to_owned(),
            resource_id: self.instance.id.clone(),
        };
        match Claim::take(claim_path(&self.instance.place.run_dir, self.instance.key()), &record)? {
            Ok(claim) => *self.online() = Some((claim, record)),
            Err(_) => {
                return Err(Failure::new(
                    win32::ERROR_BUSY,
                    "another process on this node already runs this file server",
                ));
            }
        }
        Ok(())
    }

    /// The network name that it depends on, online on this node.
    fn name(&self) -> Result<NameRecord, Failure> {
        let (references, place) = (self.instance.providers(), &self.instance.place);
        let mut names = tables::names(&place.shared_dir)?.into_iter();
        let is_own = |record: &NameRecord| {
            record.node == place.node && providers::contains(&references, &record.resource_id, &record.resource)
        };
        names.find(is_own).ok_or_else(|| {
            let text = "it depends on no Network Name that is online here; add a dependency on one";
            Failure::new(win32::ERROR_DEPENDENCY_NOT_FOUND, text)
        })
    }

    fn port(&self, address: IpAddr) -> u16 {
        match u16::try_from(self.instance.context.properties().number("Port")) {
            Ok(port) if port != 0 => port,
            _ => match TcpListener::bind((address, USUAL_PORT)) {
                Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => OTHER_PORT,
                Ok(_) | Err(_) => USUAL_PORT,
            },
        }
    }

    /// Starts the server and waits until it answers.
    fn serve(&self, command: Vec<String>, at: SocketAddr, progress: &Progress) -> Result<(), Failure> {
        if let Err(error) = TcpListener::bind(at) {
            let failure = Failure::from(error);
            let text = format!(
                "cannot listen on {at}: {}; set the private property Port to a free port, or stop the program that listens there",
                failure.message
            );
            return Err(Failure::new(failure.code, text));
        }
        self.program.start(&self.program.launch(command), progress, |failure| failure)?;
        while TcpStream::connect_timeout(&at, ANSWER_LIMIT).is_err() {
            if let Err(failure) = self.program.check() {
                return Err(Failure::new(
                    failure.code,
                    "Samba exited while starting; its output is in the cluster log",
                ));
            }
            if !progress.wait(LOOK_INTERVAL) || !progress.checkpoint() {
                return Err(Failure::stopped());
            }
        }
        Ok(())
    }

    fn end(&self) {
        self.program.kill();
        if let Some((claim, _)) = self.online().take()
            && let Err(error) = claim.release()
        {
            let text = format!("the record of the file server could not be removed (harmless): {error}");
            self.instance.context.log().warning(text);
        }
        self.samba.remove();
    }

    fn online(&self) -> MutexGuard<'_, Option<(Claim, Record)>> {
        self.online.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn folder(run_dir: &Path) -> PathBuf {
    run_dir.join("file-servers")
}

fn claim_path(run_dir: &Path, key: &str) -> ClaimPath {
    ClaimPath { folder: folder(run_dir), stem: place::file_name(key), extension: "json" }
}

/// The file server that a resource depends on, online on its node.
pub(crate) fn of(instance: &Instance) -> Result<Option<Record>, Failure> {
    let references = instance.providers();
    let records: Vec<Record> = claim::living_records(&folder(&instance.place.run_dir), "json")?;
    let is_own = |record: &Record| providers::contains(&references, &record.resource_id, &record.resource);
    Ok(records.into_iter().find(is_own))
}
