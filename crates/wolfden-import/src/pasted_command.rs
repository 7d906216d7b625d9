//! What a pasted PowerShell command says about the output below it.

use wolfden_api::names::same;
use wolfden_api::rpc::Kind;

/// The nouns of the cmdlets whose output may not show what it lists.
const NOUNS: [(&str, Kind); 8] = [
    ("Cluster", Kind::Cluster),
    ("ClusterNode", Kind::Node),
    ("ClusterGroup", Kind::Group),
    ("ClusterGroupSet", Kind::GroupSet),
    ("ClusterResource", Kind::Resource),
    ("ClusterResourceType", Kind::ResourceType),
    ("ClusterNetwork", Kind::Network),
    ("ClusterNetworkInterface", Kind::NetInterface),
];
/// The verbs by which a cmdlet is told from a name with a hyphen.
#[rustfmt::skip]
const VERBS: [&str; 16] = [
    "Add", "Compare", "ConvertTo", "Get", "Group", "Import", "Measure", "Move", "New", "Remove", "Resume", "Set",
    "Start", "Stop", "Suspend", "Test",
];
/// The first words of the commands that only select, sort or format the objects of a pipeline.
#[rustfmt::skip]
const PRESENTERS: [&str; 12] =
    ["?", "fl", "format", "ft", "fw", "more", "oh", "out", "select", "sort", "tee", "where"];
/// Blocks within blocks are followed this far.
const MAX_DEPTH: usize = 4;

/// What follows a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Output {
    /// Only its own members can show what it is.
    #[default]
    Unknown,
    /// A cluster cmdlet has printed it, and it is about this kind of object if that is known.
    Cluster(Option<Kind>),
    /// Another cmdlet has printed it.
    Foreign,
}

/// Whether a line begins with a prompt, such as `PS C:\>` or `[alpha]: PS C:\>`.
pub(super) fn has_prompt(line: &str) -> bool {
    line.split_once('>').is_some_and(|(prompt, _)| {
        words(prompt).any(|word| word == "PS") && !prompt.trim_start().contains("  ")
    })
}

/// What a line would print if it were a command.
pub(super) fn output_of(line: &str) -> Output {
    let command = line.split_once('>').filter(|_| has_prompt(line)).map_or(line, |(_, rest)| rest);
    output_of_block(command, 0)
}

fn output_of_block(code: &str, depth: usize) -> Output {
    let statements =
        split(code, ';').into_iter().map(|statement| output_of_pipeline(&statement, depth));
    let known = Vec::from_iter(statements.filter(|output| *output != Output::Unknown));
    if let [only] = known[..] { only } else { Output::Unknown }
}

fn output_of_pipeline(statement: &Part<'_>, depth: usize) -> Output {
    let mut stages = split(statement.text, '|');
    while let Some(presenter) = stages.pop_if(|stage| is_presenter(&stage.bare)) {
        if presenter.bare.to_ascii_lowercase().contains(" -exp") {
            return Output::Unknown;
        }
    }
    let Some(last) = stages.last() else { return Output::Unknown };

    let Some((verb, noun)) = words(&last.bare).find_map(cmdlet) else {
        // ForEach-Object and Invoke-Command print what their block prints.
        let block = last.text.split_once('{').and_then(|(_, rest)| rest.rsplit_once('}'));
        let block = block.filter(|_| depth < MAX_DEPTH);
        return block.map_or(Output::Unknown, |(inside, _)| output_of_block(inside, depth + 1));
    };

    if same(noun, "ClusterOwnerNode") || same(noun, "ClusterParameter") {
        Output::Cluster(kind_of_owner(&statement.bare))
    } else if noun.get(.."Cluster".len()).is_some_and(|start| same(start, "Cluster")) {
        // Test-Cluster, for one, does not print the cluster.
        Output::Cluster(kind_of(noun).filter(|kind| *kind != Kind::Cluster || same(verb, "Get")))
    } else if stages.len() > 1 || (same(verb, "Get") && !same(noun, "Content")) {
        Output::Foreign
    } else {
        Output::Unknown
    }
}

