//! Checks each sentence of a headline against what really happened.
//!
//! Each `about_*` function returns whether a sentence is true, or `None` if it does not recognize
//! the sentence. A sentence that none of them recognizes counts as false.
//!
//! A headline is the history's summary of the cluster's state at one time. A moment is a snapshot
//! of what was really running in the simulation.

use wolfden_view::history::{Headline, HeadlineSeverity, History, format_duration};

use super::subjects::{Subject, sentences};
use super::truth::{GroundTruth, Moment, Node, Role, Service, Verdict, require};

/// Checks the headline at one time.
pub(super) fn check(history: &History, truth: &GroundTruth, at: u64) -> Verdict {
    let headline = history.headline_at(at).ok_or("there is no headline")?;
    let text = headline.text.to_string();
    for sentence in sentences(&headline.title).chain(sentences(&text)) {
        truth.check_at(at, |moment| {
            let is_true = about_cluster(sentence, moment)
                .or_else(|| about_outages(sentence, history, at))
                .or_else(|| about_votes(sentence, moment))
                .or_else(|| about_nodes(sentence, moment))
                .or_else(|| about_roles(sentence, moment))
                .or_else(|| about_counts(sentence, moment));
            require(is_true == Some(true), || {
                format!("headline: '{sentence}' is {is_true:?}; really {moment:?}")
            })
        })?;
    }

    let check = |is_true: &dyn Fn(&Moment) -> bool| {
        truth.check_at(at, |moment| {
            require(is_true(moment), || {
                format!("headline: '{} {text}' hides {moment:?}", headline.title)
            })
        })
    };
    // Outages are checked separately, because the news of a failed role can lag behind that of a
    // started node.
    let is_warning = headline.severity == HeadlineSeverity::Warning;
    check(&|moment| !is_warning || !moment.roles.iter().any(|role| role.has_outage))?;
    check(&|moment| is_complete(headline, &text, moment))
}

/// Whether the headline has the right severity, and mentions the nodes that are lost.
fn is_complete(headline: &Headline, text: &str, moment: &Moment) -> bool {
    let has = |service| moment.members().any(|node| node.service == service);
    let mentions = |word| headline.title.contains(word) || text.contains(word);
    let has_trouble = has(Service::Down) || has(Service::Frozen);
    let is_severity_true = match headline.severity {
        HeadlineSeverity::Healthy => is_healthy(moment),
        HeadlineSeverity::Warning => moment.has_quorum() && !has_trouble,
        HeadlineSeverity::Alarm => moment.nodes.iter().any(|node| node.has_lease_or_grace),
        HeadlineSeverity::QuorumLost => !moment.has_quorum(),
        HeadlineSeverity::Unknown => false,
    };
    is_severity_true
        && (!has(Service::Down) || mentions(" down"))
        && (!has(Service::Frozen) || mentions(" frozen"))
}

fn does_everything_run(moment: &Moment) -> bool {
    let has_service =
        |name: &String| moment.node(name).is_some_and(|node| node.service == Service::Running);
    moment
        .roles
        .iter()
        .all(|role| (role.serves() || !role.is_wanted()) && role.serves_on.iter().all(has_service))
}

fn is_healthy(moment: &Moment) -> bool {
    let are_nodes_healthy =
        moment.members().all(|node| node.is_up() && !node.is_paused() && !node.is_leaving);
    are_nodes_healthy && moment.cuts.is_empty() && does_everything_run(moment)
}

/// Checks a sentence about overall health, quorum, the witness or connectivity. A sentence about a
/// cut is accepted if anything at all is cut.
fn about_cluster(sentence: &str, moment: &Moment) -> Option<bool> {
    let is_cut = [" is cut", " are cut", " pulled", " has no power"]
        .iter()
        .any(|words| sentence.contains(words));
    Some(match sentence {
        "Healthy" => is_healthy(moment),
        "No roles are down" => does_everything_run(moment) && moment.roles.iter().any(Role::serves),
        "Not all roles are online" => counted_roles(moment).any(|role| !role.serves()),
        "No roles are running" => !moment.roles.iter().any(Role::serves),
        "Quorum is lost" | "There is no quorum" => !moment.has_quorum(),
        "The cluster is stopped" => moment.nodes.iter().all(|node| node.service == Service::Down),
        "Quorum is in doubt" => moment.nodes.iter().any(|node| node.has_lease_or_grace),
        "Quorum was forced, and another side has quorum too" => {
            moment.nodes.iter().any(|node| node.has_lease && !node.is_of_newest_lineage)
        }
        "No node holds the witness" => {
            !moment.nodes.iter().any(|node| node.hosts_witness && node.is_of_newest_lineage)
        }
        "A paused node does not start roles until it is resumed" => moment
            .roles
            .iter()
            .any(|role| !role.serves() && moment.node(&role.owner).is_some_and(Node::is_paused)),
        "The cluster has no roles" => moment.roles.iter().all(|role| role.is_system),
        "No role has a resource yet" => counted_roles(moment).next().is_none(),
        _ if sentence.starts_with("Quorum is forced") => moment.force_count > 0,
        _ if is_cut => !moment.cuts.is_empty(),
        // This sentence reports what the nodes have agreed on. It can appear without any cut, after
        // messages were lost or a link was restored, so it is always accepted.
        _ if sentence.starts_with("Not all nodes are connected") => true,
        _ => return None,
    })
}

