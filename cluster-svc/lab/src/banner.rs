//! What a lab prints when it is ready, and how it opens the dashboard.

use std::path::Path;

use wolfden_server::rest::Authenticator;

/// The page in the lab's directory that redirects a browser to the dashboard.
pub(super) const REDIRECT_PAGE: &str = "open-dashboard.html";

/// The lines with the link, and with the first thing to try.
pub(super) fn usage_hints(link: &str, has_samples: bool) -> Vec<String> {
    let cluster = program_name();
    let mut lines = vec![String::new(), format!("dashboard: {link}"), String::new()];
    if has_samples {
        lines.push(
            "Kill a node in the dashboard and watch its roles fail over, or take a lesson under \
             Learn."
                .to_owned(),
        );
    }
    lines.push(format!(
        "The link works once. To get a new link, run this in another terminal: {cluster} dashboard"
    ));
    lines
}

/// How the user can run this program: as `cluster` if it is on `PATH`, or else by its path.
pub(super) fn program_name() -> String {
    let Ok(program) = std::env::current_exe() else { return "cluster".to_owned() };
    let path = std::env::var_os("PATH").unwrap_or_default();
    let on_path =
        std::env::split_paths(&path).find_map(|folder| folder.join("cluster").canonicalize().ok());
    if on_path.as_ref() == Some(&program) {
        return "cluster".to_owned();
    }

    let relative = std::env::current_dir()
        .ok()
        .and_then(|folder| Some(Path::new(".").join(program.strip_prefix(folder).ok()?)));
    relative.as_ref().unwrap_or(&program).display().to_string()
}

/// Opens the dashboard in the user's browser.
///
/// Other users can read command lines, so the browser gets a link that only this user can follow.
/// Where that is not possible it gets a private file that redirects, which sandboxed browsers
/// cannot read.
pub(super) fn open_in_browser(
    directory: &Path,
    authenticator: &Authenticator,
) -> std::io::Result<()> {
    if let Some(link) = authenticator.create_owner_link() {
        return open::that_detached(link);
    }

    let link = authenticator.create_link(&authenticator.dashboard_origin());
    let page = directory.join(REDIRECT_PAGE);
    wolfden_os::private_files::replace(
        &page,
        format!("<!doctype html><meta http-equiv=\"refresh\" content=\"0;url={link}\">"),
    )?;
    open::that_detached(page)
}
