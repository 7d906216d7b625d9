//! The table of simulated resource types: every type of the reference that has no implementation here.

use super::{Rows, put};

/// Types that work for real; the others are simulated.
const WORKING: [&str; 13] = [
    "Physical Disk",
    "Storage Pool",
    "Local Quorum",
    "IP Address",
    "IPv6 Address",
    "Network Name",
    "Distributed Network Name",
    "File Share",
    "File Server",
    "File Share Witness",
    "Generic Application",
    "Generic Service",
    "Generic Script",
];

/// The text of `clusres/src/simulated/table.rs`.
pub(super) fn in_rust(types: &Rows, properties: &Rows) -> String {
    let mut text = String::from(
        "//! Every simulated type. Made from docs/reference/data/resource-types.csv and private-properties.csv by `cargo xtask codegen`.\n\
         //! What these tables mark as uncertain is left out.\n\n\
         use resapi::{Property, Required, ResourceClass};\n\nuse super::{Facts, row};\n\n\
         /// Name, name with its mark, why it is simulated, class, required dependencies, private properties.\n#[rustfmt::skip]\npub(super) const TABLE: &[Facts] = &[\n",
    );
    for row in types.iter().filter(|row| !WORKING.contains(&row[0].as_str())) {
        let class = match row[3].as_str() {
            "STORAGE" => "Storage",
            "NETWORK" => "Network",
            _ => "Unknown",
        };
        let required = row[5].split(';').map(str::trim).filter_map(|one| match one {
            "storage class" => Some("Required::Class(ResourceClass::Storage)".to_owned()),
            // Everything else than the name of a type is a remark.
            one => types.iter().any(|known| known[0] == one).then(|| format!("Required::Type(\"{one}\")")),
        });
        let required: Vec<String> = required.collect();
        let is_own = |property: &&Vec<String>| property[0].split(" / ").any(|name| name == row[0]);
        let own: Vec<String> = properties.iter().filter(is_own).map(|row| property(row)).collect();
        put(
            &mut text,
            format_args!(
                "    row(\"{0}\", \"{0} (simulated)\", \"{3}\", ResourceClass::{class}, &[{1}], &[{2}]),",
                row[0],
                required.join(", "),
                own.join(", "),
                row[12]
            ),
        );
    }
    text.push_str("];\n");
    text
}

fn property(row: &[String]) -> String {
    let name = &row[1];
    let number = |cell: &str| {
        let value = match cell.strip_prefix("0x") {
            Some(hex) => u32::from_str_radix(hex, 16),
            None => cell.parse::<u32>(),
        };
        value.unwrap_or(0)
    };
    let mut text = match row[2].as_str() {
        "DWORD" => {
            let (default, least, most) = (number(&row[3]), number(&row[4]), number(&row[5]));
            // Where the table has no limits it says 0.
            let range = if most > 0 { format!(".range({least}, {most})") } else { String::new() };
            format!("Property::number(\"{name}\", {default}){range}")
        }
        "MULTI_SZ" => format!("Property::list(\"{name}\")"),
        "BINARY" | "FILETIME" => format!("Property::bytes(\"{name}\")"),
        _ => format!("Property::text(\"{name}\")"),
    };
    if row[6] == "yes" {
        text.push_str(".read_only()");
    }
    text
}
