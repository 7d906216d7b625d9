//! A client for the part of the Azure Blob protocol that a Cloud Witness needs: small block blobs,
//! conditional writes and leases, authorized by Shared Key.
//!
//! Source: learn.microsoft.com/rest/api/storageservices (Create Container, Put Blob, Get Blob, Get
//! Blob Properties, Lease Blob). Every call blocks, so it must not be made from a task.
//!
//! Azure asks its clients to repeat a request after 500, 503 or a timeout ("Scalability and
//! performance targets"). The earlier attempt may have taken effect, so a request is repeated only
//! with the same conditions, and the break of a lease, which has none, is never repeated.

pub mod shared_key;

use std::sync::LazyLock;
use std::time::{Duration, Instant};

use reqwest::header::{self, HeaderMap, HeaderValue};
use reqwest::{Method, StatusCode, Url};

use self::shared_key::{AccountKey, DATE_HEADER, RequestHead};

/// The container of all witnesses in an account (CLOUD_WITNESS_CONTAINER_NAME).
pub const CONTAINER: &str = "msft-cloud-witness";
/// The largest blob that is read or stored, in bytes.
pub const MAX_BLOB_BYTES: usize = 1 << 20;
/// The header with the id of the lease under which a request is made.
pub const LEASE_ID_HEADER: &str = "x-ms-lease-id";
/// The header that names the reason of a refusal.
pub const ERROR_CODE_HEADER: &str = "x-ms-error-code";
/// How long one request may take.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before a request is repeated. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
const PROTOCOL_VERSION: &str = "2021-08-06";
/// Shorter than servers keep an idle connection, so that no request is sent on one that is being
/// closed.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(4);
/// Where Debian, Red Hat and macOS keep the authorities that they trust; `SSL_CERT_FILE` comes
/// first.
const AUTHORITY_FILES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/// Why a storage account cannot be used. No text contains the key.
#[derive(Debug, thiserror::Error)]
pub enum BlobError {
    #[error("the name of a storage account has 3 to 24 lower-case letters and digits")]
    AccountName,
    #[error(
        "the access key is not Base64; copy it from the storage account, or from the file that \
         `cluster witness serve` names"
    )]
    Key,
    #[error(
        "the endpoint is neither a URL such as http://10.0.0.3:10000 nor a DNS suffix such as \
         core.windows.net"
    )]
    Endpoint,
    #[error(
        "{url} does not answer: {reason}; check the endpoint and the network, and make sure that \
         the server is running"
    )]
    Unreachable { url: String, reason: String },
    #[error("{url} has not answered a request: {reason}")]
    NoResponse { url: String, reason: String },
    #[error("{url} returned {status} {code}; the server is busy or failing, so try again later")]
    Busy { url: String, status: StatusCode, code: String },
    #[error("{url} returned 403 {code}; {}", advice_for_denial(.code))]
    Denied { url: String, code: String },
    #[error(
        "{url} returned {status} {code}; check that the server implements the Azure Blob protocol"
    )]
    Unexpected { url: String, status: StatusCode, code: String },
}

impl BlobError {
    /// Whether the server may well answer the next request.
    #[must_use]
    pub fn is_outage(&self) -> bool {
        self.is_worth_repeating() || matches!(self, BlobError::Unreachable { .. })
    }

    fn is_worth_repeating(&self) -> bool {
        matches!(self, BlobError::NoResponse { .. } | BlobError::Busy { .. })
    }
}

/// The codes are from "Common REST API error codes" and "Prevent Shared Key authorization".
fn advice_for_denial(code: &str) -> &'static str {
    match code {
        "KeyBasedAuthenticationNotPermitted" => {
            "allow access by key (Shared Key) in the configuration of the storage account"
        }
        // Azurite gives this code for a wrong key.
        "AuthorizationFailure" => {
            "the server refuses this node or its access key; check the key, and that the firewall \
             of the storage account admits every node"
        }
        "AccountIsDisabled" => "enable the storage account, or choose another",
        _ => {
            "the server refuses the account name or the access key, or the clocks differ by more \
             than 15 minutes; set the key with `cluster quorum set --cloud-witness`"
        }
    }
}

/// A storage account and its key.
#[derive(Clone)]
pub struct Account {
    name: String,
    key: AccountKey,
    /// The URL of the container.
    url: String,
    /// A request is repeated until this long after its first attempt.
    retry_time: Duration,
}

/// A blob as it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blob {
    /// Changes with every write, and not with the lease.
    pub etag: String,
    pub content: Vec<u8>,
}

struct Answer {
    status: StatusCode,
    /// The value of [`ERROR_CODE_HEADER`], or empty if there is none.
    code: String,
    blob: Blob,
    /// An earlier attempt has failed, and may have taken effect.
    is_repeated: bool,
}

