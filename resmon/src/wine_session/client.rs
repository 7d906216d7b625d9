//! How the processes of a node reach the keeper of its Wine session.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{
    FRAMES, KeyValues, PREFIX_DIR, REGISTRY_FILE, Request, Response, TOKEN_FRAMES, ready_file,
};

/// How long the keeper may take to answer.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The Wine session of one node, which may not be running. Each call is a connection of its own,
/// and blocks.
#[derive(Clone, Debug)]
pub struct SessionClient {
    run_dir: PathBuf,
}

impl SessionClient {
    /// The session of the node with this run directory.
    #[must_use]
    pub fn new(run_dir: &Path) -> SessionClient {
        SessionClient { run_dir: run_dir.to_owned() }
    }

    /// Whether Wine has ever run on this node.
    pub(crate) fn has_prefix(&self) -> bool {
        self.run_dir.with_file_name(PREFIX_DIR).join(REGISTRY_FILE).is_file()
    }

    /// Has the Cluster service start the session if it does not run, and waits until it is ready
    /// and current. Returns false if the Cluster service does not run.
    ///
    /// # Errors
    /// Why the session did not get ready.
    #[cfg(unix)]
    pub fn start(&self) -> io::Result<bool> {
        use super::{SERVICE_LOCK, SESSION_START_TIMEOUT, START_SIGNAL, failure_file};
        const POLL_INTERVAL: Duration = Duration::from_millis(20);

        let lock = self.run_dir.join(SERVICE_LOCK);
        let failure = failure_file(&self.run_dir);
        // An earlier attempt may have left this file.
        let _ = std::fs::remove_file(&failure);

        let started_at = std::time::Instant::now();
        while wolfden_os::atomic_files::is_locked(&lock)? {
            // An error means that the session is just ending; the next one is waited for.
            if self.sync().unwrap_or(false) {
                return Ok(true);
            }
            if let Ok(reason) = std::fs::read_to_string(&failure) {
                return Err(io::Error::other(format!(
                    "the Wine session of this node cannot be started: {reason}"
                )));
            }
            if started_at.elapsed() > SESSION_START_TIMEOUT {
                let seconds = SESSION_START_TIMEOUT.as_secs();
                let text = format!(
                    "the Wine session of this node was not ready within {seconds} s; see its \
                     cluster log"
                );
                return Err(io::Error::new(ErrorKind::TimedOut, text));
            }

            // Repeated, because a service that is just starting does not listen yet.
            let holder = std::fs::read_to_string(&lock)?;
            let service =
                holder.split(' ').next().and_then(|id| id.parse().ok()).filter(|id| *id > 1);
            if let Some(service) = service.and_then(rustix::process::Pid::from_raw) {
                // The service may have exited meanwhile.
                let _ = rustix::process::kill_process(service, START_SIGNAL);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(false)
    }

    /// A program under Wine is in the session already. Returns false if no Cluster service keeps
    /// it.
    ///
    /// # Errors
    /// When the keeper does not answer.
    #[cfg(windows)]
    pub fn start(&self) -> io::Result<bool> {
        self.sync()
    }

    /// Waits until `HKLM\Cluster` and the names that resolve are as the Cluster service knows them
    /// now. Returns false if the session does not run.
    pub(crate) fn sync(&self) -> io::Result<bool> {
        Ok(self.request(&Request::Sync)?.is_some())
    }

    /// See [`Request::Read`]. `None` if the session does not run.
    pub(crate) fn read(
        &self,
        key: &str,
        must_be_known: bool,
    ) -> io::Result<Option<Vec<KeyValues>>> {
        self.request(&Request::Read { key: key.to_owned(), must_be_known })
    }

    /// See [`Request::Restore`]. Starts the session if it does not run.
    pub(crate) fn restore(&self, key: &str, tree: Vec<KeyValues>) -> io::Result<()> {
        if self.start()? && self.request(&Request::Restore { key: key.to_owned(), tree })?.is_some()
        {
            return Ok(());
        }
        Err(io::Error::other("the Wine session of this node is not running"))
    }

    fn request(&self, request: &Request) -> io::Result<Option<Vec<KeyValues>>> {
        let Some((stream, token)) = self.connect()? else { return Ok(None) };
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        stream.set_write_timeout(Some(RESPONSE_TIMEOUT))?;

        let sent =
            TOKEN_FRAMES.write(&stream, &token).and_then(|()| FRAMES.write(&stream, request));
        let no_answer = |why: String| {
            io::Error::other(format!("the Wine session of this node does not answer: {why}"))
        };
        match sent.and_then(|()| FRAMES.read::<Response>(&stream)) {
            Ok(Some(response)) => response.map(Some).map_err(io::Error::other),
            Ok(None) => Err(no_answer("it closed the connection".into())),
            Err(error) => Err(no_answer(error.to_string())),
        }
    }

    /// The connection and the token; `None` if the session does not run.
    fn connect(&self) -> io::Result<Option<(TcpStream, String)>> {
        let Ok(text) = std::fs::read_to_string(ready_file(&self.run_dir)) else { return Ok(None) };
        let Some((port, token)) = text.split_once(' ') else { return Ok(None) };
        let Ok(port) = port.parse::<u16>() else { return Ok(None) };

        match TcpStream::connect((Ipv4Addr::LOCALHOST, port)) {
            Ok(stream) => Ok(Some((stream, token.to_owned()))),
            // A node that was killed leaves the file behind.
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => Ok(None),
            Err(error) => Err(error),
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use wolfden_os::atomic_files::LockedFile;

    use super::super::{SERVICE_LOCK, failure_file};
    use super::*;

    #[test]
    fn start_ends_without_a_service_and_with_the_reason_of_a_failure() {
        let folder = tempfile::tempdir().expect("temp dir");
        let client = SessionClient::new(folder.path());
        assert!(!client.start().expect("no service is no error"));
        let _service = LockedFile::try_lock(&folder.path().join(SERVICE_LOCK))
            .expect("writable")
            .expect("free");
        std::thread::scope(|scope| {
            let starting = scope.spawn(|| client.start());
            while !starting.is_finished() {
                wolfden_os::atomic_files::replace_without_sync(
                    &failure_file(folder.path()),
                    b"no Wine",
                )
                .expect("written");
                std::thread::sleep(Duration::from_millis(5));
            }
            let error = starting.join().expect("no panic").expect_err("the session failed");
            assert!(error.to_string().ends_with("cannot be started: no Wine"), "{error}");
        });
    }
}
