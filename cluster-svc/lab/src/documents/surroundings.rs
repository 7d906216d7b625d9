//! The parts of a document that describe the lab around the cluster.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::link::LinkQuality;
use wolfden_api::names::same;
use wolfden_config::{Document, Lab, OMITTED, Part, SiteLink};
use wolfden_history::{Command, Fact};
use wolfden_os::private_files;
use wolfden_view::DifferenceView;
use wolfden_view::Sign;

use crate::error::LabError;
use crate::faults::sites;
use crate::folder::client_file;
use crate::folder::spare_disks::{self, DEFAULT_DISKS};
use crate::folder::stated_sites::StatedSites;
use crate::state::LabState;

/// The folder of [`Lab::files`], as a document names it.
const SHARED_FOLDER: &str = "[[lab folder]]/shared/";
const MACHINES_NEED_RESTART: &str = "the lab: separate, shared and services are read from its own \
     file when it starts; run `cluster down`, and then `cluster up FILE`";
/// A larger script is not embedded in an export.
const MAX_EMBEDDED_BYTES: u64 = 1 << 20;

/// Adds the lab's sites, spare disks and client to an export.
pub(crate) fn describe(lab: &LabState, document: &mut Document) {
    document.lab.spare_disks =
        Some(spare_disks::count(&lab.directory)).filter(|n| *n != DEFAULT_DISKS);
    document.lab.separate = lab.settings.separate;
    document.lab.shared.clone_from(&lab.settings.shared);
    document.lab.services.clone_from(&lab.settings.services);

    // A file whose client names a deleted resource would be invalid.
    let state = lab.state();
    let client = state.client_command.clone();
    document.client = client.filter(|client| document.resource(&client.resource).is_some());

    if let Some(quorum) = document.quorum.as_mut().filter(|quorum| quorum.witness.is_some()) {
        quorum.witness_site = state.sites.site_of_device(&()).map(str::to_owned);
    }
    // A link to an empty site has no effect, and a file cannot name such a site.
    let witness_site = document.quorum.as_ref().and_then(|quorum| quorum.witness_site.as_deref());
    let is_used = |site: &str| witness_site == Some(site) || !state.sites.nodes_at(site).is_empty();
    let links = state.sites.links().filter(|(a, b, _)| is_used(a) && is_used(b));
    document.site_links =
        links.map(|(a, b, quality)| SiteLink::new([a.into(), b.into()], quality)).collect();
    document.sort();
}

/// Embeds the scripts and service units that are stored in the lab's shared folder, so that an
/// export outlives the lab. The document must have its references already.
pub(crate) fn embed_scripts(lab: &LabState, document: &mut Document) {
    let mut files = std::collections::BTreeMap::new();
    let scripts = document.resources().filter_map(|(_, resource)| resource.text("ScriptFilepath"));
    let named = scripts.filter_map(|path| path.strip_prefix(SHARED_FOLDER));
    let units = service_units(lab, document);
    for name in named.chain(units.iter().chain(lab.document.lab.files.keys()).map(String::as_str)) {
        let path = lab.directory.join("shared").join(name);
        let is_small = fs::metadata(&path).is_ok_and(|file| file.len() <= MAX_EMBEDDED_BYTES);
        if Lab::is_file_name(name)
            && is_small
            && let Ok(text) = fs::read_to_string(path)
        {
            files.insert(name.to_owned(), text);
        }
    }
    document.lab.files = files;
}

/// The unit files of the document's services, relative to the shared folder.
fn service_units(lab: &LabState, document: &Document) -> Vec<String> {
    let services: Vec<&str> =
        document.resources().filter_map(|(_, resource)| resource.text("ServiceName")).collect();
    let Ok(entries) = fs::read_dir(lab.directory.join("shared/services")) else {
        return Vec::new();
    };

    let mut units = Vec::new();
    for entry in entries.flatten() {
        let file = entry.file_name().to_string_lossy().into_owned();
        if let Some(name) = file.strip_suffix(".service")
            && services.iter().any(|service| same(service, name))
        {
            units.push(format!("services/{file}"));
        }
    }
    units
}

