//! The lab's folder: what it contains, and who may use it. Nothing here knows of a running node.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `applied_file` | what the files that were applied have stated |
//! | `disk_contents` | tells the user's files on a disk from the cluster's |
//! | `copy_detection` | recognises a folder that is a copy of another lab's |
//! | `json_file` | reads a file, and never takes a damaged one for a missing one |
//! | `layout` | which nodes are on which network |
//! | `lab_dir` | one lab at a time in a folder |
//! | `node_list` | the names and numbers of the nodes |
//! | `source_file` | the user's file that the lab belongs to |
//! | `starting_document` | the document from which the lab was created |
//! | `stated_sites` | the witness's site, and the links between sites |
//! | `spare_disks` | numbered disks that no resource uses yet |
//! | `addresses` | keeps other labs from using this lab's addresses |

pub(crate) mod addresses;
pub(crate) mod applied_file;
pub(crate) mod client_file;
pub(crate) mod copy_detection;
pub(crate) mod disk_contents;
pub(crate) mod json_file;
pub(crate) mod lab_dir;
pub(crate) mod layout;
pub(crate) mod node_list;
pub(crate) mod source_file;
pub(crate) mod spare_disks;
pub(crate) mod starting_document;
pub(crate) mod stated_sites;

use wolfden_node::security::certificate_authority;

use crate::{banner, detach};

/// What a lab makes in its folder, beside the folders of its nodes.
pub(crate) const OWN_ENTRIES: [&str; 22] = [
    "shared",
    banner::REDIRECT_PAGE,
    certificate_authority::FILE_NAME,
    CLOUD_WITNESS_FOLDER,
    wolfden_client::token::FILE_NAME,
    detach::LOG_FILE,
    LAYOUT_FILE,
    NODE_LIST_FILE,
    STARTING_FILE,
    SOURCE_FILE,
    APPLIED_FILE,
    SECRETS_FILE,
    UNRECORDED_SOURCE_FILE,
    UPGRADE_FILE,
    PORTS_FILE,
    INCOMPLETE_FILE,
    RESET_FILE,
    DISCARDED_FOLDER,
    REFERENCES_FILE,
    CLIENT_FILE,
    SITES_FILE,
    LOCK_FILE,
];

pub(crate) const NODE_LIST_FILE: &str = "nodes.json";

/// The document from which the lab was created.
pub(crate) const STARTING_FILE: &str = "start.toml";

/// Which of the user's files the lab belongs to.
const SOURCE_FILE: &str = "source.json";

/// The version of that file which the cluster has.
const APPLIED_FILE: &str = "applied.json";

/// The secrets that other files have stated.
const SECRETS_FILE: &str = "stated-secrets.json";

/// This file exists while a lab from before format 19 does not know which file it was made from.
const UNRECORDED_SOURCE_FILE: &str = "source.unrecorded";

/// This file exists until the user has been told of an upgrade.
pub(crate) const UPGRADE_FILE: &str = "upgrade.unreported";

/// What format 12 had in place of [`REFERENCES_FILE`].
pub(crate) const PORTS_FILE: &str = "ports.json";

/// This file exists until the starting document has been applied.
const INCOMPLETE_FILE: &str = "start.incomplete";

/// This file exists while a reset replaces the nodes.
const RESET_FILE: &str = "reset.incomplete";

/// Holds the folders of former nodes until they have been deleted.
const DISCARDED_FOLDER: &str = ".discarded";

/// The values that the lab has given to references such as `[[free port 8080]]`.
pub(crate) const REFERENCES_FILE: &str = "references.json";

/// The client that a configuration document has given to the lab.
const CLIENT_FILE: &str = "client.json";
const SITES_FILE: &str = "sites.json";

/// The file in which a lab keeps its layout, since a node that is rebuilt no longer
/// knows its addresses.
pub(crate) const LAYOUT_FILE: &str = "subnets.json";

/// The folder of the lab's own witness server.
pub(crate) const CLOUD_WITNESS_FOLDER: &str = "cloud-witness";

/// The lock, and who holds it.
const LOCK_FILE: &str = "lab.lock";