/// Compares a stated length with the history's own outages, which the `lanes` module checks.
fn about_outages(sentence: &str, history: &History, at: u64) -> Option<bool> {
    if let Some((_, length)) = Subject::around(sentence, &["was offline for"]) {
        return Some(has_been_offline(history, length, at));
    }
    let prefixes = ["Last outage: ", "It was unavailable for ", "The longest outage was "];
    let claim = prefixes.iter().find_map(|prefix| sentence.strip_prefix(prefix))?;
    let length = claim.rsplit(", ").next()?.trim_start_matches("at most ");

    let ended = || {
        history
            .roles
            .iter()
            .flat_map(|lane| &lane.outages)
            .filter(|outage| outage.to.is_some_and(|to| to <= at))
    };
    let last_end = ended().filter_map(|outage| outage.to).max();
    let mut candidates =
        ended().filter(|outage| outage.to == last_end || !sentence.starts_with("Last"));
    Some(candidates.any(|outage| format_duration(outage.length(at)) == length))
}

/// Whether some role had stopped serving for exactly `length`, ending no later than `by`.
pub(super) fn has_been_offline(history: &History, length: &str, by: u64) -> bool {
    let mut pauses =
        history.roles.iter().flat_map(|lane| lane.spans.split(|span| span.state.is_serving()));
    pauses.any(|spans| {
        spans.first().zip(spans.last()).is_some_and(|(first, last)| {
            last.to <= by && format_duration(last.to - first.from) == length
        })
    })
}

/// Checks only the numbers. The `lanes` module checks which voters are present.
fn about_votes(sentence: &str, moment: &Moment) -> Option<bool> {
    let needed = moment.vote_count / 2 + 1;
    if sentence == "No votes to spare" {
        return Some(moment.has_quorum());
    } else if sentence.starts_with("Enough votes are present") {
        return Some(!moment.has_quorum());
    }

    let numbers: Vec<usize> =
        sentence.split([' ', ',', ';']).filter_map(|word| word.parse().ok()).collect();
    let [.., present, total, said_needed] = numbers[..] else { return None };
    if sentence.contains(" may still win the witness ") && present + 1 != needed {
        return Some(false);
    }
    sentence
        .ends_with(" needed")
        .then_some(present < needed && (total, said_needed) == (moment.vote_count, needed))
}

/// Checks a sentence such as `n1 is paused`. A sentence about down or frozen nodes must cover all
/// such nodes; any other sentence may cover only some of the nodes to which it applies.
fn about_nodes(sentence: &str, moment: &Moment) -> Option<bool> {
    let names_where = |condition: &dyn Fn(&Node) -> bool| -> Vec<&String> {
        moment.members().filter(|node| condition(node)).map(|node| &node.name).collect()
    };
    // If the sentence ends with one of the `predicates`, its subject must meet the `condition`.
    let subject_is = |predicates: &[&str], condition: &dyn Fn(&Node) -> bool| {
        Some(Subject::before(sentence, predicates)?.is_among(names_where(condition)))
    };
    let subject_is_exactly = |predicates: &[&str], service| {
        Some(
            Subject::before(sentence, predicates)?.is(names_where(&|node| node.service == service)),
        )
    };
    let is_outside = |node: &Node| node.service == Service::Running && !node.is_up();
    let in_grace = || Subject::around(sentence, &["keeps its", "keep their"]);

    subject_is_exactly(&["is down", "are down"], Service::Down)
        .or_else(|| subject_is_exactly(&["is frozen", "are frozen"], Service::Frozen))
        .or_else(|| {
            subject_is(&["is paused", "are paused", "could not be drained"], &Node::is_paused)
        })
        .or_else(|| {
            subject_is(&["has no quorum", "have no quorum"], &|node| {
                is_outside(node) && !node.has_lease
            })
        })
        .or_else(|| {
            subject_is(
                &["has not joined yet", "have not joined yet", "is quarantined", "are quarantined"],
                &is_outside,
            )
        })
        .or_else(|| {
            subject_is(
                &["has no contact with a majority", "have no contact with a majority"],
                &|n| n.has_lease_or_grace,
            )
        })
        .or_else(|| {
            subject_is(&["is leaving the cluster", "are leaving the cluster"], &|node| {
                node.is_leaving
            })
        })
        .or_else(|| Some(in_grace()?.0.is_among(names_where(&|node| node.has_lease_or_grace))))
}

