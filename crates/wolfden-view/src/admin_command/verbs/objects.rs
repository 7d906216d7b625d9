//! The verbs of all objects, and the nouns with few verbs of their own.

use clap::{Args, Subcommand};

use crate::request::RuleType;

/// The changes that every kind of object has.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum ObjectChange {
    /// Rename an object
    Rename {
        /// Name or ID
        name: String,
        /// The new name
        new_name: String,
    },
    /// Show common properties, or set them with NAME=VALUE
    #[command(alias = "set")]
    Properties(Assign),
    /// Show private properties, or set them with NAME=VALUE
    Params(Assign),
}

/// One object by name.
#[derive(Args, Debug, Clone, PartialEq, Eq)]
pub struct Named {
    /// Name or ID
    pub name: String,
}

/// NAME=VALUE for one object. Without any: show.
#[derive(Args, Debug, Clone, PartialEq, Eq)]
pub struct Assign {
    /// The name or ID of the object. To show the properties of all objects, specify "*"
    pub name: String,
    /// To set a property, use NAME=VALUE or NAME:TYPE=VALUE. To reset a property, use `NAME=`. To
    /// show a property, specify only its name. Separate list items with commas
    #[arg(value_name = "NAME=VALUE")]
    pub values: Vec<String>,
}

/// NAME=VALUE. Without any: show.
#[derive(Args, Debug, Clone, PartialEq, Eq)]
pub struct Assignments {
    /// To set a property, use NAME=VALUE or NAME:TYPE=VALUE. To reset a property, use `NAME=`. To
    /// show a property, specify only its name
    #[arg(value_name = "NAME=VALUE")]
    pub values: Vec<String>,
}

/// What groups and group sets wait for.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum DependencyVerb {
    /// Show or set the dependencies of a group or group set
    Depend {
        /// Name or ID
        name: String,
        /// An expression such as `[DB] and [Storage]`, or "" to remove all dependencies
        expression: Option<String>,
    },
    /// Add a dependency
    AddDependency {
        /// Name or ID
        name: String,
        /// The group or group set that must be online first
        provider: String,
    },
    /// Remove a dependency
    RemoveDependency {
        /// Name or ID
        name: String,
        /// The group or group set
        provider: String,
    },
}

/// The changes of `cluster network`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum NetworkChange {
    /// Show or set the network priority order
    Priority {
        /// Names or IDs, highest priority first
        networks: Vec<String>,
    },
}

/// The changes of `cluster group-set`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum GroupSetChange {
    /// Create an empty group set
    Create {
        /// The group set name
        name: String,
    },
    /// Delete a group set without deleting its groups
    Delete(Named),
    /// Add a group to the set
    Add {
        /// Name or ID of the set
        name: String,
        /// The group
        group: String,
    },
    /// Remove a group from the set
    Remove {
        /// Name or ID of the set
        name: String,
        /// The group
        group: String,
    },
}

/// The changes of `cluster affinity-rule`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum AffinityRuleChange {
    /// Create an empty affinity rule
    Create {
        /// The rule name
        name: String,
        /// Whether the rule keeps its groups together or apart
        #[arg(long = "type", value_enum)]
        rule_type: RuleType,
    },
    /// Delete an affinity rule without deleting its groups
    Delete(Named),
    /// Add a group to the rule
    Add {
        /// The rule
        name: String,
        /// The group
        group: String,
    },
    /// Remove a group from the rule
    Remove {
        /// The rule
        name: String,
        /// The group
        group: String,
    },
}

/// The changes of `cluster disk`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum DiskChange {
    /// Convert a disk in Available Storage to a Cluster Shared Volume
    Share {
        /// The disk's resource
        resource: String,
        /// The volume name. This name is also used for the volume's group and for the volume's
        /// folder in ClusterStorage [default: VolumeN]
        volume: Option<String>,
    },
    /// Return a Cluster Shared Volume to Available Storage without deleting the files on the volume
    Unshare {
        /// The disk's resource
        resource: String,
    },
}

/// The changes of `cluster restype`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum TypeChange {
    /// Reload a library after you rebuild it. The nodes load the new version one at a time. Groups
    /// that use the library are moved or restarted
    Reload(Named),
    /// Unregister an unused resource type
    Unregister(Named),
}