/// How the lab differs from what the document states. With `exact`, a link that it omits must be
/// ideal.
pub(crate) fn differences(lab: &LabState, document: &Document, exact: bool) -> Vec<DifferenceView> {
    let mut details = Vec::new();
    let disks = spare_disks::count(&lab.directory);
    if let Some(wanted) = document.lab.spare_disks.filter(|wanted| *wanted > disks) {
        details.push(format!("spare_disks: {disks} -> {wanted}"));
    }
    details.extend(changed_files(lab, &document.lab).map(|(name, _)| format!("file '{name}'")));
    if has_other_client(lab, document, exact) {
        let command = document.client.as_ref().map_or("none", |client| &client.command);
        details.push(format!("client -> {command}"));
    }

    let stated = StatedSites::load(&lab.directory).ok().flatten();
    let changed_links = stated.unwrap_or_default().changed_links;
    let state = lab.state();
    let current_site = state.sites.site_of_device(&());
    if let Some(wanted) =
        witness_site(document).filter(|site| current_site.is_none_or(|at| !same(at, site)))
    {
        details.push(format!("witness_site: {} -> {wanted}", current_site.unwrap_or("not set")));
    }
    let withdrawn = document.withdrawn_from_cluster();
    if let Some(site) = current_site.filter(|_| withdrawn.contains(&Part::WitnessSite)) {
        details.push(format!("witness_site: {site} -> not set"));
    }
    for link in &document.site_links {
        let current = state.sites.links().find(|(a, b, _)| link.connects(&[a, b]));
        let wanted = link.quality().unwrap_or_default();
        if current.map(|(_, _, quality)| quality).unwrap_or_default() != wanted {
            let [a, b] = &link.sites;
            details.push(format!("the link between {a} and {b} -> {wanted}"));
        }
    }
    for (a, b, quality) in state.sites.links() {
        let link = SiteLink::new([a.to_owned(), b.to_owned()], quality);
        let is_listed = document.site_links.iter().any(|listed| listed.connects(&link.sites));
        let is_changed = changed_links.iter().any(|changed| changed.connects(&link.sites));
        if !is_listed && (exact || (withdraws_link(document, &link) && !is_changed)) {
            details.push(format!("the link between {a} and {b}: {quality} -> not set"));
        }
    }

    if details.is_empty() {
        return Vec::new();
    }
    vec![DifferenceView { sign: Sign::Changed, object: "the lab".to_owned(), details }]
}

/// What a document states about the nodes' machines that a running lab cannot change.
pub(crate) fn left_out(lab: &LabState, wanted: &Lab) -> Option<String> {
    let is_stated = wanted.describes_machines();
    let differs = wanted.wants_separation() != lab.settings.wants_separation()
        || wanted.shared != lab.settings.shared
        || wanted.services != lab.settings.services;
    (is_stated && differs).then(|| MACHINES_NEED_RESTART.to_owned())
}

/// Creates the spare disks, and writes the files as executable scripts.
pub(crate) fn create_disks_and_files(lab: &LabState, wanted: &Lab) -> Result<(), Refusal> {
    let refusal = |text: String| Refusal::new(win32::ERROR_ACCESS_DENIED, text);
    spare_disks::create(&lab.directory, wanted.spare_disks.unwrap_or(0))
        .map_err(|error| refusal(error.to_string()))?;
    for (name, text) in changed_files(lab, wanted) {
        let path = lab.directory.join("shared").join(name);
        let folder = path.parent().expect("the file is in the shared folder");
        if name.contains('/') && folder.is_symlink() {
            let folder = folder.display();
            return Err(refusal(format!(
                "{folder} is a link, so the lab does not write '{name}'; remove the link, or the \
                 entry in [lab.files]"
            )));
        }
        fs::create_dir_all(folder)
            .and_then(|()| private_files::replace(&path, text))
            .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o700)))
            .map_err(|error| refusal(format!("{} cannot be written: {error}", path.display())))?;
    }
    Ok(())
}

/// Gives the lab the document's client. With `exact`, a document without one removes it.
pub(crate) fn set_client(lab: &LabState, document: &Document, exact: bool) -> Result<(), Refusal> {
    if !has_other_client(lab, document, exact) {
        return Ok(());
    }
    client_file::save(&lab.directory, document.client.as_ref()).map_err(|error| {
        Refusal::new(win32::ERROR_ACCESS_DENIED, format!("the lab cannot save its client: {error}"))
    })?;
    lab.state().client_command.clone_from(&document.client);
    Ok(())
}

fn has_other_client(lab: &LabState, document: &Document, exact: bool) -> bool {
    let is_withdrawn = document.withdrawn_from_cluster().contains(&Part::Client);
    (exact || is_withdrawn || document.client.is_some())
        && document.client != lab.state().client_command
}

