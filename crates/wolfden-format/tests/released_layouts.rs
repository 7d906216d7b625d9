//! Every field and variant of every released layout is read, or dropped on purpose.

use serde_reflection::{ContainerFormat, Format as Shape, Registry, VariantFormat};
use wolfden_api::NodeId;
use wolfden_engine::state::{Command, LogBatch, NodeCommand, Removal, RemovalCause};
use wolfden_format::{CURRENT, Format, RELEASES, ReadError, Reader, UnknownFormat};

/// The types that are stored whole. A layout may also have types that are only sent.
const STORED: [&str; 7] =
    ["ClusterState", "LogBatch", "Notice", "Write", "Vote", "ReservationVersion", "DeviceRecord"];

/// Encodes values in which every option is set and every list has an item.
struct Sampler<'a> {
    layout: &'a Registry,
    /// The types that the samples have contained so far.
    seen: Vec<&'a str>,
}

impl<'a> Sampler<'a> {
    /// One sample for a struct, and one for each variant of an enum.
    fn container(&mut self, name: &'a str, count: usize) -> Vec<Vec<u8>> {
        if !self.seen.contains(&name) {
            self.seen.push(name);
        }
        match &self.layout[name] {
            ContainerFormat::UnitStruct => vec![vec![]],
            ContainerFormat::NewTypeStruct(shape) => vec![self.value(shape)],
            ContainerFormat::TupleStruct(shapes) => vec![self.values(shapes)],
            // Its list of bytes holds encoded notices.
            ContainerFormat::Struct(fields) if name == "RecentNotices" => {
                let notice = postcard::to_vec(&self.container("Notice", 1)).unwrap();
                vec![[notice, self.value(&fields[1].value)].concat()]
            }
            ContainerFormat::Struct(fields) => vec![self.values(fields.iter().map(|f| &f.value))],
            ContainerFormat::Enum(variants) => {
                let sample = |(index, variant): (&u32, &'a serde_reflection::Named<_>)| {
                    let content = match &variant.value {
                        VariantFormat::NewType(shape) => self.value(shape),
                        VariantFormat::Tuple(shapes) => self.values(shapes),
                        VariantFormat::Struct(fields) => {
                            self.values(fields.iter().map(|field| &field.value))
                        }
                        VariantFormat::Unit | VariantFormat::Variable(_) => vec![],
                    };
                    [postcard::to_vec(index).unwrap(), content].concat()
                };
                variants.iter().take(count).map(sample).collect()
            }
        }
    }

    fn values(&mut self, shapes: impl IntoIterator<Item = &'a Shape>) -> Vec<u8> {
        shapes.into_iter().flat_map(|shape| self.value(shape)).collect()
    }

    fn value(&mut self, shape: &'a Shape) -> Vec<u8> {
        match shape {
            Shape::TypeName(name) => self.container(name, 1).remove(0),
            Shape::Unit => vec![],
            Shape::Str | Shape::Bytes => vec![1, b'x'],
            Shape::Option(item) | Shape::Seq(item) => [vec![1], self.value(item)].concat(),
            Shape::Map { key, value } => [vec![1], self.value(key), self.value(value)].concat(),
            Shape::Tuple(shapes) => self.values(shapes),
            Shape::TupleArray { content, size } => self.value(content).repeat(*size),
            _ => vec![1],
        }
    }
}

#[test]
fn every_stored_field_and_variant_is_read_or_dropped() {
    for release in RELEASES {
        let layout = serde_json::from_str(release.layout).unwrap();
        let reader = Reader::new(release);
        let mut sampler = Sampler { layout: &layout, seen: STORED.to_vec() };

        let mut next = 0;
        while let Some(&name) = sampler.seen.get(next) {
            for sample in sampler.container(name, usize::MAX) {
                let result = reader.convert(name, &sample).map(drop);
                assert_eq!(result, Ok(()), "{name} of {}; see src/changes.rs", release.version);
            }
            next += 1;
        }
        assert!(next > 70, "{next} types of {}", release.version);
    }
}

/// The bytes are written by hand from the layout of format 1.
#[test]
fn commands_are_renumbered_converted_and_dropped() {
    let set_supported_level = [1, 1, 2, 1];
    let node_down_pruned = [1, 6, 2, 9, 1, 0];
    let proposal = |command: &[u8]| [&[2, 9, 5, 4][..], command].concat();
    let bytes = [
        &[77, 2][..],
        &proposal(&set_supported_level),
        &proposal(&[&[2, 2][..], &set_supported_level, &node_down_pruned].concat()),
    ]
    .concat();

    let batch: LogBatch = Reader::new(&RELEASES[0]).read("LogBatch", &bytes).unwrap();

    let removal = Removal { cause: RemovalCause::Pruned, is_logged: false };
    let expected = NodeCommand::NodeDown { node: NodeId(2), incarnation: 9, removal };
    let commands: Vec<_> = batch.proposals.into_iter().map(|proposal| proposal.command).collect();
    assert_eq!((batch.at.0, commands), (77, vec![Command::batch([expected])]));
}

#[test]
fn damaged_bytes_are_refused() {
    let reader = Reader::new(&RELEASES[3]);
    let nested_batches = [2, 1].repeat(100_000);
    let endless_list = [2, 0xff, 0xff, 0xff, 0xff, 0x0f];
    for bytes in [&[][..], &[9], &[1, 29, 0], &nested_batches, &endless_list] {
        assert_eq!(reader.convert("Command", bytes), Err(ReadError::Damaged));
    }
    assert_eq!(reader.convert("Command", &[1, 29]), Ok(vec![1, 29]));
}

#[test]
fn only_released_formats_and_the_current_one_are_known() {
    let other_digest = Format { digest: CURRENT.digest.map(|digest| !digest), ..CURRENT };
    let between = Format { number: 13, digest: None };
    let later = Format { number: CURRENT.number + 1, ..CURRENT };

    assert_eq!(CURRENT.earlier_release(), Ok(None));
    assert_eq!(Format::parse("12").unwrap().earlier_release().unwrap().unwrap().version, "0.4.0");
    assert_eq!(other_digest.earlier_release(), Err(UnknownFormat::Unreleased(other_digest)));
    assert_eq!(between.earlier_release(), Err(UnknownFormat::Unreleased(between)));
    assert_eq!(later.earlier_release(), Err(UnknownFormat::Later(later)));
    for format in [CURRENT, between] {
        assert_eq!(Format::parse(&format.to_string()), Some(format));
        assert_eq!(Format::take_from_bytes(&format.to_bytes()), Some((format, &[][..])));
    }
}
