//! Loads the cluster that `what-if`, `validate` and `study` examine: a copy of the running cluster,
//! a cluster defined in a file, or new clusters built from `--nodes`.

use std::path::Path;

use anyhow::{Result, anyhow};
use clap::ValueEnum;
use wolfden_analysis::forecast::ClusterCopy;
use wolfden_analysis::study::template::{Origin, Template};
use wolfden_analysis::sweep::Source;
use wolfden_engine::state::ClusterState;
use wolfden_engine::state::properties::Profile;
use wolfden_project::cluster_file::ClusterFile;
use wolfden_sim::arbitration::Algorithm;
use wolfden_sim::scenario::{Loaders, MAX_SCENARIO_BYTES, quote_name};

use crate::arbitration::library;
use crate::args::{Common, Examined, ModelArg};
use crate::error::{PathContext, into_usage_error, usage_error};

/// The clusters that the command line describes. Only `--nodes` and `--model` can describe more
/// than one.
pub(crate) fn load_all(
    common: &Common,
    file: Option<&Path>,
    options: &Examined,
) -> Result<Vec<Template>> {
    let profile = Profile { windows: options.windows, timing: options.timing };
    let mut clusters = Vec::new();
    let models = if options.model.is_empty() { ModelArg::value_variants() } else { &options.model };
    for nodes in &options.nodes {
        clusters.extend(
            models.iter().map(|model| Template::of_model(*nodes, (*model).into(), profile)),
        );
    }

    match file {
        Some(_) if !clusters.is_empty() => {
            return Err(usage_error("specify either a file or --nodes"));
        }
        Some(path) => clusters.push(Template::new(read_file(path, profile)?)),
        None if clusters.is_empty() => {
            clusters.push(Template::new(copy_running_cluster(common, profile)?))
        }
        None => {}
    }

    for cluster in &mut clusters {
        cluster.witness_site.clone_from(&options.witness_site);
        cluster.has_static_votes = options.no_dynamic;
        cluster.loaders = file.map(loaders).unwrap_or_default();
    }
    Ok(clusters)
}

/// The one cluster that the command line describes.
pub(crate) fn load(common: &Common, file: Option<&Path>, options: &Examined) -> Result<Template> {
    match <[Template; 1]>::try_from(load_all(common, file, options)?) {
        Ok([cluster]) => Ok(cluster),
        Err(_) => Err(usage_error(
            "specify a single value each for --nodes and --model, as in --nodes 4 --model \
             node-share",
        )),
    }
}

/// Builds the cluster of a template without varying any parameter. Errors are prefixed with `file`.
pub(crate) fn source(cluster: &Template, file: Option<&Path>) -> Result<Source> {
    let source = cluster.source(&[]).map_err(into_usage_error);
    match file {
        Some(path) => source.with_path(path),
        None => source,
    }
}

/// Reads the files that the scenario at this path names, for a run in virtual time.
pub(crate) fn loaders(scenario: &Path) -> Loaders {
    Loaders {
        witness: Some(library::loader(scenario, library::load)),
        cluster: Some(wolfden_testing::scenario::cluster_loader(scenario)),
    }
}

/// Reads a configuration document, a Windows export or a scenario.
fn read_file(path: &Path, profile: Profile) -> Result<Origin> {
    let is_cluster_file = |head: &[u8]| ClusterFile::is_recognised(path, head);
    let limit = |head: &[u8]| {
        if is_cluster_file(head) { ClusterFile::size_limit(path, head) } else { MAX_SCENARIO_BYTES }
    };
    let bytes = wolfden_text::read_bytes(path, limit).with_path(path)?;
    if !is_cluster_file(&bytes) {
        let text = wolfden_text::decode(&bytes).with_path(path)?;
        return Ok(Origin::Scenario { text, profile });
    }

    let file = ClusterFile::from_bytes(path, &bytes, profile.windows)?;
    let cluster = file.build()?;
    let problems = wolfden_lab::check_nodes_and_subnets(&file.document);
    if !problems.is_empty() && !file.is_foreign {
        return Err(file.error(&problems).into());
    }
    if profile.timing.is_some() {
        return Err(usage_error("a configuration file defines its own timing; omit --timing"));
    }
    for warning in file.warnings() {
        eprintln!("{warning}");
    }
    if wolfden_sim::world::live_copy::custom_witness(&cluster.state).is_some() {
        eprintln!(
            "note: the custom witness is simulated as a built-in one, because this command runs no \
             code from a configuration file. To simulate the library, start the cluster with \
             `cluster up FILE`, and repeat this command without the file."
        );
    }
    let conditions = cluster.conditions();
    let copy = ClusterCopy { conditions, state: cluster.state, witness: None };
    Ok(Origin::Cluster(Source::Copy(Box::new(copy))))
}

/// Copies the running cluster, including its active faults and measured resource timings.
fn copy_running_cluster(common: &Common, profile: Profile) -> Result<Origin> {
    if profile != Profile::default() {
        return Err(usage_error(
            "--windows and --timing apply to a file or to --nodes, not to the running cluster",
        ));
    }

    let response = crate::query_cluster(common, async |session| {
        Ok(session.client.simulation_state().await?)
    })?;
    let mut copy = ClusterCopy::decode(&response.state, response.conditions)
        .map_err(|refusal| anyhow!(refusal.message))?;
    copy.witness = load_witness(&copy.state);
    Ok(Origin::Cluster(Source::Copy(Box::new(copy))))
}

/// The code of a custom witness, if this computer has its library and can run it in virtual time.
fn load_witness(state: &ClusterState) -> Option<Algorithm> {
    library::load_witness(state).unwrap_or_else(|error| {
        eprintln!("note: the custom witness is simulated as a built-in one: {error}");
        None
    })
}

/// Separates the arguments `[FILE] LINE...`.
pub(crate) fn split_file(arguments: &[String]) -> (Option<&Path>, Vec<String>) {
    let is_verb =
        |word: &str| wolfden_sim::scenario::keywords().any(|keyword| keyword.word == word);
    // A misspelt file is recognized by its dot or slash.
    let is_file = |first: &str| {
        let exists = Path::new(first).is_file();
        let looks_like_path = first.contains(['.', '/']) && !first.contains(' ');
        (exists && !is_verb(first)) || looks_like_path
    };
    match arguments {
        [first, rest @ ..] if is_file(first) => (Some(Path::new(first)), scenario_lines(rest)),
        _ => (None, scenario_lines(arguments)),
    }
}

/// Turns arguments into scenario lines: `"kill n1" "kill n2"` is two lines, and the unquoted
/// `kill n1` is one. The first argument decides; `heal` is a complete line although it is a single
/// word.
fn scenario_lines(arguments: &[String]) -> Vec<String> {
    if arguments.first().is_none_or(|first| first.contains(' ') || first == "heal") {
        return arguments.to_vec();
    }
    if arguments[0] == "cluster" {
        return vec![wolfden_api::shell::join(arguments)];
    }
    // Keywords must stay bare, and a word may have its quotation marks already.
    let quote = |word: &String| {
        let is_quoted = word.len() > 1 && word.starts_with('"') && word.ends_with('"');
        let is_special = word.starts_with('#') || (word.contains('"') && !is_quoted);
        if is_special || word.contains(char::is_whitespace) {
            quote_name(word)
        } else {
            word.clone()
        }
    };
    vec![arguments.iter().map(quote).collect::<Vec<_>>().join(" ")]
}
