//! Serves the dashboard's page.

use std::borrow::Cow;
use std::io::Read;

use axum::Router;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;

use super::PREFIX;
use super::dashboard_files::{DashboardFiles, UnfinishedBuild};
use crate::http::error::ApiError;

const UNKNOWN_TYPE: &str = "application/octet-stream";

/// The single-page app's entry point, served for every dashboard path.
const INDEX: &str = "index.html";
const SIMULATOR: &str = "engine.wasm";

/// Content-Security-Policy: only the dashboard's own files. Inline styles are needed for animation,
/// and WebAssembly for the simulator.
const CONTENT_SECURITY_POLICY: &str = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; \
    style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'; base-uri \
    'none'; form-action 'self'";

/// The page that is served if the dashboard was not built.
const PLACEHOLDER_HTML: &str = "<h1>Wolfden is running</h1><p>This program was built without the \
    dashboard. To include it, run <code>cargo xtask web</code>, then build and start the program \
    again. <code>cargo demo</code> does all three.</p><p>Everything works without it: \
    <code>cluster status</code>, or the <a href=\"/api/v1/openapi.json\">REST API</a>.</p>";

/// The line to print beside a link to the dashboard if it is missing or incomplete.
#[must_use]
pub fn dashboard_notice() -> Option<&'static str> {
    let files = DashboardFiles::of_process();
    if files.read(INDEX).is_none() {
        return Some(
            "This program was built without the dashboard. To include it, run `cargo xtask web` \
             and build again.",
        );
    }

    Some(match files.unfinished_simulator_build()? {
        UnfinishedBuild::Running { .. } => {
            "The simulator for lessons and forecasts is still being compiled. The dashboard shows \
             its progress."
        }
        UnfinishedBuild::Failed { .. } => {
            "The simulator for lessons and forecasts has not been compiled. To compile it, run \
             `cargo xtask web`."
        }
    })
}

/// The text of a dashboard file; `None` if the dashboard was not built.
#[must_use]
pub fn page_text(name: &str) -> Option<String> {
    String::from_utf8(decompress(DashboardFiles::of_process().read(name)?).into_owned()).ok()
}

/// Serves the dashboard at every path that is not part of the API. Used by nodes and by the lab's
/// own server.
pub fn page_router<S: Clone + Send + Sync + 'static>() -> Router<S> {
    Router::new().fallback(get(serve).fallback(no_such_route))
}

/// A minimal HTML page without scripts, for messages outside the dashboard.
pub(super) fn html_page(head: &str, body: &str) -> Html<String> {
    let style = "body{font:16px/1.5 sans-serif;max-width:40em;margin:4em auto;padding:0 1em}";
    Html(format!(
        "<!doctype html><html lang=\"en\"><meta \
         charset=\"utf-8\"><title>Wolfden</title>{head}<style>{style}</style>{body}</html>"
    ))
}

async fn serve(uri: Uri, headers: HeaderMap) -> Response {
    if uri.path().starts_with(PREFIX) {
        return no_such_route(uri).await;
    }
    file_response(DashboardFiles::of_process(), uri.path().trim_start_matches('/'), &headers)
}

