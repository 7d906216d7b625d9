//! `cluster group` and `cluster resource`.

use clap::{Args, Subcommand, ValueEnum};
use wolfden_api::Millis;

use super::Named;
use crate::trace::{EntryPointFault, FaultKind};

/// The changes of `cluster group`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum GroupChange {
    /// Create an empty group
    Create {
        /// The group name
        name: String,
        /// The numeric group type (the GroupType property)
        #[arg(long = "type", value_name = "NUMBER")]
        group_type: Option<u32>,
    },
    /// Delete a group
    Delete {
        /// Name or ID
        name: String,
        /// Also delete its resources
        #[arg(long)]
        force: bool,
    },
    /// Bring a group online
    Online {
        /// Name or ID
        name: String,
        /// The node on which to bring the group online
        #[arg(long, value_name = "NODE")]
        node: Option<String>,
        /// Proceed even if a resource is locked by its library
        #[arg(long)]
        ignore_locked: bool,
    },
    /// Take a group offline
    Offline {
        /// Name or ID
        name: String,
        /// Proceed even if a resource is locked by its library
        #[arg(long)]
        ignore_locked: bool,
    },
    /// Move a group to a given node or to the best possible node
    Move {
        /// Name or ID
        name: String,
        /// The destination node
        #[arg(value_name = "NODE")]
        to: Option<String>,
        /// The destination node
        #[arg(long, value_name = "NODE", conflicts_with = "to")]
        node: Option<String>,
        /// Proceed even if a resource is locked by its library
        #[arg(long)]
        ignore_locked: bool,
    },
    /// Cancel a move while the group's resources are still going offline
    Cancel(Named),
    /// Show or set a group's preferred owners
    Owners {
        /// Name or ID
        name: String,
        /// The nodes in order of preference
        nodes: Vec<String>,
        /// Clear the list of preferred owners
        #[arg(long, conflicts_with = "nodes")]
        clear: bool,
    },
}

/// The changes of `cluster resource`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum ResourceChange {
    /// Create a resource in the Offline state
    Create {
        /// The resource name
        name: String,
        /// The group to add the resource to
        #[arg(long, value_name = "GROUP")]
        group: String,
        /// The resource type
        #[arg(long = "type", value_name = "TYPE")]
        resource_type: String,
        /// Set a private property as NAME=VALUE. You can repeat this option
        #[arg(long = "param", value_name = "NAME=VALUE")]
        parameters: Vec<String>,
        /// Set a common property as NAME=VALUE. You can repeat this option
        #[arg(long = "property", value_name = "NAME=VALUE")]
        properties: Vec<String>,
        /// Run the resource in a separate Resource Monitor
        #[arg(long)]
        separate_monitor: bool,
    },
    /// Delete a resource
    Delete(Named),
    /// Bring a resource and its dependencies online
    Online {
        /// Name or ID
        name: String,
        /// Proceed even if a resource is locked by its library
        #[arg(long)]
        ignore_locked: bool,
    },
    /// Take a resource and its dependents offline
    Offline {
        /// Name or ID
        name: String,
        /// Terminate the resource instead of stopping it gracefully
        #[arg(long)]
        force: bool,
        /// Restart the dependent resources automatically when this resource comes back online
        #[arg(long)]
        temporary: bool,
        /// Proceed even if a resource is locked by its library
        #[arg(long)]
        ignore_locked: bool,
    },
    /// Simulate a resource failure to test the restart and failover policies
    Fail(Named),
    /// Take a resource offline and bring it back online
    Restart(Named),
    /// Call one of a resource's entry points on the node that owns the resource. The result of the
    /// call can change the resource's state. To call ResourceControl, use
    /// `cluster resource control`
    Call {
        /// Name or ID
        name: String,
        /// The entry point
        #[arg(value_enum, ignore_case = true)]
        entry_point: CallableEntryPoint,
    },
    /// Show, inject or clear faults in a resource's entry points (labs only)
    Fault(InjectFault),
    /// Show or set a resource's dependency expression
    #[command(
        about = "Show or set a resource's dependency expression, such as \"[IP] and ([A] or [B])\""
    )]
    Depend {
        /// Name or ID
        name: String,
        /// The dependency expression, or "" to remove all dependencies
        expression: Option<String>,
    },
    /// Add a dependency
    AddDependency {
        /// Name or ID
        name: String,
        /// The resource that must be online first
        provider: String,
    },
    /// Remove a dependency
    RemoveDependency {
        /// Name or ID
        name: String,
        /// The resource to remove from the list of dependencies
        provider: String,
    },
    /// Add a possible owner
    AddOwner {
        /// Name or ID
        name: String,
        /// The node
        node: String,
    },
    /// Remove a possible owner
    RemoveOwner {
        /// Name or ID
        name: String,
        /// The node
        node: String,
    },
    /// Move a resource to another group. All resources in the same dependency tree are also moved
    MoveGroup {
        /// Name or ID
        name: String,
        /// The group
        group: String,
    },
}