/// Checks a sentence such as `Web is back on n2`. The sentence need not mention every role to which
/// it applies.
fn about_roles(sentence: &str, moment: &Moment) -> Option<bool> {
    let names_where = |condition: &dyn Fn(&Role) -> bool| -> Vec<&String> {
        moment.roles.iter().filter(|role| condition(role)).map(|role| &role.name).collect()
    };
    let subject_is = |predicates: &[&str], condition: &dyn Fn(&Role) -> bool| {
        Some(Subject::before(sentence, predicates)?.is_among(names_where(condition)))
    };
    let subject_is_on = |predicates: &[&str], condition: &dyn Fn(&Role, &str) -> bool| {
        let (subject, place) = Subject::around(sentence, predicates)?;
        Some(subject.is_among(names_where(&|role| condition(role, place))))
    };

    if let Some(rest) =
        sentence.strip_prefix("A resource of ").or(sentence.strip_prefix("Resources of "))
    {
        return Some(
            Subject::before(rest, &["has failed", "have failed"])?
                .is_among(names_where(&Role::serves)),
        );
    }
    if let Some(names) = sentence.strip_prefix("No node can host ") {
        return Some(Subject(names).is_among(names_where(&|role| !role.serves())));
    }
    if let Some(subject) = Subject::before(sentence, &["is still online", "are still online"]) {
        let resources = moment.roles.iter().flat_map(|role| &role.resources);
        let online = resources.filter(|resource| !resource.online_on.is_empty());
        return Some(subject.is_among(online.map(|resource| &resource.name)));
    }

    // An orphan is a role that still runs on a node whose Cluster service is down or frozen.
    let is_orphan = |role: &Role| {
        moment.nodes.iter().any(|node| node.service != Service::Running && role.runs_on(&node.name))
    };
    if let Some(rest) = sentence.strip_prefix("The state of ") {
        return Some(Subject::before(rest, &["is unknown"])?.is_among(names_where(&is_orphan)));
    }

    let is_up_on = |role: &Role, place: &str| Subject(place).is(&role.up_on);
    subject_is(&["is unavailable", "are unavailable", "are starting"], &|role| !role.serves())
        .or_else(|| {
            subject_is(&["has failed", "have failed"], &|role| !role.serves() && role.is_wanted())
        })
        .or_else(|| {
            subject_is(&["is waiting to start", "are waiting to start"], &|role| {
                !role.serves() && role.is_wanted()
            })
        })
        .or_else(|| subject_is(&["are back"], &Role::serves))
        .or_else(|| {
            subject_is(&["are stopping", "are unreachable"], &|role| role.is_up() && !role.serves())
        })
        .or_else(|| {
            subject_is(&["is partly online", "are partly online"], &|r| {
                r.serves_on.iter().any(|on| !r.is_fully_online_on(on))
            })
        })
        .or_else(|| subject_is(&["are running twice"], &|role| role.up_on.len() > 1))
        .or_else(|| subject_is(&["are still running without a Cluster service"], &is_orphan))
        .or_else(|| {
            subject_is_on(&["is still running on"], &|role, place| {
                is_orphan(role) && is_up_on(role, place)
            })
        })
        .or_else(|| subject_is_on(&["is back on", "is running on both"], &is_up_on))
        .or_else(|| {
            subject_is_on(&["is stopping on", "is unreachable on"], &|role, place| {
                is_up_on(role, place) && !role.serves()
            })
        })
        .or_else(|| {
            subject_is_on(&["is starting on"], &|role, place| {
                !role.serves() && moment.is_starting(role, place)
            })
        })
}

/// Checks a sentence that states how many roles are online or stopped.
fn about_counts(sentence: &str, moment: &Moment) -> Option<bool> {
    let roles = || counted_roles(moment);
    let total = roles().count();
    let online = roles().filter(|role| role.serves()).count();
    let unwanted = roles().filter(|role| !role.serves() && !role.is_wanted()).count();
    // A role is unseen if it serves on a node whose Cluster service is down. The headline need not
    // count such a role as online.
    let is_down =
        |name: &String| moment.node(name).is_some_and(|node| node.service == Service::Down);
    let unseen = roles().filter(|role| role.serves_on.iter().any(is_down)).count();

    let numbers: Vec<usize> = sentence.split(' ').filter_map(|word| word.parse().ok()).collect();
    let is_share_true = |stated_online, stated_total| {
        (online - unseen..=online).contains(&stated_online) && stated_total == total
    };
    Some(match (sentence, &numbers[..]) {
        ("The only role is online", _) => (online, total) == (1, 1),
        ("The only role is stopped", _) => (unwanted, total) == (1, 1),
        ("Both roles are online", _) => (online, total) == (2, 2),
        (_, &[all]) if sentence.ends_with(" roles are online") => (online, total) == (all, all),
        (_, &[stated_online, stated_total]) if sentence.ends_with(" online") => {
            is_share_true(stated_online, stated_total)
        }
        (_, &[stated_online, stated_total, offline]) if sentence.ends_with(" stopped") => {
            is_share_true(stated_online, stated_total) && offline <= unwanted
        }
        _ => return None,
    })
}

/// System groups and roles without resources are not counted.
fn counted_roles(moment: &Moment) -> impl Iterator<Item = &Role> {
    moment.roles.iter().filter(|role| !role.is_system && !role.resources.is_empty())
}