/// Owners and parameters belong to the object that is named by a parameter or comes from the
/// pipeline.
fn kind_of_owner(pipeline: &str) -> Option<Kind> {
    words(pipeline).rev().find_map(|word| match word.to_ascii_lowercase().as_str() {
        "-group" => Some(Kind::Group),
        "-resource" | "get-clustersharedvolume" => Some(Kind::Resource),
        "-resourcetype" => Some(Kind::ResourceType),
        _ => kind_of(cmdlet(word)?.1),
    })
}

fn kind_of(noun: &str) -> Option<Kind> {
    NOUNS.iter().find(|(name, _)| same(name, noun)).map(|(_, kind)| *kind)
}

/// The verb and the noun of a word that names a cmdlet.
fn cmdlet(word: &str) -> Option<(&str, &str)> {
    word.split_once('-').filter(|(verb, _)| VERBS.iter().any(|known| same(known, verb)))
}

fn is_presenter(stage: &str) -> bool {
    let first = stage.trim_start().split([' ', '-']).next().unwrap_or_default();
    PRESENTERS.iter().any(|presenter| same(presenter, first))
}

fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-')
}

/// A statement, or a stage of a pipeline.
struct Part<'a> {
    text: &'a str,
    /// The text without what is in brackets and quotation marks.
    bare: String,
}

/// Splits code at each separator that is outside brackets and quotation marks.
fn split(code: &str, separator: char) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut bare = String::new();
    let mut depth = 0_usize;
    let mut quote = None;
    for (index, letter) in code.char_indices() {
        match letter {
            _ if quote.is_some() => quote = quote.filter(|mark| *mark != letter),
            '"' | '\'' if code[index + 1..].contains(letter) => quote = Some(letter),
            '(' | '{' => depth += 1,
            ')' | '}' => depth = depth.saturating_sub(1),
            _ if depth > 0 => {}
            _ if letter == separator => {
                parts.push(Part { text: &code[start..index], bare: std::mem::take(&mut bare) });
                start = index + 1;
            }
            _ => bare.push(letter),
        }
    }
    parts.push(Part { text: &code[start..], bare });
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_cmdlet_that_makes_objects_decides() {
        let of = |kind| Output::Cluster(Some(kind));
        for (line, expected) in [
            (
                r"[alpha]: PS C:\> get-clusternode | ? {$_.State -eq 'Up'} | sort Name | ft -a",
                of(Kind::Node),
            ),
            (r"[PS] C:\>Get-MailboxDatabase", Output::Foreign),
            ("Get-ClusterNode | ForEach-Object { Get-VM -ComputerName $_ | ft }", Output::Foreign),
            ("Get-ClusterResource | Group-Object OwnerGroup", Output::Foreign),
            ("Get-Cluster SHOP | Add-ClusterSharedVolume -Name Archive", Output::Cluster(None)),
            ("Invoke-Command alpha { Get-ClusterGroup }", of(Kind::Group)),
            ("Get-ClusterGroup -Cluster (Get-Cluster) | Select @{n='a';e={1}}", of(Kind::Group)),
            ("Import-Module FailoverClusters; Get-ClusterNetwork", of(Kind::Network)),
            ("Move-ClusterGroup 'Get-Mail | x' -Node b", of(Kind::Group)),
            ("Get-ClusterGroup Db | Get-ClusterOwnerNode | fl", of(Kind::Group)),
            ("Get-ClusterGroup | Select-Object -ExpandProperty OwnerNode", Output::Unknown),
            ("(Get-ClusterGroup Db).OwnerNode", Output::Unknown),
            ("Get-ClusterNode; Get-ClusterGroup", Output::Unknown),
            ("Here's what I get", Output::Unknown),
        ] {
            assert_eq!(output_of(line), expected, "{line}");
        }
    }
}
