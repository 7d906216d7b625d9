//! A server for the part of the Azure Blob protocol that a Cloud Witness uses
//! ([`wolfden_node::blob`]): containers, block blobs with `If-Match` and `If-None-Match: *`, and
//! infinite leases that are broken immediately. Anything else is refused.
//!
//! One key serves every account name. A blob is one file, `blobs/<account>/<container>/<blob>`,
//! with its ETag and lease in the first line. It is durable before a change is answered, so a vote
//! survives a power failure of the server.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::{fs, io};

use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::watch;
use wolfden_node::blob::shared_key::{AccountKey, RequestHead};
use wolfden_node::blob::{ERROR_CODE_HEADER, LEASE_ID_HEADER, MAX_BLOB_BYTES, is_account_name};
use wolfden_os::atomic_files::{self, LockedFile};
use wolfden_os::private_files;

use crate::http;

/// The file in the server's folder that has the key, in Base64.
pub const KEY_FILE: &str = "key";
/// The longest name of a container or blob.
const MAX_NAME_CHARS: usize = 128;

/// The blobs in one folder, which only this process serves.
pub struct WitnessServer {
    blobs: PathBuf,
    key: AccountKey,
    key_text: String,
    /// One lock for each blob that has been accessed, so that flushing a blob does not delay
    /// others.
    locks: Mutex<BTreeMap<PathBuf, Arc<Mutex<()>>>>,
    _folder_lock: LockedFile,
}

/// The first line of a blob's file.
#[derive(Serialize, Deserialize)]
struct BlobProperties {
    etag: String,
    lease: Option<String>,
}

/// A status, and the protocol's name of the error.
struct Rejection(StatusCode, &'static str);

const UNSUPPORTED: Rejection = Rejection(StatusCode::BAD_REQUEST, "UnsupportedOperation");

impl WitnessServer {
    /// Creates the folder and a key, unless they exist.
    ///
    /// # Errors
    /// File system errors; another server has the folder; the key file is not Base64.
    pub fn open(folder: &Path) -> io::Result<WitnessServer> {
        private_files::prepare_user_dir(folder)?;
        private_files::check_no_other_writer(folder, &[])?;
        let in_use = || {
            io::Error::new(
                io::ErrorKind::ResourceBusy,
                "another witness server is using it; stop that server first",
            )
        };
        let folder_lock = LockedFile::try_lock(&folder.join("lock"))?.ok_or_else(in_use)?;

        let key_file = folder.join(KEY_FILE);
        if !key_file.try_exists()? {
            private_files::replace(&key_file, AccountKey::generate_text() + "\n")?;
        }
        let key_text =
            wolfden_text::read(&key_file, wolfden_text::MAX_SMALL_FILE_BYTES)?.trim().to_owned();
        let malformed = || {
            io::Error::other(format!(
                "its file `{KEY_FILE}` is not Base64; delete that to get a new key"
            ))
        };
        let key = AccountKey::parse(&key_text).ok_or_else(malformed)?;

        Ok(WitnessServer {
            blobs: folder.join("blobs"),
            key,
            key_text,
            locks: Mutex::default(),
            _folder_lock: folder_lock,
        })
    }

    /// The key, in Base64.
    #[must_use]
    pub fn key(&self) -> &str {
        &self.key_text
    }

    /// Serves on a thread of its own, for as long as the process lives. The thread ends only with
    /// an error.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn spawn(
        self,
        listener: std::net::TcpListener,
    ) -> io::Result<std::thread::JoinHandle<io::Result<()>>> {
        listener.set_nonblocking(true)?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let routes = Router::new().fallback(handle).with_state(Arc::new(self));
        let serve = async move {
            http::serve(TcpListener::from_std(listener)?, routes, watch::channel(false).1).await
        };
        std::thread::Builder::new()
            .name("witness-server".into())
            .spawn(move || runtime.block_on(serve))
    }

    /// Executes an authenticated request for `/ACCOUNT/CONTAINER` or `/ACCOUNT/CONTAINER/BLOB`.
    fn execute(&self, head: &RequestHead<'_>, body: &[u8]) -> Result<Response, Rejection> {
        let names: Vec<&str> = head.path.split('/').skip(1).collect();
        let is_allowed =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b".-".contains(&byte);
        let is_name = |name: &&str| {
            (1..=MAX_NAME_CHARS).contains(&name.len())
                && !name.starts_with('.')
                && name.bytes().all(is_allowed)
        };
        if !names.iter().all(is_name) {
            return Err(Rejection(StatusCode::BAD_REQUEST, "InvalidResourceName"));
        }

        let path = names.iter().fold(self.blobs.clone(), |path, name| path.join(name));
        match names.as_slice() {
            [_account, _container]
                if head.query == "restype=container" && head.method == Method::PUT =>
            {
                create_container(&path)
            }
            [_account, _container, _blob] => {
                if !path.parent().is_some_and(Path::is_dir) {
                    return Err(Rejection(StatusCode::NOT_FOUND, "ContainerNotFound"));
                }

                let lock = Arc::clone(
                    self.locks
                        .lock()
                        .unwrap_or_else(PoisonError::into_inner)
                        .entry(path.clone())
                        .or_default(),
                );
                let _guard = lock.lock().unwrap_or_else(PoisonError::into_inner);
                access_blob(&path, head, body)
            }
            _ => Err(UNSUPPORTED),
        }
    }
}

