//! Replays the committed corpus of each fuzz target. `UPDATE_EXPECT=1` rewrites its files `seed-N`
//! from `seeds.rs`.

use std::fs;
use std::path::Path;

mod seeds;

fn replay(target: &str, check: fn(&[u8]) -> bool, seeds: &[Vec<u8>]) {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus").join(target);
    for (number, seed) in seeds.iter().enumerate() {
        let path = dir.join(format!("seed-{number}"));
        if std::env::var_os("UPDATE_EXPECT").is_some() {
            fs::write(&path, seed).unwrap();
        }
        assert!(
            fs::read(&path).ok().as_ref() == Some(seed),
            "{} is stale: run with UPDATE_EXPECT=1",
            path.display()
        );
        assert!(check(seed), "{} is not accepted", path.display());
    }
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let input = fs::read(&path).unwrap();
        assert!(
            std::panic::catch_unwind(|| check(&input)).is_ok(),
            "the panic above: {}",
            path.display()
        );
    }
}

#[test]
fn property_list_corpus_replays() {
    replay("property-list", wolfden_fuzz::property_list, &seeds::property_lists());
}

#[test]
fn reg_text_corpus_replays() {
    replay("reg-text", wolfden_fuzz::reg_text, &seeds::reg_texts());
}

#[test]
fn frames_corpus_replays() {
    replay("frames", wolfden_fuzz::frames, &seeds::monitor_frames());
}

#[test]
fn pdu_corpus_replays() {
    replay("pdu", wolfden_fuzz::pdu, &seeds::pdus());
}

#[test]
fn ndr_corpus_replays() {
    replay("ndr", wolfden_fuzz::ndr, &seeds::ndr_parameters());
}

#[test]
fn dependencies_corpus_replays() {
    replay("dependencies", wolfden_fuzz::dependencies, &seeds::dependency_expressions());
}

#[test]
fn real_clusters_corpus_replays() {
    replay("real-clusters", wolfden_fuzz::real_clusters, &seeds::cluster_exports());
}
