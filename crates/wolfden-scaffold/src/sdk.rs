//! The SDK: a workspace with the crates and headers that projects are built and tested with.
//! `build.rs` assembles it.

use bzip2::read::BzDecoder;

use crate::File;

/// Wolfden's version and a digest of the files, such as `0.1.0+0123456789abcdef`. Different files
/// give another one.
pub const VERSION: &str = env!("SDK_VERSION");

/// The symbolic link in a project through which its manifest or Makefile reaches the SDK.
pub const LINK_NAME: &str = "wolfden";

/// For each file a line with its path, its text and a NUL.
const ARCHIVE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/sdk.bz2"));

/// Every file of the SDK, with its path relative to the SDK's folder.
#[must_use]
pub fn files() -> Vec<File> {
    let archive =
        std::io::read_to_string(BzDecoder::new(ARCHIVE)).expect("`build.rs` has written it");
    let files = archive.split('\0').filter_map(|file| file.split_once('\n'));
    files.map(|(path, text)| File { path: path.to_owned(), text: text.to_owned() }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sdk_is_a_workspace_without_tests_profiles_or_dead_paths() {
        let files = files();
        let text =
            |path: &str| files.iter().find(|file| file.path == path).map(|file| file.text.as_str());
        let manifest: toml::Table =
            text("Cargo.toml").expect("a manifest").parse().expect("valid TOML");
        assert_eq!(Vec::from_iter(manifest.keys()), ["patch", "workspace"]);
        let workspace = &manifest["workspace"];
        assert_eq!(workspace["package"]["version"].as_str(), Some(VERSION));

        let members =
            workspace["members"].as_array().expect("a list").iter().filter_map(toml::Value::as_str);
        let members: Vec<&str> = members.collect();
        for needed in [
            manifest["patch"]["crates-io"]["protobuf-build"]["path"].as_str().expect("a path"),
            "crates/resapi",
            "crates/wolfden-testing",
            "crates/wolfden-engine",
            "crates/clusres/generic-service",
            "resapi-sys-mock/clusapi",
        ] {
            assert!(members.contains(&needed), "{needed} is not in {members:?}");
        }
        assert!(!members.iter().any(|member| member.starts_with("cluster-svc")), "{members:?}");
        for member in &members {
            let manifest = text(&format!("{member}/Cargo.toml")).expect(member);
            assert!(
                !manifest.contains("dev-dependencies")
                    && text(&format!("{member}/src/lib.rs")).is_some(),
                "{member}"
            );
        }
        for dependency in workspace["dependencies"].as_table().expect("a table").values() {
            let path = dependency.get("path").and_then(toml::Value::as_str);
            assert!(path.is_none_or(|path| members.contains(&path)), "{path:?} is not in the SDK");
        }
        assert!(
            text("resapi-sys-mock/include/resapi.h").is_some() && text("LICENSE-MIT").is_some()
        );
        assert!(
            files
                .iter()
                .all(|file| !file.path.contains("/tests/") && !file.path.contains("/examples/"))
        );
    }
}