/// Places the witness and sets the links that the document lists. With `exact`, all other links
/// become ideal.
pub(crate) async fn set_sites(
    lab: &LabState,
    document: &Document,
    exact: bool,
) -> Result<(), Refusal> {
    let edit = |stated: &mut StatedSites| {
        let is_replaced = |old: &SiteLink| {
            exact || document.site_links.iter().any(|link| link.connects(&old.sites))
        };
        stated.changed_links.retain(|link| !is_replaced(link));
        stated.links.retain(|link| !is_replaced(link) && !withdraws_link(document, link));
        stated.links.extend(document.site_links.iter().cloned());

        let is_withdrawn = document.withdrawn_from_cluster().contains(&Part::WitnessSite);
        let kept = stated.witness_site.take().filter(|_| !is_withdrawn);
        stated.witness_site = witness_site(document).map(str::to_owned).or(kept);
    };
    change_sites(lab, &StatedSites::edit(&lab.directory, edit).map_err(LabError::into_refusal)?)
        .await
}

/// Replaces all records of sites with what a new cluster's document states. They take effect with
/// [`load_sites`].
pub(crate) fn save_starting_sites(lab: &LabState, document: &Document) -> Result<(), LabError> {
    let starting = StatedSites {
        links: document.site_links.clone(),
        changed_links: Vec::new(),
        witness_site: witness_site(document).map(str::to_owned),
    };
    StatedSites::edit(&lab.directory, |stated| *stated = starting).map(drop)
}

/// Gives a lab that has just started its sites.
pub(crate) async fn load_sites(lab: &LabState) -> Result<(), Refusal> {
    match StatedSites::load(&lab.directory).map_err(LabError::into_refusal)? {
        Some(stated) => change_sites(lab, &stated).await,
        None => set_sites(lab, &lab.document, false).await,
    }
}

/// Undoes every delay and loss between sites that no document has stated.
pub(crate) async fn restore_links(lab: &LabState) -> Result<(), Refusal> {
    let stated = StatedSites::edit(&lab.directory, |stated| stated.changed_links.clear());
    change_sites(lab, &stated.map_err(LabError::into_refusal)?).await
}

async fn change_sites(lab: &LabState, stated: &StatedSites) -> Result<(), Refusal> {
    {
        let mut state = lab.state();
        let before = state.sites.clone();
        state.sites.clear_qualities();
        for link in &stated.links {
            let [a, b] = &link.sites;
            state.sites.set_quality(a, b, link.quality().unwrap_or_default());
        }
        for link in &stated.changed_links {
            let [a, b] = &link.sites;
            state.sites.change_quality(a, b, link.quality().unwrap_or_default());
        }
        match &stated.witness_site {
            Some(site) => state.sites.place_device(site, ()),
            None => state.sites.remove_device(&()),
        }
        if state.sites == before {
            return Ok(());
        }

        let had_link = |link: &(&str, &str, LinkQuality)| before.links().any(|old| old == *link);
        let is_impaired = |a, b| state.sites.links().any(|(x, y, _)| (x, y) == (a, b));
        let restored = before.links().filter(|(a, b, _)| !is_impaired(*a, *b));
        let restored = restored.map(|(a, b, _)| (a, b, LinkQuality::default()));
        for (a, b, quality) in state.sites.links().filter(|link| !had_link(link)).chain(restored) {
            lab.history.record(Fact::Command(Command::link(a, b, quality)));
        }
    }
    sites::announce_sites(lab, "the witness's site and the links between sites were set".to_owned())
        .await
}

fn withdraws_link(document: &Document, link: &SiteLink) -> bool {
    let mut parts = document.withdrawn_from_cluster().iter();
    parts.any(|part| matches!(part, Part::Link(sites) if link.connects(sites)))
}

fn witness_site(document: &Document) -> Option<&str> {
    document.quorum.as_ref()?.witness_site.as_deref()
}

fn changed_files<'a>(
    lab: &LabState,
    wanted: &'a Lab,
) -> impl Iterator<Item = (&'a String, &'a String)> {
    let shared = lab.directory.join("shared");
    let files = wanted.files.iter().filter(|(_, text)| *text != OMITTED);
    files.filter(move |(name, text)| {
        fs::read_to_string(shared.join(name)).ok().as_ref() != Some(text)
    })
}
