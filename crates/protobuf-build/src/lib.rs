//! Generates raft-proto's message types without `protoc`.
//!
//! raft-proto 0.7 uses the crate `protobuf-build`, which accepts only `protoc` 3 and bundles that
//! program for a few hosts. Apple silicon is not one of them
//! (<https://github.com/tikv/raft-rs/issues/535>). A `[patch]` section replaces that crate with
//! this one, which has only the methods that raft-proto calls.
//!
//! The generated parsers keep an unknown enum value as an unknown field, where the original crate
//! makes it an error. Wolfden parses no protobuf from outside the process.

use std::fs;
use std::path::PathBuf;

/// The inputs of the code generator.
#[derive(Debug, Default)]
pub struct Builder {
    schemas: Vec<PathBuf>,
    import_dirs: Vec<String>,
}

impl Builder {
    #[must_use]
    pub fn new() -> Builder {
        Builder::default()
    }

    /// Adds the `.proto` files in a folder.
    ///
    /// # Panics
    /// If the folder cannot be read.
    pub fn search_dir_for_protos(&mut self, folder: &str) -> &mut Builder {
        for entry in fs::read_dir(folder).expect("the folder is part of the calling package") {
            let path = entry.expect("the folder can be read").path();
            if path.extension().is_some_and(|extension| extension == "proto") {
                self.schemas.push(path);
            }
        }
        self
    }

    /// Sets the folders in which imported schemas are looked up.
    pub fn includes(&mut self, folders: &[String]) -> &mut Builder {
        self.import_dirs = folders.to_vec();
        self
    }

    /// Does nothing, because the standard schemas are built into the parser.
    pub fn include_google_protos(&mut self) -> &mut Builder {
        self
    }

    /// Writes a module for each schema, and a `mod.rs` that declares them, to `$OUT_DIR/protos`.
    ///
    /// # Panics
    /// If a schema is invalid, or the output cannot be written.
    pub fn generate(&self) {
        let out_dir =
            PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it")).join("protos");
        fs::create_dir_all(&out_dir).expect("OUT_DIR is writable");

        protobuf_codegen_pure::Codegen::new()
            .inputs(&self.schemas)
            .includes(&self.import_dirs)
            .out_dir(&out_dir)
            .customize(protobuf_codegen_pure::Customize {
                gen_mod_rs: Some(true),
                ..Default::default()
            })
            .run()
            .expect("the schemas are valid");
    }
}
