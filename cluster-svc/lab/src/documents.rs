//! Applies documents to a running lab, and adds what only the lab knows to an export.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `apply` | the requests that apply a document to a cluster |
//! | `creation` | configures a newly formed cluster from the starting document |
//! | `edit` | compares a new version of the lab's file with the previous one |
//! | `update` | follows a lab or a project that has moved, and applies a file that has changed |
//! | `surroundings` | the witness's site, the links between sites, spare disks and embedded scripts |
//! | `references` | `[[lab folder]]` and the other placeholders that keep a file portable |

pub(crate) mod apply;
pub(crate) mod creation;
pub(crate) mod edit;
pub(crate) mod references;
pub(crate) mod surroundings;
pub(crate) mod update;
