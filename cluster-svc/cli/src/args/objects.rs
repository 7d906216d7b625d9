//! The verbs common to all objects, and the nouns with few verbs of their own: networks,
//! interfaces, group sets, affinity rules.

use clap::Subcommand;

use super::{
    AffinityRuleChange, DependencyVerb, GroupSetChange, Named, NetworkChange, ObjectChange,
};

/// Subcommands shared by all object types.
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum CommonVerb {
    /// Show an object's details
    Show(Named),
    #[command(flatten)]
    Change(ObjectChange),
    /// Send a control code and show the response
    Control {
        /// Name or ID
        name: String,
        /// The control code, as a number (decimal or 0x...) or a name such as GET_FLAGS. The name's
        /// prefix, such as CLUSCTL_CLUSTER_ or CLUSCTL_RESOURCE_, is optional
        code: String,
        /// The input bytes in hexadecimal
        #[arg(long, value_name = "HEX")]
        input: Option<String>,
    },
}

/// `cluster network`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Network {
    /// List networks
    List,
    #[command(flatten)]
    Change(NetworkChange),
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}

/// `cluster interface`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Interface {
    /// List network interfaces
    List {
        /// List only this node's interfaces
        #[arg(long, value_name = "NODE")]
        node: Option<String>,
        /// List only the interfaces on this network
        #[arg(long, value_name = "NETWORK")]
        network: Option<String>,
    },
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}

/// `cluster group-set`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum GroupSet {
    /// List group sets
    List,
    #[command(flatten)]
    Change(GroupSetChange),
    /// Dependency subcommands
    #[command(flatten)]
    Depend(DependencyVerb),
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}

/// `cluster affinity-rule`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum AffinityRule {
    /// List affinity rules
    List,
    #[command(flatten)]
    Change(AffinityRuleChange),
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}
