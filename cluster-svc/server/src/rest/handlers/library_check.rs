//! `/dll/check` and `/arbitration/test`: the dashboard's equivalents of `cluster dll inspect`,
//! `cluster dll test` and `cluster arbitration test`.
//!
//! These commands run a library's code, which a Cluster service should not do. A lab runs them as
//! child processes; a standalone node responds with the command to use.

use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::shell;
use wolfden_view::request::{ArbitrationTest, LibraryCheck};

use crate::http::error::ApiError;
use crate::rest::extract::JsonBody;

/// The handler on a standalone node: refuses, and names the command to run instead.
pub(in crate::rest) async fn refuse(JsonBody(check): JsonBody<LibraryCheck>) -> ApiError {
    let verb = if check.test { "test" } else { "inspect" };
    let text = format!(
        "Only a lab runs programs for its dashboard. On a machine that has the library: cluster \
         dll {verb} LIBRARY --type {} --json",
        shell::quote(&check.resource_type)
    );
    Refusal::new(win32::ERROR_NOT_SUPPORTED, text).into()
}

/// Like [`refuse`], for `/arbitration/test`.
pub(in crate::rest) async fn refuse_arbitration_test(
    JsonBody(test): JsonBody<ArbitrationTest>,
) -> ApiError {
    let text = format!(
        "Only a lab runs programs for its dashboard. On a machine that has the library: cluster \
         arbitration test LIBRARY --type {}",
        shell::quote(&test.resource_type)
    );
    Refusal::new(win32::ERROR_NOT_SUPPORTED, text).into()
}