/// Responds with the dashboard file at `path`, or with the index page for an unknown path outside
/// `assets/`. If the simulator's build is still running or has failed, a request for the simulator
/// gets the last output of that build instead.
fn file_response(files: DashboardFiles<'_>, path: &str, headers: &HeaderMap) -> Response {
    if path == SIMULATOR
        && let Some(build) = files.unfinished_simulator_build()
    {
        return match build {
            UnfinishedBuild::Running { last_line } => {
                (StatusCode::ACCEPTED, last_line).into_response()
            }
            UnfinishedBuild::Failed { last_lines } => {
                (StatusCode::FAILED_DEPENDENCY, last_lines).into_response()
            }
        };
    }

    if let Some(file) = files.read(path)
        && path != INDEX
    {
        // Vite puts a hash of the content into the names below assets: they never change.
        let is_hashed = path.starts_with("assets/");
        let cache = if is_hashed { "public, max-age=31536000, immutable" } else { "no-cache" };
        return asset_response(media_type(path), file, cache, headers);
    }

    if path == SIMULATOR {
        return (
            StatusCode::NOT_FOUND,
            "The simulator is not part of this build: `cargo xtask web`.\n",
        )
            .into_response();
    }
    if path.starts_with("assets/") {
        return (StatusCode::NOT_FOUND, "The dashboard was rebuilt. Reload the page.\n")
            .into_response();
    }

    match files.read(INDEX) {
        Some(file) => asset_response(media_type(INDEX), file, "no-cache", headers),
        None => {
            ([(header::CACHE_CONTROL, "no-cache")], html_page("", PLACEHOLDER_HTML)).into_response()
        }
    }
}

fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next() {
        Some("html") => "text/html",
        Some("js") => "text/javascript",
        Some("css") => "text/css",
        Some("svg") => "image/svg+xml",
        Some("woff2") => "font/woff2",
        Some("wasm") => "application/wasm",
        _ => UNKNOWN_TYPE,
    }
}

pub(super) fn asset_response(
    content_type: &str,
    data: Cow<'static, [u8]>,
    cache: &'static str,
    request_headers: &HeaderMap,
) -> Response {
    let headers = [
        (header::CONTENT_TYPE, content_type.to_owned()),
        (header::CACHE_CONTROL, cache.to_owned()),
        (header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY.to_owned()),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
        (header::VARY, header::ACCEPT_ENCODING.to_string()),
    ];

    if is_gzipped(&data) && accepts_gzip(request_headers) {
        return (headers, [(header::CONTENT_ENCODING, "gzip")], data).into_response();
    }
    (headers, decompress(data)).into_response()
}

/// Whether `data` starts with the magic number of the gzip format.
fn is_gzipped(data: &[u8]) -> bool {
    data.starts_with(&[0x1f, 0x8b])
}

/// Decompresses an embedded file if it is gzipped.
fn decompress(data: Cow<'static, [u8]>) -> Cow<'static, [u8]> {
    if !is_gzipped(&data) {
        return data;
    }
    let mut plain = Vec::new();
    flate2::read::GzDecoder::new(data.as_ref())
        .read_to_end(&mut plain)
        .expect("the build has compressed it");
    plain.into()
}

fn accepts_gzip(request_headers: &HeaderMap) -> bool {
    let values = request_headers
        .get_all(header::ACCEPT_ENCODING)
        .iter()
        .filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|encoding| {
        let (name, weight) = encoding.split_once(';').unwrap_or((encoding, ""));
        let is_refused =
            weight.trim().strip_prefix("q=").and_then(|q| q.parse::<f32>().ok()) == Some(0.0);
        matches!(name.trim(), "gzip" | "*") && !is_refused
    })
}

