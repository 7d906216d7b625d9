//! Removes from a real cluster's export what other people must not see.
//!
//! A value is dropped, not masked, so no trace of it remains in the document.

use wolfden_api::built_in_types::{self, Class};
use wolfden_api::names::same;
use wolfden_api::secrets::{Content, Secrecy, secrecy};
use wolfden_config::{Document, Findings, Setting, SettingsAt, Treatment};

use crate::Privacy;

/// Removes the values that `privacy` does not keep, and records a finding for each object that had
/// any.
pub(super) fn remove_secrets(document: &mut Document, privacy: Privacy, findings: &mut Findings) {
    let keeps_text = privacy == Privacy::KeepText;
    let is_dropped = |name: &str, setting: &mut Setting, is_private: bool| {
        let is_kept_text = keeps_text && !setting.strings_mut().is_empty();
        match setting.secrecy(name) {
            Secrecy::Harmless => false,
            Secrecy::Unknown => is_private && privacy == Privacy::HarmlessOnly,
            Secrecy::Secret => !is_kept_text,
        }
    };

    let mut incomplete = Vec::new();
    for resource in document.groups.iter_mut().flat_map(|group| &mut group.resources) {
        let mut parameters = resource.parameters.iter_mut();
        if built_in_types::is_generic(&resource.type_name)
            && parameters.any(|(name, setting)| is_dropped(name, setting, true))
        {
            incomplete.push(resource.name.clone());
        }
        // A lab has a server of its own, and no use for the key of the real account.
        if keeps_text && resource.class() == Class::CloudWitness {
            resource.parameters.retain(|name, setting| setting.secrecy(name) != Secrecy::Secret);
        }
        // Checkpointed registry keys may contain anything.
        for checkpoint in &mut resource.checkpoints {
            checkpoint.content.clear();
        }
        let is_secret = |path: &str| Setting::Number(0).secrecy(path) == Secrecy::Secret;
        resource.keys.retain(|path, _| {
            let is_kept = keeps_text || !is_secret(path);
            if !is_kept {
                let subject = format!("resource '{}', key '{path}'", resource.name);
                findings.add(Treatment::Secret, subject, "not kept");
            }
            is_kept
        });
    }

    for SettingsAt { place, is_private, settings } in document.settings_mut() {
        let dropped =
            settings.extract_if(.., |name, setting| is_dropped(name, setting, is_private));
        let names: Vec<String> = dropped.map(|(name, _)| name).collect();
        if !names.is_empty() {
            findings.add(Treatment::Secret, place, format!("{}: not kept", names.join(", ")));
        }
    }

    // A program must not run without a part of its settings. Without its target, it is simulated.
    for resource in document.groups.iter_mut().flat_map(|group| &mut group.resources) {
        if !incomplete.contains(&resource.name) {
            continue;
        }
        let target =
            built_in_types::find(&resource.type_name).and_then(|item| item.target_property);
        resource.parameters.retain(|name, _| target.is_none_or(|target| !same(name, target)));
        let reason = "it needs values that were not kept; to keep them, use --keep-private-text";
        findings.add(Treatment::Simulated, format!("resource '{}'", resource.name), reason);
    }
}

/// Replaces the log lines that quote a secret.
pub(super) fn remove_secret_lines<'a>(
    lines: impl Iterator<Item = &'a mut String>,
    privacy: Privacy,
) {
    for line in lines.filter(|_| privacy != Privacy::KeepText) {
        if secrecy("", Content::Text(line)) == Secrecy::Secret {
            "(This line was not kept, because it may hold a secret.)".clone_into(line);
        }
    }
}
