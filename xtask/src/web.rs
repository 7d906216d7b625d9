//! `cargo xtask web`: builds the dashboard and its simulator into `web-ui/dist`.

use std::process::Command;

use anyhow::Result;
pub(crate) use wolfden_prerequisites::web::install_packages;
use wolfden_prerequisites::web::{build_page, build_simulator};

use crate::workspace::root;

pub(crate) fn build() -> Result<()> {
    wolfden_prerequisites::ensure_web_tools()?;
    build_page(root())?;
    Ok(build_simulator(root())?)
}

/// npm in `web-ui`, with arguments separated by spaces.
pub(crate) fn npm(arguments: &str) -> Command {
    wolfden_prerequisites::web::npm(&root().join("web-ui"), arguments)
}