async fn no_such_route(uri: Uri) -> Response {
    let is_lab =
        uri.path().strip_prefix(PREFIX).is_some_and(|p| p == "/lab" || p.starts_with("/lab/"));
    let text = if is_lab {
        "This is the address of a node, not of a lab. Faults can be injected at the address that \
         `cluster demo` or `cluster up` printed. Nodes on several machines are started by `cluster \
         start` or `cluster node start NAME` on one of those machines, without --cluster."
            .to_owned()
    } else {
        format!("There is nothing at {}. See {PREFIX}/openapi.json.", uri.path())
    };

    ApiError::with_status(
        StatusCode::NOT_FOUND,
        Refusal::new(win32::ERROR_FILE_NOT_FOUND, text).with_fact("Path", uri.path()),
    )
    .into_response()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write;

    use super::*;
    use crate::rest::dashboard_files::SIMULATOR_LOG;

    /// A `web-ui` folder in which each file contains its own path.
    fn checkout() -> tempfile::TempDir {
        let web = tempfile::tempdir().expect("created");
        for name in [
            "dist/index.html",
            "dist/engine.wasm",
            "dist/assets/a.js",
            "dist/.vite/a.md",
            "generated/secret",
        ] {
            let path = web.path().join(name);
            fs::create_dir_all(path.parent().expect("it has a folder")).expect("created");
            fs::write(path, name).expect("written");
        }
        web
    }

    #[test]
    fn only_visible_files_below_dist_are_read() {
        let web = checkout();
        let files = DashboardFiles::Checkout(web.path());
        assert_eq!(files.read("assets/a.js").as_deref(), Some(&b"dist/assets/a.js"[..]));

        let absolute = web.path().join("generated/secret").display().to_string();
        for name in [
            "../generated/secret",
            "assets/../../generated/secret",
            &absolute,
            ".vite/a.md",
            "assets",
            "",
        ] {
            assert_eq!(files.read(name), None, "{name}");
        }
    }

    #[tokio::test]
    async fn simulator_is_withheld_until_its_build_has_succeeded() {
        let web = checkout();
        let check = async |status: u16, text: &str| {
            let response =
                file_response(DashboardFiles::Checkout(web.path()), SIMULATOR, &HeaderMap::new());
            assert_eq!(response.status(), status);
            assert_eq!(
                axum::body::to_bytes(response.into_body(), usize::MAX).await.expect("a body"),
                text
            );
        };

        let mut log = fs::File::create(web.path().join(SIMULATOR_LOG)).expect("created");
        log.lock().expect("locked");
        writeln!(log, " Compiling a\n Compiling b").expect("written");
        check(202, "Compiling b").await;

        writeln!(log, "error: no space").expect("written");
        log.unlock().expect("unlocked");
        check(424, " Compiling a\n Compiling b\nerror: no space").await;

        fs::remove_file(web.path().join(SIMULATOR_LOG)).expect("removed");
        check(200, "dist/engine.wasm").await;
    }

    #[test]
    fn every_built_file_has_a_media_type() {
        let dist = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../web-ui/dist");
        let entries =
            [dist.join("assets"), dist].into_iter().flat_map(fs::read_dir).flatten().flatten();
        for entry in entries.filter(|entry| entry.path().extension().is_some()) {
            let name = entry.file_name().display().to_string();
            assert_ne!(media_type(&name), UNKNOWN_TYPE, "{name}");
        }
    }

    #[tokio::test]
    async fn asset_is_sent_gzipped_only_if_the_client_accepts_gzip() {
        let text = "export const node = 1;\n".repeat(1000);
        let mut compressed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
        compressed.write_all(text.as_bytes()).expect("writing to memory succeeds");
        let compressed = compressed.finish().expect("writing to memory succeeds");
        let check = async |accepted: Option<&str>, is_gzip: bool| {
            let mut request_headers = HeaderMap::new();
            if let Some(accepted) = accepted {
                request_headers
                    .insert(header::ACCEPT_ENCODING, accepted.parse().expect("a header"));
            }
            let response = asset_response(
                "text/javascript",
                compressed.clone().into(),
                "no-cache",
                &request_headers,
            );
            let encoding = response.headers().get(header::CONTENT_ENCODING).cloned();
            assert_eq!(
                encoding.is_some_and(|encoding| encoding == "gzip"),
                is_gzip,
                "{accepted:?}"
            );
            assert_eq!(response.headers()[header::VARY], "accept-encoding");
            let body =
                axum::body::to_bytes(response.into_body(), usize::MAX).await.expect("a body");
            assert_eq!(body, if is_gzip { compressed.as_slice() } else { text.as_bytes() });
        };
        check(Some("gzip, deflate, br, zstd"), true).await;
        check(Some("br;q=1.0, gzip;q=0.8"), true).await;
        check(Some("gzip;q=0, br"), false).await;
        check(Some("identity"), false).await;
        check(None, false).await;
    }
}
