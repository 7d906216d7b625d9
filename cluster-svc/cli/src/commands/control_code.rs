//! A control code on the command line: its number, or its name.

use anyhow::Result;
use wolfden_api::codes::control;
use wolfden_api::rpc::Kind;

use crate::error::usage_error;

/// How many similar names an error lists.
const MAX_SUGGESTIONS: usize = 5;

/// Parses a decimal or `0x` number, a name such as `CLUSCTL_RESOURCE_GET_NAME`, or a short name
/// such as `get-name`, whose prefix is implied by `kind`.
pub(super) fn parse(kind: Kind, text: &str) -> Result<u32> {
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        let hex = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"));
        let number = hex.map_or_else(|| text.parse(), |hex| u32::from_str_radix(hex, 16));
        return number
            .map_err(|error| usage_error(format!("'{text}' is not a control code: {error}.")));
    }

    let (prefix, codes) = codes_of(kind);
    let name = text.to_ascii_uppercase().replace('-', "_");
    let short = name.strip_prefix(prefix).unwrap_or(&name);
    let unprefixed_codes =
        codes.iter().filter_map(|(name, code)| Some((name.strip_prefix(prefix)?, *code)));
    if let Some((_, code)) = unprefixed_codes.clone().find(|(name, _)| *name == short) {
        return Ok(code);
    }

    let similar: Vec<&str> = unprefixed_codes
        .map(|(name, _)| name)
        .filter(|name| name.contains(short))
        .take(MAX_SUGGESTIONS)
        .collect();
    let advice = match similar.is_empty() {
        true => format!("Specify a number or a name such as {prefix}GET_FLAGS or GET_FLAGS"),
        false => format!("Similar names: {}", similar.join(", ")),
    };
    Err(usage_error(format!("'{text}' is not a control code for this kind of object. {advice}.")))
}

/// Returns the common name prefix and the control codes for a kind of object.
fn codes_of(kind: Kind) -> (&'static str, &'static [(&'static str, u32)]) {
    match kind {
        Kind::Cluster => ("CLUSCTL_CLUSTER_", control::CLUSTER),
        Kind::Node => ("CLUSCTL_NODE_", control::NODE),
        Kind::Group => ("CLUSCTL_GROUP_", control::GROUP),
        Kind::Resource => ("CLUSCTL_RESOURCE_", control::RESOURCE),
        Kind::ResourceType => ("CLUSCTL_RESOURCE_TYPE_", control::RESOURCE_TYPE),
        Kind::Network => ("CLUSCTL_NETWORK_", control::NETWORK),
        Kind::NetInterface => ("CLUSCTL_NETINTERFACE_", control::NETINTERFACE),
        Kind::GroupSet => ("CLUSCTL_GROUPSET_", control::GROUPSET),
        Kind::AffinityRule => ("CLUSCTL_AFFINITYRULE_", control::AFFINITYRULE),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_code_is_a_number_or_a_name() {
        // Reference 05.1.
        for text in [
            "0x01400086",
            "20971654",
            "CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES",
            "set-private-properties",
        ] {
            assert_eq!(parse(Kind::Resource, text).ok(), Some(0x0140_0086), "{text}");
        }
        assert_eq!(parse(Kind::Group, "SET_PRIVATE_PROPERTIES").ok(), Some(0x0340_0086));
        for (text, fragment) in [
            ("0xZ", "is not a control code: invalid digit"),
            ("class", "GET_CLASS_INFO"),
            ("CLUSCTL_GROUP_GET_NAME", "a name such as CLUSCTL_RESOURCE_GET_FLAGS"),
        ] {
            let error = parse(Kind::Resource, text).expect_err(text).to_string();
            assert!(error.contains(fragment), "{error}");
        }
    }
}
