//! `cluster validate`, for a file or for a copy of the running cluster.

mod ranking;
mod votes;

use std::io::Write;

use anyhow::{Context, Result, anyhow};
use cluster_api::names;
use cluster_config::Document;
use cluster_engine::quorum::{Layout, explore_layout};
use cluster_engine::state::properties::Timing;
use cluster_sim::World;
use cluster_sim::report::html;
use cluster_sim::sweep::{Options, Source, SweepError};
use cluster_sim::validation::{self, Outcome, Status};
use cluster_view::lab::SiteLinkView;
use cluster_view::simulation::ConditionSource;

use super::what_if::copy_cluster;
use crate::args::{Examined, Validate};
use crate::error::{PathContext, into_usage_error, refuse_overwriting_input, usage_error};
use crate::output::write_text;
use crate::session::Session;
use crate::sim::{Progress, load_source};

/// The seed of every simulated copy.
const SEED: u64 = 1;

pub(crate) fn run_offline(options: &Validate, is_json: bool, out: &mut dyn Write) -> Result<()> {
    let (text, verdict) = ExaminedCluster::from_file(&options.examined)?.validate(options, is_json)?;
    write_text(out, &text).and(verdict)
}

pub(crate) async fn run_live(session: &Session, options: &Validate) -> Result<()> {
    let (text, verdict) =
        ExaminedCluster::from_session(session, &options.examined).await?.validate(options, session.json)?;
    session.print_text(&text).and(verdict)
}

/// A cluster's configuration, with what is known of it beyond that.
struct ExaminedCluster {
    source: Source,
    /// Takes the place of what a scenario says.
    witness_site: Option<String>,
    /// The distances of a lab.
    links: Vec<SiteLinkView>,
    /// That of a live cluster.
    status: Option<Status>,
}

impl ExaminedCluster {
    fn from_file(options: &Examined) -> Result<ExaminedCluster> {
        let source = match options.nodes.zip(options.model) {
            Some((nodes, model)) => Source::from_model(nodes, model.into(), Timing::Real, !options.no_dynamic)?,
            None => load_source(options.file.as_deref().context("name a file")?, options.windows)?,
        };
        let copy =
            ExaminedCluster { source, witness_site: options.witness_site.clone(), links: Vec::new(), status: None };
        copy.check_witness_site(options)
    }

    /// Copies the live cluster with the faults that are in force and the measured times of its resources. No further
    /// fault means anything to a cluster without quorum: that is copied by its configuration, with all nodes up.
    async fn from_session(session: &Session, options: &Examined) -> Result<ExaminedCluster> {
        let client = &session.client;
        let mut copy = copy_cluster(session).await?;
        let status = Status {
            has_quorum: !copy.conditions.lacks_quorum,
            nodes: client.nodes().await?.into_iter().map(|node| (node.name, node.state)).collect(),
            resources: client.resources().await?.into_iter().map(|resource| (resource.name, resource.state)).collect(),
        };
        if !status.has_quorum {
            let document = Document::parse(&client.export_configuration("json").await?)?;
            copy.state = cluster_config::build_cluster(&document)
                .map_err(|all| anyhow!(all.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")))
                .context("the cluster cannot be copied")?;
            copy.conditions.source = ConditionSource::Configuration;
        }
        // Only a lab knows where the witness stands.
        let in_lab = copy.conditions.sites.iter().find(|site| site.witness).map(|site| site.name.clone());
        let (witness_site, links) = (options.witness_site.clone().or(in_lab), copy.conditions.site_links.clone());
        let cluster =
            ExaminedCluster { source: Source::Copy(Box::new(copy)), witness_site, links, status: Some(status) };
        cluster.check_witness_site(options)
    }

    fn check_witness_site(self, options: &Examined) -> Result<ExaminedCluster> {
        if options.witness_site.is_some() && self.layout()?.model.witness().is_none() {
            return Err(usage_error("this cluster has no witness; leave out --witness-site"));
        }
        Ok(self)
    }

    fn layout(&self) -> Result<Layout> {
        match &self.source {
            Source::State(state) => Ok(Layout::of(state, self.witness_site.as_deref())),
            Source::Copy(copy) => Ok(Layout::of(&copy.state, self.witness_site.as_deref())),
            Source::Script(_) | Source::Snapshot(_) => {
                let world = self.world().map_err(into_usage_error)?;
                Ok(validation::layout_of(&world, world.newest_state().ok_or(SweepError::NoNodeUp)?))
            }
        }
    }

    /// `cluster validate`: the report as text or JSON, and the error to end with if a test has failed.
    fn validate(&self, options: &Validate, is_json: bool) -> Result<(String, Result<()>)> {
        if let Some(file) = &options.examined.file {
            refuse_overwriting_input(file, &[&options.html])?;
        }
        let has_details = options.details || options.pairs || options.sequences;
        let faults = Options { resources: has_details, pairs: options.pairs, sequences: options.sequences };
        let mut bar = Progress::new(1, "faults");
        let mut progress = |done: usize, total: usize| bar.set_position(done as u64, total as u64);
        let report = validation::validate(&|| self.world(), self.status.clone(), faults, &mut progress);
        bar.finish();
        let mut report = report.map_err(into_usage_error)?;
        let known: Vec<&str> = report.tests.iter().map(|test| test.name).collect();
        for name in report.select(&options.include, &options.ignore) {
            eprintln!("cluster: there is no test or category '{name}'");
        }
        if report.tests.is_empty() {
            return Err(usage_error(format!("no test is selected; there are: {}", known.join(", "))));
        }
        if let Some(page) = &options.html {
            std::fs::write(page, html::validation_page(&report)).with_path(page)?;
        }
        let mut json = serde_json::to_value(&report)?;
        let mut text = report.to_text();
        if has_details {
            let layout = self.layout()?;
            let table = explore_layout(&layout).map_err(into_usage_error)?;
            json["Faults"] = serde_json::to_value(&report.sweep)?;
            json["Ranking"] = serde_json::to_value(&report.advice.candidates)?;
            json["Votes"] = votes::to_json(&layout, &table);
            text += &format!(
                "
Roles after each fault
{}",
                report.sweep.table()
            );
            text += &format!(
                "
Quorum configurations, ranked by counting votes
{}",
                ranking::to_text(&report.advice)
            );
            text += &format!(
                "
{}",
                votes::to_text(&layout, &table)
            );
        }
        let text = if is_json {
            format!(
                "{json:#}
"
            )
        } else {
            text
        };
        let failed: Vec<&str> = report.tests.iter().filter(|t| t.outcome == Outcome::Failed).map(|t| t.name).collect();
        Ok((text, if failed.is_empty() { Ok(()) } else { Err(anyhow!("failed: {}", failed.join(", "))) }))
    }

    fn world(&self) -> Result<World, SweepError> {
        let mut world = self.source.world(SEED)?;
        let witness =
            world.newest_state().and_then(|state| state.quorum.witness.as_ref()).map(|witness| witness.resource);
        if let Some((site, witness)) = self.witness_site.as_ref().zip(witness) {
            let site = world.sites.sites().iter().find(|known| names::same(known, site)).unwrap_or(site).clone();
            world.sites.place_device(&site, witness);
        }
        for link in &self.links {
            world.sites.set_quality(&link.from, &link.to, link.quality);
        }
        Ok(world)
    }
}