impl Account {
    /// Does no I/O. `endpoint` is the DNS suffix of an Azure cloud, or a URL. A URL without a path
    /// gets the account's name as its path, which is how Azurite and `cluster witness serve` are
    /// addressed.
    ///
    /// # Errors
    /// The name, the key or the endpoint is malformed.
    pub fn new(name: &str, key: &str, endpoint: &str) -> Result<Account, BlobError> {
        if !is_account_name(name) {
            return Err(BlobError::AccountName);
        }

        let is_url = endpoint.contains("://");
        let text =
            if is_url { endpoint.to_owned() } else { format!("https://{name}.blob.{endpoint}") };
        let url = Url::parse(&text).map_err(|_| BlobError::Endpoint)?;
        // The endpoint is a property that everybody may read, so it must not carry a credential.
        let is_plain = url.username().is_empty()
            && url.password().is_none()
            && url.query().is_none()
            && url.fragment().is_none();
        let is_http = ["http", "https"].contains(&url.scheme());
        let is_suffix = endpoint.contains('.') && !endpoint.contains([':', '/']);
        if !is_plain || !is_http || !(is_url || is_suffix) {
            return Err(BlobError::Endpoint);
        }

        let base = url.as_str().trim_end_matches('/');
        let is_named_by_host =
            url.domain().is_some_and(|host| host.starts_with(&format!("{name}.blob.")));
        let url = match url.path() == "/" && !is_named_by_host {
            true => format!("{base}/{name}/{CONTAINER}"),
            false => format!("{base}/{CONTAINER}"),
        };

        Ok(Account {
            name: name.to_owned(),
            key: AccountKey::parse(key).ok_or(BlobError::Key)?,
            url,
            retry_time: Duration::ZERO,
        })
    }

    /// Lets each request be repeated for this long after a temporary error.
    #[must_use]
    pub fn retrying_for(self, retry_time: Duration) -> Account {
        Account { retry_time, ..self }
    }

    /// Creates the container unless it exists, which also shows that the key is right.
    ///
    /// # Errors
    /// [`BlobError`], as for all requests.
    pub fn create_container(&self) -> Result<(), BlobError> {
        let answer = self.send(Method::PUT, "?restype=container", &[], Vec::new())?;
        match answer.status.is_success() || answer.code == "ContainerAlreadyExists" {
            true => Ok(()),
            false => Err(self.unexpected(answer)),
        }
    }

    /// Reads a blob, whoever has its lease. `None` if there is none.
    ///
    /// # Errors
    /// [`BlobError`].
    pub fn get(&self, blob: &str) -> Result<Option<Blob>, BlobError> {
        let answer = self.send(Method::GET, &format!("/{blob}"), &[], Vec::new())?;
        match answer.status {
            StatusCode::OK => Ok(Some(answer.blob)),
            StatusCode::NOT_FOUND
                if ["BlobNotFound", "ContainerNotFound"].contains(&answer.code.as_str()) =>
            {
                Ok(None)
            }
            _ => Err(self.unexpected(answer)),
        }
    }

    /// The ETag of a blob if it has this lease; `None` otherwise.
    ///
    /// # Errors
    /// [`BlobError`].
    pub fn etag_under_lease(&self, blob: &str, lease: &str) -> Result<Option<String>, BlobError> {
        self.etag_unless_refused(self.send(
            Method::HEAD,
            &format!("/{blob}"),
            &[(LEASE_ID_HEADER, lease)],
            Vec::new(),
        )?)
    }

    /// Writes a blob, provided that it still has the ETag `previous` and exactly this lease. If
    /// `previous` is `None`, the blob must not exist yet, and a missing container is created.
    /// Returns the new ETag, or `None` if nothing was written.
    ///
    /// # Errors
    /// [`BlobError`]; the blob may have been written.
    pub fn put(
        &self,
        blob: &str,
        content: &[u8],
        previous: Option<&str>,
        lease: Option<&str>,
    ) -> Result<Option<String>, BlobError> {
        let condition = previous.map_or(("if-none-match", "*"), |etag| ("if-match", etag));
        let mut headers = vec![("x-ms-blob-type", "BlockBlob"), condition];
        headers.extend(lease.map(|lease| (LEASE_ID_HEADER, lease)));
        let put = || self.send(Method::PUT, &format!("/{blob}"), &headers, content.to_vec());

        let mut answer = put()?;
        if answer.code == "ContainerNotFound" && previous.is_none() {
            self.create_container()?;
            answer = put()?;
        }
        if answer.is_repeated && !answer.status.is_success() {
            // The condition also fails if an earlier attempt has written the blob.
            let headers = Vec::from_iter(lease.map(|lease| (LEASE_ID_HEADER, lease)));
            answer = self.send(Method::GET, &format!("/{blob}"), &headers, Vec::new())?;
            let is_ours = answer.blob.content == content;
            return Ok(self.etag_unless_refused(answer)?.filter(|_| is_ours));
        }
        self.etag_unless_refused(answer)
    }

