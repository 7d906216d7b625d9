//! What the lab asks of its running nodes, and what it sends them. Nothing here starts or stops a
//! process.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `status_poll` | the loop that keeps the lab's view of its nodes up to date |
//! | `evictions` | finds the nodes that the cluster has evicted |
//! | `configuration` | reads the sites and the names of the networks |
//! | `paths` | tells each node which of its links, cables and storage paths are cut |
//! | `settling` | whether the cluster has noticed its faults and settled |
//! | `separation` | imposes the cuts on the programs of separate nodes |
//! | `health` | which nodes respond, and which have quorum |
//! | `history` | collects the records of what ran where and when |
//! | `arbitration_observer` | checks the invariants of the quorum resource's arbitration |

pub(crate) mod arbitration_observer;
pub(crate) mod configuration;
pub(crate) mod evictions;
pub(crate) mod health;
pub(crate) mod history;
pub(crate) mod paths;
pub(crate) mod separation;
pub(crate) mod settling;
pub(crate) mod status_poll;