/// Authenticates and executes a request. The body is not read until the signature has been checked.
async fn handle(State(server): State<Arc<WitnessServer>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let account = parts.uri.path().split('/').nth(1).unwrap_or_default();
    if !is_account_name(account) || !server.key.has_signed(account, &head_of(&parts)) {
        return Rejection(StatusCode::FORBIDDEN, "AuthenticationFailed").into_response();
    }
    if let Err(busy) = http::assign_pool(&parts.headers, http::OWNER) {
        return busy.into_response();
    }

    let Ok(body) = to_bytes(body, MAX_BLOB_BYTES).await else {
        return Rejection(StatusCode::PAYLOAD_TOO_LARGE, "RequestBodyTooLarge").into_response();
    };
    let executed =
        tokio::task::spawn_blocking(move || server.execute(&head_of(&parts), &body)).await;
    executed.unwrap_or_else(|panic| Err(io::Error::other(panic).into())).into_response()
}

fn head_of(parts: &Parts) -> RequestHead<'_> {
    let path = parts.uri.path();
    let query = parts.uri.query().unwrap_or_default();
    RequestHead { method: &parts.method, path, query, headers: &parts.headers }
}

fn create_container(path: &Path) -> Result<Response, Rejection> {
    if path.is_dir() {
        return Err(Rejection(StatusCode::CONFLICT, "ContainerAlreadyExists"));
    }
    private_files::create_dir(path)?;
    // The account's folder, `blobs` and the server's folder each have a new entry.
    for folder in path.ancestors().skip(1).take(3) {
        fs::File::open(folder)?.sync_all()?;
    }
    Ok(StatusCode::CREATED.into_response())
}

fn access_blob(path: &Path, head: &RequestHead<'_>, body: &[u8]) -> Result<Response, Rejection> {
    let stored = load(path)?;
    let is_put = head.method == Method::PUT;
    if is_put && head.query.is_empty() {
        return put_blob(path, head, stored.map(|(properties, _)| properties), body);
    }

    let (mut properties, content) =
        stored.ok_or(Rejection(StatusCode::NOT_FOUND, "BlobNotFound"))?;
    if head.query.is_empty() && [Method::GET, Method::HEAD].contains(head.method) {
        if !head.header(LEASE_ID_HEADER).is_empty() {
            check_lease(head, properties.lease.as_deref())?;
        }
        return Ok(([("etag", properties.etag)], content).into_response());
    }

    if !is_put || head.query != "comp=lease" {
        return Err(UNSUPPORTED);
    }
    let status = change_lease(head, &mut properties.lease)?;
    store(path, &properties, &content)?;
    Ok((status, [("etag", properties.etag)]).into_response())
}