    /// Acquires an infinite lease, whose id is a GUID. Returns false if the blob has another lease
    /// or does not exist.
    ///
    /// # Errors
    /// [`BlobError`].
    pub fn acquire_lease(&self, blob: &str, lease: &str) -> Result<bool, BlobError> {
        let headers = [
            ("x-ms-lease-action", "acquire"),
            ("x-ms-lease-duration", "-1"),
            ("x-ms-proposed-lease-id", lease),
        ];
        let answer =
            self.send(Method::PUT, &format!("/{blob}?comp=lease"), &headers, Vec::new())?;
        Ok(self.etag_unless_refused(answer)?.is_some())
    }

    /// Ends the blob's lease at once, if it has one. This is not repeated, because a rival may have
    /// taken the lease meanwhile.
    ///
    /// # Errors
    /// [`BlobError`]; the lease may have been broken.
    pub fn break_lease(&self, blob: &str) -> Result<(), BlobError> {
        let headers = [("x-ms-lease-action", "break"), ("x-ms-lease-break-period", "0")];
        let answer =
            self.send_once(Method::PUT, &format!("/{blob}?comp=lease"), &headers, Vec::new())?;
        self.etag_unless_refused(answer).map(drop)
    }

    fn etag_unless_refused(&self, answer: Answer) -> Result<Option<String>, BlobError> {
        match answer.status {
            status if status.is_success() => Ok(Some(answer.blob.etag)),
            StatusCode::PRECONDITION_FAILED | StatusCode::CONFLICT | StatusCode::NOT_FOUND => {
                Ok(None)
            }
            _ => Err(self.unexpected(answer)),
        }
    }

    fn unexpected(&self, answer: Answer) -> BlobError {
        let url = self.url.clone();
        let Answer { status, code, .. } = answer;
        match status {
            StatusCode::FORBIDDEN => BlobError::Denied { url, code },
            _ if status.is_server_error() => BlobError::Busy { url, status, code },
            _ => BlobError::Unexpected { url, status, code },
        }
    }

