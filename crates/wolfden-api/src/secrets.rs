//! Which values may be given to other people, in an import, an export, a shared link or a trace.
//!
//! No list of words finds every password. What can do without private text therefore keeps only
//! [`Secrecy::Harmless`] values. An export must rebuild its cluster, so it keeps the unknown ones too.

use crate::names::{fold, same};

/// Parts of the names of secrets, folded. `ResourceData` is the encrypted password of a network
/// name's computer object, and security descriptors name the accounts of a domain.
const SECRET_NAME_PARTS: [&str; 13] = [
    "PASSWORD",
    "PASSWD",
    "PASSPHRASE",
    "PWD",
    "SECRET",
    "TOKEN",
    "CREDENTIAL",
    "RESOURCEDATA",
    "SECURITY",
    "CERTIFICATE",
    "ENCRYPT",
    "CRYPTO",
    "AUTHORIZATION",
];
/// These count only at the end of a name, as in `ApiKey` and `requirepass`.
const SECRET_NAME_ENDINGS: [&str; 4] = ["KEY", "PASS", "SIG", "ACCESSSIGNATURE"];
/// Properties whose names look like those of secrets.
const MISLEADING_NAMES: [&str; 2] = ["SecurityLevel", "SecurityLevelForStorage"];
/// The private properties that only say where something is, or what it is called.
const HARMLESS_NAMES: [&str; 32] = [
    "AccountName",
    "Address",
    "Aliases",
    "DependsOnSharedVolumes",
    "DhcpAddress",
    "DhcpServer",
    "DhcpSubnetMask",
    "DiskIdGuid",
    "DiskPath",
    "DnsName",
    "DnsSuffix",
    "Drive",
    "EndPointInfo",
    "ExcludeNetworks",
    "InstanceName",
    "InUseNetworks",
    "MappedAddress",
    "Name",
    "Network",
    "NodeAddresses",
    "Path",
    "ScriptFilepath",
    "ServerName",
    "ServiceName",
    "ShareName",
    "SharePath",
    "SubnetMask",
    "TunnelType",
    "VirtualServerName",
    "VmId",
    "VmStoreRootPath",
    "VolumeName",
];

/// What is known about a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Secrecy {
    Harmless,
    /// Text or bytes that may hold anything.
    Unknown,
    /// Its name or its text suggests a secret.
    Secret,
}

/// What a value consists of.
#[derive(Clone, Copy, Debug)]
pub enum Content<'a> {
    Number,
    /// A text, or the lines of a list.
    Text(&'a str),
    Bytes,
}

/// Judges the value with this name.
#[must_use]
pub fn secrecy(name: &str, content: Content<'_>) -> Secrecy {
    let is_listed = |names: &[&str]| names.iter().any(|listed| same(listed, name));
    match content {
        Content::Text("") => Secrecy::Harmless,
        Content::Text(text) if has_secret(text) => Secrecy::Secret,
        _ if is_secret_name(name) && !is_listed(&MISLEADING_NAMES) => Secrecy::Secret,
        Content::Number => Secrecy::Harmless,
        Content::Text(_) if is_listed(&HARMLESS_NAMES) => Secrecy::Harmless,
        Content::Text(_) | Content::Bytes => Secrecy::Unknown,
    }
}

fn is_secret_name(name: &str) -> bool {
    let name: String = fold(name).chars().filter(|ch| ch.is_alphanumeric()).collect();
    SECRET_NAME_PARTS.iter().any(|part| name.contains(part))
        || SECRET_NAME_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// Looks for an option, an assignment or a URL with a secret, as in a command line or a connection
/// string.
fn has_secret(text: &str) -> bool {
    let words: Vec<&str> =
        text.split(|ch: char| ch.is_whitespace() || matches!(ch, ';' | '&' | '?')).collect();
    let names_secret = |word: &&str| {
        let mut parts = word.split(['=', ':']);
        let last = parts.next_back().unwrap_or_default();
        parts.any(is_secret_name) || (last.starts_with('-') && is_secret_name(last))
    };
    let has_url_password = |word: &&str| {
        let authority = word.split_once("://").and_then(|(_, rest)| rest.split('/').next());
        authority.and_then(|text| text.split_once('@')).is_some_and(|(user, _)| user.contains(':'))
    };
    // sqlcmd and mysql have one-letter options for the user and the password.
    let has_option = |option: &str| words.iter().any(|word| word.starts_with(option));
    let is_mysql = words.iter().any(|word| word.contains("mysql") || word.contains("mariadb"));
    let has_login = (has_option("-P") && has_option("-U")) || (has_option("-p") && is_mysql);

    has_login || words.iter().any(|word| names_secret(word) || has_url_password(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_names_and_places_are_harmless() {
        use Content::{Bytes, Number, Text};
        use Secrecy::{Harmless, Secret, Unknown};
        let cases = [
            ("Port", Number, Harmless),
            ("SecurityLevel", Number, Harmless),
            ("address", Text("10.0.0.1"), Harmless),
            ("SharePath", Text(r"\\files\security"), Harmless),
            ("Password", Text(""), Harmless),
            ("CommandLine", Text("redis-server --port 7000 --dir /srv/tokens"), Unknown),
            ("CommandLine", Text("login hunter2"), Unknown),
            ("CommandLine", Text("python3 -u server.py -p 8080"), Unknown),
            ("Url", Text("http://db:5432/a@b"), Unknown),
            ("DiskInfo", Bytes, Unknown),
            ("Password", Number, Secret),
            ("ApiKey", Text("abc"), Secret),
            ("ResourceData", Bytes, Secret),
            ("CommandLine", Text("sqlcmd -S db -U sa -P hunter2"), Secret),
            ("CommandLine", Text("redis-server --requirepass hunter2"), Secret),
            ("CommandLine", Text("mysql -u app -phunter2"), Secret),
            ("CommandLine", Text("run /password:hunter2"), Secret),
            ("Environment", Text("A=1\nPGPASSWORD=hunter2"), Secret),
            ("Database", Text("Server=db;Pwd=hunter2"), Secret),
            ("Path", Text("postgres://app:hunter2@db/shop"), Secret),
            ("EndPointInfo", Text("https://host/blob?sv=1&sig=abc"), Secret),
        ];
        for (name, content, expected) in cases {
            assert_eq!(secrecy(name, content), expected, "{name} = {content:?}");
        }
    }
}
