//! The routes that a lab serves beside those of its nodes.
//!
//! The lab builds its router from [`LabRoute::ALL`], and `openapi.json` is generated from the same
//! list, so the two cannot differ. A node answers them with 404.

use axum::routing::MethodFilter;

use super::route::Method;

macro_rules! lab_routes {
    ($($variant:ident: $method:ident $path:literal $summary:literal;)+) => {
        /// A route below `/lab`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum LabRoute {
            $(#[doc = $summary] $variant,)+
        }

        impl LabRoute {
            /// Every lab route.
            pub const ALL: &[LabRoute] = &[$(LabRoute::$variant),+];

            /// The route's method, its path without the API's prefix, and its summary.
            fn definition(self) -> (Method, &'static str, &'static str) {
                match self {
                    $(LabRoute::$variant => (Method::$method, $path, $summary),)+
                }
            }
        }
    };
}

lab_routes! {
    Show: Get "/lab" "The lab's nodes, their processes and the active faults";
    Client: Get "/lab/client" "The results of the lab's client, or null; after=N returns only \
        requests after number N; wait= first makes a client command write and read once more";
    End: Post "/lab/end" "Stops the cluster and the lab; the shutdown is complete when the lab process exits";
    StartAll: Post "/lab/start" "Starts all nodes that are stopped and not evicted";
    Heal: Post "/lab/heal" "Restores all links, cables and storage paths, thaws and starts all \
        nodes";
    Reset: Post "/lab/reset" "Undoes all faults, returns the roles to their starting nodes, and \
        clears failure counts and the history; responds when the lab is ready";
    KillSeveral: Post "/lab/kill" "Kills several nodes simultaneously, or none if any of them cannot be killed";
    AddNode: Post "/lab/nodes" "Joins a new or evicted node to the cluster";
    RemoveNode: Delete "/lab/nodes/{node}" "Deletes the folder of an evicted node";
    Start: Post "/lab/nodes/{node}/start" "Starts a node";
    Stop: Post "/lab/nodes/{node}/stop" "Stops a node cleanly";
    Kill: Post "/lab/nodes/{node}/kill" "Kills all processes of a node, or only its Cluster service";
    Freeze: Post "/lab/nodes/{node}/freeze" "Suspends all processes of a node, or only its Cluster service";
    Thaw: Post "/lab/nodes/{node}/thaw" "Resumes a frozen node's processes";
    Command: Post "/lab/commands" "Like /commands, but also injects faults and starts or adds nodes";
    AddDisk: Post "/lab/disks" "Attaches one more spare disk to all nodes";
    Links: Put "/lab/links" "Cuts or restores the link between two nodes";
    Cables: Put "/lab/cables" "Pulls or plugs in network cables of a node";
    Partition: Put "/lab/partition" "Cuts the links between sides, and restores all others";
    Storage: Put "/lab/storage" "Cuts or restores the path from a node to all disks and shares, or \
        from all nodes to one device";
    Site: Post "/lab/sites/{site}" "Assigns nodes to a site, configures or cuts its links, or switches its power off or on";
}

impl LabRoute {
    /// The route's path, with the API's prefix.
    #[must_use]
    pub fn path(self) -> String {
        let (_, path, _) = self.definition();
        super::route_table::full_path(path)
    }

    /// The route's HTTP method.
    #[must_use]
    pub fn method(self) -> MethodFilter {
        let (method, ..) = self.definition();
        method.filter()
    }

    /// The route's entry in `openapi.json`.
    #[cfg(test)]
    pub(super) fn description(self) -> super::route::Route {
        use wolfden_view::{Accepted, lab, lab_client, request};

        use super::openapi::Type;
        use super::route::{BodySchema, Consistency, route};

        let (method, path, summary) = self.definition();
        let base = route(
            method,
            path,
            &format!("Only in a lab. {summary}"),
            Consistency::Local,
            || async {},
        )
        .with_response_schema(BodySchema::AcceptedAs(Type::of::<lab::LabView>()));
        match self {
            LabRoute::Show => base.with_response::<lab::LabView>(),
            LabRoute::Client => base
                .with_response_schema(BodySchema::Optional(Type::of::<lab_client::ClientView>()))
                .with_query(&["after", "wait"]),
            LabRoute::End => base.with_body::<lab::EndRequest>(),
            LabRoute::Reset => base.with_body::<lab::ResetRequest>(),
            LabRoute::KillSeveral => base.with_body::<lab::KillRequest>(),
            LabRoute::AddNode => base.with_body::<lab::NewNode>(),
            LabRoute::Start => base.with_body::<lab::StartSwitches>(),
            LabRoute::Kill | LabRoute::Freeze => base.with_body::<lab::FaultScope>(),
            LabRoute::Links => base.with_body::<lab::LinkChange>(),
            LabRoute::Cables => base.with_body::<lab::CableChange>(),
            LabRoute::Partition => base.with_body::<lab::PartitionRequest>(),
            LabRoute::Storage => base.with_body::<lab::StorageChange>(),
            LabRoute::Command => base
                .with_body::<request::RunCommand>()
                .with_response_schema(BodySchema::AcceptedAs(Type::of::<Accepted>())),
            LabRoute::Site => base.with_body::<lab::SiteAction>(),
            LabRoute::StartAll
            | LabRoute::Heal
            | LabRoute::RemoveNode
            | LabRoute::Stop
            | LabRoute::Thaw
            | LabRoute::AddDisk => base,
        }
    }
}