/// An entry point that can be called on request.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
#[value(rename_all = "verbatim")]
pub enum CallableEntryPoint {
    LooksAlive,
    IsAlive,
    Online,
    Offline,
    Terminate,
}

/// `cluster resource fault`
#[derive(Args, Debug, Clone, PartialEq, Eq)]
pub struct InjectFault {
    /// Name or ID
    pub name: String,
    /// The entry point: Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive,
    /// ResourceControl, Arbitrate, Release or Cancel. If you omit the entry point, the injected
    /// faults are listed
    #[arg(requires = "fault")]
    pub entry_point: Option<String>,
    /// The fault to inject
    #[arg(value_enum, ignore_case = true)]
    pub fault: Option<FaultArg>,
    /// For a `fail` fault, specify a Win32 error code. For a `delay` fault, specify a duration such
    /// as 500ms or 2s
    pub value: Option<String>,
    /// Affect only the next call on each node
    #[arg(long, requires = "fault")]
    pub once: bool,
    /// Inject the fault only on this node. You can repeat this option
    #[arg(long, value_name = "NODE", requires = "fault")]
    pub node: Vec<String>,
    /// Remove all faults from the resource and release any blocked calls
    #[arg(long, conflicts_with = "entry_point")]
    pub clear: bool,
}

/// What an entry point with a fault does.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultArg {
    /// Report failure without calling the entry point. Depending on the entry point, the result is
    /// an error code or FALSE
    Fail,
    /// Never return from the call
    Hang,
    /// Report success without calling the entry point
    Lie,
    /// Call the entry point, but return the result after a delay
    Delay,
}

impl InjectFault {
    /// The fault to inject; `None` if the command lists or clears faults.
    ///
    /// # Errors
    /// Says which value the fault takes.
    pub fn to_request(&self) -> Result<Option<EntryPointFault>, &'static str> {
        let (Some(entry_point), Some(fault)) = (self.entry_point.clone(), self.fault) else {
            return Ok(None);
        };

        let value = self.value.as_deref();
        let (fault, code, delay_ms) = match fault {
            FaultArg::Fail => {
                let code = value.and_then(|text| text.parse().ok()).filter(|code| *code != 0);
                let code = code.ok_or("`fail` requires a non-zero Win32 code, as in `fail 5`.")?;
                (FaultKind::Fail, Some(code), None)
            }
            FaultArg::Delay => {
                let delay_ms =
                    value.and_then(Millis::parse).and_then(|delay| u32::try_from(delay.0).ok());
                let usage = "`delay` requires a duration with a unit, as in `delay 500ms`, `delay \
                    2s` or `delay 5m`.";
                (FaultKind::Delay, None, Some(delay_ms.ok_or(usage)?))
            }
            FaultArg::Hang | FaultArg::Lie if value.is_some() => {
                return Err("`hang` and `lie` do not take a value.");
            }
            FaultArg::Hang => (FaultKind::Hang, None, None),
            FaultArg::Lie => (FaultKind::Lie, None, None),
        };

        Ok(Some(EntryPointFault {
            entry_point,
            fault,
            code,
            delay_ms,
            once: self.once,
            nodes: self.node.clone(),
        }))
    }
}
