//! `cluster disk`.

use anyhow::Result;
use cluster_view::DiskView;
use cluster_view::request::NewDiskResource;

use crate::args::Disk;
use crate::output;
use crate::session::Session;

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
            session
                .print(&disks, || output::table(&["Number", "Name", "Id", "Resource", "Path"], disks.iter().map(row)))
        }
        Disk::Add { disk, name } => {
            session.bring_online(session.client.add_disk(&disk, &NewDiskResource { name })).await
        }
    }
}
