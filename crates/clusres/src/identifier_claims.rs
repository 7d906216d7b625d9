//! Identifiers that must lead to one place in the whole cluster, such as drive letters.
//!
//! Each is a claim (see [`crate::claim_files`]) that records its *target*: the disk, name or share
//! that it leads to. An identifier follows its target from node to node.

use resapi::codes::win32;
use resapi::{Error, Result};
use serde::{Deserialize, Serialize};
use wolfden_api::names::fold;

use crate::claim_files::{self, Claim, ClaimPath, HeldClaim};
use crate::resource_instance::Instance;
use crate::storage::disk_info::id_for_name;

/// The folder of the claims, in the shared directory.
const FOLDER: &str = "identifiers";

/// Something by which programs find a resource.
#[derive(Clone, Copy)]
pub(crate) enum Identifier<'a> {
    DriveLetter(char),
    MountPoint(&'a str),
    /// A NetBIOS name, DNS name or alias.
    HostName(&'a str),
    Share {
        server: &'a str,
        name: &'a str,
    },
}

#[derive(Serialize, Deserialize)]
struct Record {
    target: String,
    resource: String,
    node: String,
}

impl Identifier<'_> {
    /// Claims the identifier for `target`, which this node must already own. An earlier claim for
    /// the same target is therefore out of date, as that of a frozen node is, and is taken over.
    ///
    /// # Errors
    /// `ERROR_DUP_NAME` if the identifier leads to another target; file system errors.
    pub(crate) fn claim(self, instance: &Instance, target: &str) -> Result<HeldClaim> {
        let (kind, value) = match self {
            Self::DriveLetter(letter) => ("drive", letter.to_ascii_uppercase().to_string()),
            Self::MountPoint(name) => ("volume", name.to_owned()),
            Self::HostName(name) => ("name", fold(name)),
            Self::Share { server, name } => ("share", fold(&format!("//{server}/{name}"))),
        };
        let path = ClaimPath {
            folder: instance.env.shared_dir.join(FOLDER),
            // The value itself may be too long for a file name.
            stem: format!("{kind}-{}", id_for_name(&value)),
            extension: "claim",
        };
        let record = Record {
            target: target.to_owned(),
            resource: instance.name().to_owned(),
            node: instance.env.node.clone(),
        };

        let mut attempt = Claim::try_acquire(path.clone(), &record)?;
        if matches!(&attempt, Err(Some(holder)) if holder.target == target) {
            claim_files::revoke(&path);
            attempt = Claim::try_acquire(path, &record)?;
        }

        let holder = match attempt {
            Ok(claim) => return Ok(claim.release_on_drop(instance.context.log())),
            Err(Some(holder)) => format!("resource {} on node {}", holder.resource, holder.node),
            Err(None) => "another resource".to_owned(),
        };
        let text =
            format!("the {kind} {value} is a duplicate: {holder} has it; change one of them");
        Err(Error::new(win32::ERROR_DUP_NAME, text))
    }
}