fn put_blob(
    path: &Path,
    head: &RequestHead<'_>,
    previous: Option<BlobProperties>,
    content: &[u8],
) -> Result<Response, Rejection> {
    let (etag, lease) =
        previous.map_or((None, None), |previous| (Some(previous.etag), previous.lease));
    let if_match = head.header("if-match");
    let if_none_match = head.header("if-none-match");

    if head.header("x-ms-blob-type") != "BlockBlob" || !["", "*"].contains(&if_none_match) {
        return Err(UNSUPPORTED);
    }
    if if_none_match == "*" && etag.is_some() {
        return Err(Rejection(StatusCode::CONFLICT, "BlobAlreadyExists"));
    }
    if !if_match.is_empty() && etag.as_deref() != Some(if_match) {
        return Err(Rejection(StatusCode::PRECONDITION_FAILED, "ConditionNotMet"));
    }
    check_lease(head, lease.as_deref())?;

    let properties =
        BlobProperties { etag: format!("\"0x{:016X}\"", wolfden_os::random::u64()), lease };
    store(path, &properties, content)?;
    Ok((StatusCode::CREATED, [("etag", properties.etag)]).into_response())
}

/// Checks that the request names the blob's current lease, or that neither has a lease.
fn check_lease(head: &RequestHead<'_>, lease: Option<&str>) -> Result<(), Rejection> {
    let code = match (head.header(LEASE_ID_HEADER), lease) {
        (given, lease) if given == lease.unwrap_or_default() => return Ok(()),
        ("", _) => "LeaseIdMissing",
        (_, Some(_)) => "LeaseIdMismatchWithBlobOperation",
        (_, None) => "LeaseNotPresentWithBlobOperation",
    };
    Err(Rejection(StatusCode::PRECONDITION_FAILED, code))
}

fn change_lease(
    head: &RequestHead<'_>,
    lease: &mut Option<String>,
) -> Result<StatusCode, Rejection> {
    let proposed = head.header("x-ms-proposed-lease-id");
    match head.header("x-ms-lease-action") {
        "acquire" if head.header("x-ms-lease-duration") == "-1" && !proposed.is_empty() => {
            if lease.as_deref().is_some_and(|holder| holder != proposed) {
                return Err(Rejection(StatusCode::CONFLICT, "LeaseAlreadyPresent"));
            }
            *lease = Some(proposed.to_owned());
            Ok(StatusCode::CREATED)
        }
        "break" if head.header("x-ms-lease-break-period") == "0" => match lease.take() {
            Some(_) => Ok(StatusCode::ACCEPTED),
            None => Err(Rejection(StatusCode::CONFLICT, "LeaseNotPresentWithLeaseOperation")),
        },
        _ => Err(UNSUPPORTED),
    }
}

fn load(path: &Path) -> io::Result<Option<(BlobProperties, Vec<u8>)>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read?,
    };
    let mut parts = bytes.splitn(2, |byte| *byte == b'\n');
    let properties = serde_json::from_slice(parts.next().unwrap_or_default())?;
    Ok(Some((properties, parts.next().unwrap_or_default().to_vec())))
}

fn store(path: &Path, properties: &BlobProperties, content: &[u8]) -> io::Result<()> {
    atomic_files::replace(
        path,
        &[serde_json::to_vec(properties)?.as_slice(), b"\n", content].concat(),
    )
}

impl From<io::Error> for Rejection {
    fn from(error: io::Error) -> Rejection {
        tracing::error!("the witness server cannot use its folder: {error}");
        Rejection(StatusCode::INTERNAL_SERVER_ERROR, "InternalError")
    }
}

impl IntoResponse for Rejection {
    fn into_response(self) -> Response {
        (self.0, [(ERROR_CODE_HEADER, self.1)]).into_response()
    }
}
