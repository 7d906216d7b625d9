//! `cluster disk`.

use anyhow::Result;
use wolfden_view::DiskView;
use wolfden_view::request::{NewDiskResource, NewSharedVolume};

use crate::args::{Disk, DiskChange};
use crate::output;
use crate::session::Session;

const ONLINE_WAIT_S: u32 = 60;

pub(crate) async fn run(session: &Session, verb: Disk) -> Result<()> {
    match verb {
        Disk::List { available } => {
            let mut disks = session.client.disks().await?;
            disks.retain(|disk| !available || disk.resource.is_none());

            let row = |disk: &DiskView| {
                let number = disk.number.map(|number| number.to_string()).unwrap_or_default();
                [
                    number,
                    disk.name.clone(),
                    disk.id.clone(),
                    disk.resource.clone().unwrap_or_default(),
                    disk.volume_path.clone(),
                ]
            };
            session.print(&disks, || {
                output::table(&["Number", "Name", "Id", "Resource", "Path"], disks.iter().map(row))
                    + &volume_table(&disks)
            })
        }
        Disk::Change(DiskChange::Share { resource, volume }) => {
            // Right after `disk add`, the disk is still coming online. If that takes too long, the
            // cluster refuses the change.
            let _ = session.client.resource_settled(&resource).wait(ONLINE_WAIT_S).await;
            session
                .change(session.client.share_disk(&resource, &NewSharedVolume { name: volume }))
                .await
        }
        Disk::Change(DiskChange::Unshare { resource }) => {
            session.change(session.client.unshare_disk(&resource)).await
        }
        Disk::Add { disk, name } => {
            session.change(session.client.add_disk(&disk, &NewDiskResource { name })).await
        }
    }
}

/// The state of each shared volume on each node; nothing if there are none.
fn volume_table(disks: &[DiskView]) -> String {
    let mut rows = Vec::new();
    for volume in disks.iter().filter_map(|disk| disk.shared_volume.as_ref()) {
        let suffix = if volume.maintenance_mode { " (maintenance mode)" } else { "" };
        rows.extend(volume.nodes.iter().map(|node| {
            [
                volume.name.clone(),
                volume.coordinator.clone(),
                node.node.clone(),
                format!("{}{suffix}", node.state.name()),
            ]
        }));
    }

    if rows.is_empty() {
        String::new()
    } else {
        format!("\n{}", output::table(&["SharedVolume", "Coordinator", "Node", "State"], rows))
    }
}
