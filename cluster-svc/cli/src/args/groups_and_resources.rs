//! `cluster group`, `cluster resource` and `cluster restype`: what a cluster runs.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use super::{CommonVerb, DependencyVerb, GroupChange, Named, ResourceChange, Trace, TypeChange};

/// `cluster group`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Group {
    /// List groups
    List {
        /// List only the groups that this node owns
        #[arg(long, value_name = "NODE")]
        node: Option<String>,
    },
    #[command(flatten)]
    Change(GroupChange),
    /// Show which node a group would fail over to, and why
    Placement(Named),
    /// Dependency subcommands
    #[command(flatten)]
    Depend(DependencyVerb),
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}

/// `cluster resource`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Resource {
    /// List resources
    List {
        /// List only the resources in this group
        #[arg(long, value_name = "GROUP")]
        group: Option<String>,
    },
    #[command(flatten)]
    Change(ResourceChange),
    /// Show or set maintenance mode, which keeps a disk online while its volume is unavailable
    Maintenance {
        /// Name or ID
        name: String,
        /// The new setting. If you omit this argument, the current setting is shown
        switch: Option<SwitchArg>,
    },
    /// Show how to attach a debugger to a resource's host process
    Debug(Named),
    /// Show a trace of the calls to a resource's entry points. The trace also includes the
    /// resource's status reports, Cluster API calls, log lines and warnings
    Trace(Trace),
    /// List a resource's possible owners
    Owners(Named),
    /// List a resource's registry checkpoints, which are local registry keys that move with the
    /// resource from node to node
    Checkpoints(Named),
    /// Add registry checkpoints
    AddCheckpoint {
        /// Name or ID
        name: String,
        /// The registry keys to add, such as Software\App. Paths are relative to the root of the
        /// machine's registry
        #[arg(value_name = "KEY", required = true)]
        keys: Vec<String>,
    },
    /// Remove a registry checkpoint
    RemoveCheckpoint {
        /// Name or ID
        name: String,
        /// The key
        key: String,
    },
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}

/// `cluster restype`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Restype {
    /// List resource types
    List,
    /// Create a standalone project for a new resource type. The project includes tests
    New(NewType),
    /// Link a project to the installed Wolfden SDK, for example after cloning the project
    ///
    /// The SDK's crates and headers are unpacked into $XDG_DATA_HOME/wolfden/sdk (by default,
    /// ~/.local/share/wolfden/sdk). To use a different folder, set WOLFDEN_SDK_DIR.
    Link {
        /// The project folder
        #[arg(default_value = ".")]
        project: PathBuf,
        /// Copy the SDK into the project so that you can commit it. Any existing copy is
        /// overwritten
        #[arg(long)]
        copy: bool,
    },
    /// Register a resource type and its library
    Register {
        /// The exact name of the type
        name: String,
        /// The resource library, which is either a .so file or a Windows DLL that runs under Wine.
        /// If you specify a relative path to an existing file, the cluster stores the absolute path
        #[arg(long, value_name = "FILE")]
        dll: String,
        /// The display name
        #[arg(long, value_name = "NAME")]
        display: Option<String>,
        /// The LooksAlive poll interval in milliseconds
        #[arg(long, value_name = "MS")]
        looks_alive: Option<u32>,
        /// The IsAlive poll interval in milliseconds
        #[arg(long, value_name = "MS")]
        is_alive: Option<u32>,
    },
    #[command(flatten)]
    Change(TypeChange),
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}

/// `cluster restype new`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct NewType {
    /// The exact name of the type, such as "Mail Box"
    pub name: String,
    /// The programming language
    #[arg(long = "lang", value_enum, default_value_t = LanguageArg::Rust)]
    pub language: LanguageArg,
    /// The folder in which to create the project
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub dir: PathBuf,
}

/// Whether a mode is to begin or to end.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum SwitchArg {
    /// Turn the setting on
    On,
    /// Turn the setting off
    Off,
}

/// What a resource type can be written in.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum LanguageArg {
    /// Rust, built with Cargo
    Rust,
    /// C, built with make
    C,
    /// C++, built with make
    Cpp,
}