    /// Like [`Account::send_once`], but repeats the request after a temporary error.
    #[expect(clippy::disallowed_methods, reason = "the server does not follow a lab's clock")]
    fn send(
        &self,
        method: Method,
        target: &str,
        headers: &[(&'static str, &str)],
        body: Vec<u8>,
    ) -> Result<Answer, BlobError> {
        let deadline = Instant::now() + self.retry_time;
        let mut pause = FIRST_PAUSE;
        loop {
            match self.send_once(method.clone(), target, headers, body.clone()) {
                Err(error) if error.is_worth_repeating() && Instant::now() + pause < deadline => {
                    std::thread::sleep(pause);
                    pause = LONGEST_PAUSE.min(2 * pause);
                }
                result => {
                    let is_repeated = pause > FIRST_PAUSE;
                    return result.map(|answer| Answer { is_repeated, ..answer });
                }
            }
        }
    }

    /// Signs and sends a request. `target` is appended to the URL of the container.
    fn send_once(
        &self,
        method: Method,
        target: &str,
        headers: &[(&'static str, &str)],
        body: Vec<u8>,
    ) -> Result<Answer, BlobError> {
        let no_answer = |reason: String| BlobError::Unreachable { url: self.url.clone(), reason };
        let (runtime, client) = HTTP.as_ref().map_err(|reason| no_answer(reason.clone()))?;
        let url = Url::parse(&format!("{}{target}", self.url)).map_err(|_| BlobError::Endpoint)?;

        if url.scheme() == "https" {
            // A mistake in the variable must not let the request bypass the proxy.
            https_proxy().map_err(no_answer)?;
        }

        let date = httpdate::fmt_http_date(shared_key::now());
        let value =
            |text: &str| HeaderValue::from_str(text).map_err(|error| no_answer(error.to_string()));
        let mut map = HeaderMap::new();
        for &(name, text) in headers {
            map.insert(name, value(text)?);
        }
        map.insert(DATE_HEADER, value(&date)?);
        map.insert("x-ms-version", value(PROTOCOL_VERSION)?);
        if method == Method::PUT {
            map.insert("content-length", value(&body.len().to_string())?);
        }

        let head = RequestHead {
            method: &method,
            path: url.path(),
            query: url.query().unwrap_or(""),
            headers: &map,
        };
        let authorization = value(&self.key.authorization(&self.name, &head))?;
        map.insert(header::AUTHORIZATION, authorization);

        let request = client.request(method, url).headers(map).body(body);
        let answer = runtime.block_on(receive(request, &self.url))?;
        if answer.status.is_server_error() { Err(self.unexpected(answer)) } else { Ok(answer) }
    }
}

/// Whether Azure allows this name for a storage account.
#[must_use]
pub fn is_account_name(name: &str) -> bool {
    (3..=24).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
}

async fn receive(request: reqwest::RequestBuilder, url: &str) -> Result<Answer, BlobError> {
    let failure = |error: reqwest::Error| {
        let (url, reason) = (url.to_owned(), root_cause(&error));
        match error.is_connect() && !error.is_timeout() {
            true => BlobError::Unreachable { url, reason },
            false => BlobError::NoResponse { url, reason },
        }
    };
    let mut response = request.send().await.map_err(failure)?;
    let text = |name: &str| {
        response.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or("").to_owned()
    };
    let code = text(ERROR_CODE_HEADER);
    let etag = text("etag");
    let mut content = Vec::new();

    while let Some(chunk) = response.chunk().await.map_err(failure)? {
        content.extend_from_slice(&chunk);
        if content.len() > MAX_BLOB_BYTES {
            let reason = format!("it sends more than {MAX_BLOB_BYTES} bytes");
            return Err(BlobError::Unreachable { url: url.to_owned(), reason });
        }
    }
    Ok(Answer { status: response.status(), code, blob: Blob { etag, content }, is_repeated: false })
}

fn root_cause(error: &(dyn std::error::Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

/// The connections of this process, served by a thread of their own so that a busy node does not
/// delay them.
static HTTP: LazyLock<Result<(tokio::runtime::Handle, reqwest::Client), String>> =
    LazyLock::new(|| {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| error.to_string())?;
        let handle = runtime.handle().clone();
        let serve = move || runtime.block_on(std::future::pending::<()>());
        std::thread::Builder::new()
            .name("blob-client".into())
            .spawn(serve)
            .map_err(|error| error.to_string())?;

        let builder = reqwest::Client::builder()
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .timeout(REQUEST_TIMEOUT)
            .pool_idle_timeout(POOL_IDLE_TIMEOUT);
        let builder = https_proxy()
            .unwrap_or_default()
            .into_iter()
            .fold(builder, reqwest::ClientBuilder::proxy);
        let builder = system_authorities()
            .into_iter()
            .fold(builder, reqwest::ClientBuilder::add_root_certificate);
        Ok((handle, builder.build().map_err(|error| root_cause(&error))?))
    });

/// The proxy that `HTTPS_PROXY` names, for all hosts but this computer and those in `NO_PROXY`.
fn https_proxy() -> Result<Option<reqwest::Proxy>, String> {
    let variable = |name: &str| {
        let value = std::env::var(name).or_else(|_| std::env::var(name.to_lowercase()));
        value.ok().filter(|value| !value.is_empty())
    };
    let Some(url) = variable("HTTPS_PROXY") else { return Ok(None) };
    let direct = format!("localhost,127.0.0.0/8,::1,{}", variable("NO_PROXY").unwrap_or_default());
    // The value may contain a password.
    let proxy = reqwest::Proxy::https(url).map_err(|_| "HTTPS_PROXY is not a URL")?;
    Ok(Some(proxy.no_proxy(reqwest::NoProxy::from_string(&direct))))
}

fn system_authorities() -> Vec<reqwest::Certificate> {
    let mut files = std::env::var_os("SSL_CERT_FILE")
        .into_iter()
        .chain(AUTHORITY_FILES.map(std::ffi::OsString::from));
    let bundle = files.find_map(|file| std::fs::read(file).ok()).unwrap_or_default();
    reqwest::Certificate::from_pem_bundle(&bundle).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoint_gives_the_url_of_the_container() {
        let url =
            |endpoint: &str| Account::new("shop", "a2V5", endpoint).ok().map(|account| account.url);
        for (endpoint, expected) in [
            ("core.windows.net", "https://shop.blob.core.windows.net"),
            ("https://shop.blob.core.windows.net/", "https://shop.blob.core.windows.net"),
            ("http://10.0.0.3:10000", "http://10.0.0.3:10000/shop"),
            ("https://proxy.example/blobs/shop/", "https://proxy.example/blobs/shop"),
        ] {
            assert_eq!(url(endpoint), Some(format!("{expected}/msft-cloud-witness")));
        }
        for endpoint in [
            "",
            "10.0.0.3:10000",
            "ftp://a.example",
            "http://me:pw@a.example",
            "https://a.example/?sig=1",
        ] {
            assert_eq!(url(endpoint), None, "{endpoint}");
        }
        assert!(matches!(
            Account::new("Shop", "a2V5", "core.windows.net"),
            Err(BlobError::AccountName)
        ));
        assert!(matches!(Account::new("shop", "no key!", "core.windows.net"), Err(BlobError::Key)));
    }
}
