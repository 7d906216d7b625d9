//! Control codes for private properties, class and dependencies, all derived from the declarations
//! of a type.

use resapi::codes::control::*;
use resapi::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
    ERROR_EXCEPTION_IN_RESOURCE_CALL, ERROR_INVALID_DATA, ERROR_INVALID_FUNCTION,
    ERROR_INVALID_PARAMETER, ERROR_RESOURCE_PROPERTIES_STORED, ERROR_SUCCESS,
};
use resapi::sys::property_list::{self, Format, syntax};
use resapi::sys::wide;
use resapi::testing::{self, Outcome};
use resapi::{
    Context, Control, Error, Properties, Required, ResourceClass, ResourceType, Result, Value,
    Worker,
};

struct Site;

#[derive(Properties)]
struct Settings {
    _path: String,
    #[property(default = 80, range = 1..=65535)]
    _port: u32,
    _aliases: Vec<String>,
    _secret: Vec<u8>,
    #[property(default = "%TEMP%", expand)]
    _home: String,
    #[property(read_only)]
    hits: u32,
}

impl ResourceType for Site {
    const NAME: &str = "Site";
    const CLASS: ResourceClass = ResourceClass::Network;
    const REQUIRED_DEPENDENCIES: &[Required] =
        &[Required::Type("IP Address"), Required::Class(ResourceClass::Storage)];
    type Properties = Settings;
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(Self)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result {
        cx.store(Settings::HITS, settings.hits + 1)
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }

    fn resource_control(
        &self,
        _: Option<&mut ()>,
        code: u32,
        input: &[u8],
        cx: &Context,
    ) -> Result<Control> {
        Ok(match code {
            CLUSCTL_RESOURCE_GET_FLAGS => Control::Done(vec![1, 0, 0, 0]),
            CLUSCTL_RESOURCE_SET_NAME => {
                return Err(Error::new(
                    ERROR_ACCESS_DENIED,
                    format!("{} bytes of name", input.len()),
                ));
            }
            CLUSCTL_RESOURCE_GET_NETWORK_NAME => {
                Control::Done(wide::to_bytes(&cx.property(Settings::PATH)?))
            }
            CLUSCTL_RESOURCE_DELETE => Control::done(),
            CLUSCTL_RESOURCE_EVICT_NODE => Control::Stored,
            CLUSCTL_RESOURCE_ADD_OWNER => panic!("told to panic"),
            _ => Control::Default,
        })
    }

    fn resource_type_control(code: u32, _: &[u8]) -> Result<Control> {
        Ok(match code {
            CLUSCTL_RESOURCE_TYPE_STARTING_PHASE2 => Control::done(),
            CLUSCTL_RESOURCE_TYPE_EVICT_NODE => panic!("told to panic"),
            _ => Control::Default,
        })
    }
}

fn open_site() -> testing::Resource {
    testing::open::<Site>("site", &[("Path", Value::Sz("/srv".into()))]).unwrap()
}

/// Parses a property list into names and values.
fn parse_properties(bytes: &[u8]) -> Vec<(String, Value)> {
    property_list::parse(bytes)
        .unwrap()
        .into_iter()
        .map(|property| (property.name.clone(), property.value().unwrap()))
        .collect()
}

fn pair(name: &str, value: Value) -> (String, Value) {
    (name.to_owned(), value)
}

#[test]
fn names_values_and_formats_follow_from_the_table() {
    let site = open_site();
    let (code, output) = site.control(CLUSCTL_RESOURCE_ENUM_PRIVATE_PROPERTIES, &[]);
    let names = ["Path", "Port", "Aliases", "Secret", "Home", "Hits"];
    assert_eq!(
        (code, wide::decode_multi_sz(&output).unwrap()),
        (ERROR_SUCCESS, names.map(str::to_owned).to_vec())
    );

    let (code, output) = site.control(CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, &[]);
    assert_eq!(code, ERROR_SUCCESS);
    assert_eq!(
        parse_properties(&output),
        [
            pair("Path", Value::Sz("/srv".into())),
            pair("Port", Value::Dword(80)),
            pair("Aliases", Value::MultiSz(Vec::new())),
            pair("Secret", Value::Binary(Vec::new())),
            pair("Home", Value::ExpandSz("%TEMP%".into())),
        ]
    );
    let (code, output) = site.control(CLUSCTL_RESOURCE_GET_RO_PRIVATE_PROPERTIES, &[]);
    assert_eq!(
        (code, parse_properties(&output)),
        (ERROR_SUCCESS, vec![pair("Hits", Value::Dword(0))])
    );

    let formats = [
        Format::Sz,
        Format::Dword,
        Format::MultiSz,
        Format::Binary,
        Format::ExpandSz,
        Format::Dword,
    ];
    let expected: Vec<_> = names
        .iter()
        .zip(formats)
        .map(|(name, format)| pair(name, Value::Word(format as u16)))
        .collect();
    let (code, output) = site.control(CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTY_FMTS, &[]);
    assert_eq!((code, parse_properties(&output)), (ERROR_SUCCESS, expected.clone()));
    let (code, output) =
        site.type_control(CLUSCTL_RESOURCE_TYPE_GET_PRIVATE_RESOURCE_PROPERTY_FMTS, &[]);
    assert_eq!((code, parse_properties(&output)), (ERROR_SUCCESS, expected));
}

#[test]
fn set_and_validate_check_every_value_before_writing_any() {
    /// Sends a valid Port followed by the given value, so that a refused list shows whether
    /// anything was written.
    fn check(name: &str, value: Value, code: u32, stored: Option<Value>) {
        let site = open_site();
        let list = property_list::build([("Port", Value::Dword(8080)), (name, value)]);
        assert_eq!(
            site.control(CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES, &list).0,
            code,
            "validate {name}"
        );
        assert_eq!(site.stored("Port"), None, "validate wrote");
        assert_eq!(
            site.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0,
            code,
            "set {name}"
        );
        let is_written = site.stored("Port") == Some(Value::Dword(8080)) || name == "Port";
        assert_eq!(is_written, code == ERROR_SUCCESS || name == "Port", "{name}: all or nothing");
        assert_eq!(site.stored(name), stored, "{name}");
    }
    let original_path = || Some(Value::Sz("/srv".into()));
    let raw_value = |format: Format, data: &[u8]| Value::Other {
        syntax: format.list_value(),
        data: data.to_vec(),
    };
    // Accepted; names are case-insensitive.
    check("Path", Value::Sz("/data".into()), ERROR_SUCCESS, Some(Value::Sz("/data".into())));
    check("pATH", Value::Sz("/data".into()), ERROR_SUCCESS, Some(Value::Sz("/data".into())));
    check(
        "Aliases",
        Value::MultiSz(vec!["a".into(), "b".into()]),
        ERROR_SUCCESS,
        Some(Value::MultiSz(vec!["a".into(), "b".into()])),
    );
    check("Secret", Value::Binary(vec![1, 2]), ERROR_SUCCESS, Some(Value::Binary(vec![1, 2])));
    check(
        "Home",
        Value::ExpandSz("%HOME%".into()),
        ERROR_SUCCESS,
        Some(Value::ExpandSz("%HOME%".into())),
    );
    check("Home", Value::Sz("/home".into()), ERROR_SUCCESS, Some(Value::Sz("/home".into())));
    // Refused.
    check("Hits", Value::Dword(1), ERROR_INVALID_PARAMETER, None);
    check("Nonsense", Value::Dword(1), ERROR_INVALID_PARAMETER, None);
    check("Path", Value::Sz(String::new()), ERROR_INVALID_PARAMETER, original_path());
    check("Path", raw_value(Format::Sz, &[]), ERROR_INVALID_PARAMETER, original_path());
    check("Path", Value::Dword(1), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, original_path());
    check(
        "Path",
        Value::ExpandSz("x".into()),
        ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
        original_path(),
    );
    check("Path", raw_value(Format::Sz, &[65, 0, 66]), ERROR_INVALID_DATA, original_path());
    check("Aliases", Value::Sz("a".into()), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, None);
    check(
        "Secret",
        Value::SecurityDescriptor(vec![1]),
        ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH,
        None,
    );
}

#[test]
fn numbers_outside_their_range_are_refused() {
    fn check(port: Value, code: u32, stored: Option<Value>) {
        let site = open_site();
        let list = property_list::build([("Port", port)]);
        assert_eq!(site.control(CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES, &list).0, code);
        assert_eq!(site.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0, code);
        assert_eq!(site.stored("Port"), stored);
    }
    let raw_value =
        |data: &[u8]| Value::Other { syntax: Format::Dword.list_value(), data: data.to_vec() };
    check(Value::Dword(1), ERROR_SUCCESS, Some(Value::Dword(1)));
    check(Value::Dword(65535), ERROR_SUCCESS, Some(Value::Dword(65535)));
    check(Value::Dword(0), ERROR_INVALID_PARAMETER, None);
    check(Value::Dword(65536), ERROR_INVALID_PARAMETER, None);
    check(Value::Long(80), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, None);
    check(Value::Sz("80".into()), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, None);
    check(raw_value(&[80]), ERROR_INVALID_DATA, None);
    check(raw_value(&[80, 0, 0, 0, 0, 0, 0, 0]), ERROR_INVALID_DATA, None);
}

#[test]
fn malformed_lists_are_invalid() {
    fn check(list: &[u8]) {
        let site = open_site();
        assert_eq!(
            site.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, list).0,
            ERROR_INVALID_DATA
        );
        assert_eq!(
            site.control(CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES, list).0,
            ERROR_INVALID_DATA
        );
        assert!(site.has_logged("refused"), "{:?}", site.log());
    }
    check(&[]);
    check(&[1]);
    check(&[1, 0, 0, 0]);
    check(&[255; 16]);
    let good = property_list::build([("Port", Value::Dword(8080))]);
    check(&good[..good.len() - 4]);
}

#[test]
fn properties_set_while_online_apply_at_the_next_online() {
    let site = open_site();
    let set = |port: u32| {
        let list = property_list::build([("Port", Value::Dword(port))]);
        site.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0
    };
    assert_eq!(set(8080), ERROR_SUCCESS, "offline: simply done");
    assert_eq!(site.online(), Outcome::Online);
    assert_eq!(set(8081), ERROR_RESOURCE_PROPERTIES_STORED, "in service: stored");
    assert_eq!(set(8081), ERROR_SUCCESS, "nothing changes, so nothing is pending");
    assert_eq!(site.stored("Port"), Some(Value::Dword(8081)));
    assert_eq!(
        site.stored("Hits"),
        Some(Value::Dword(1)),
        "the resource itself may write a read-only property"
    );
    assert_eq!(site.offline(), Outcome::Offline);
    assert_eq!(set(8082), ERROR_SUCCESS);
    assert_eq!(site.online(), Outcome::Online);
    assert_eq!(site.stored("Hits"), Some(Value::Dword(2)));
}

#[test]
fn an_empty_entry_deletes_and_the_default_returns() {
    let site = open_site();
    let empty = |format: Format| Value::Other { syntax: format.list_value(), data: Vec::new() };
    let list =
        property_list::build([("Port", Value::Dword(8080)), ("Secret", Value::Binary(vec![1]))]);
    assert_eq!(site.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0, ERROR_SUCCESS);
    let list =
        property_list::build([("Port", empty(Format::Dword)), ("Secret", empty(Format::Binary))]);
    assert_eq!(site.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0, ERROR_SUCCESS);
    assert_eq!((site.stored("Port"), site.stored("Secret")), (None, None));
    let (_, output) = site.control(CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, &[]);
    assert!(parse_properties(&output).contains(&pair("Port", Value::Dword(80))));
}

#[test]
fn invalid_stored_value_is_shown_and_can_be_corrected_or_deleted() {
    let deletion = Value::Other { syntax: Format::Dword.list_value(), data: Vec::new() };
    for stored in [Value::Dword(70_000), Value::Sz("many".into())] {
        for repair in [Value::Dword(80), Value::Dword(81), deletion.clone()] {
            let site = open_site();
            site.set("Port", stored.clone());
            assert_eq!(site.online(), Outcome::Failed);
            let (code, output) = site.control(CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, &[]);
            assert_eq!(code, ERROR_SUCCESS);
            assert!(parse_properties(&output).contains(&pair("Port", stored.clone())));

            site.terminate();
            let list = property_list::build([("Port", repair.clone())]);
            let (code, _) = site.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list);
            assert_eq!(code, ERROR_SUCCESS);
            assert_eq!(site.online(), Outcome::Online, "{stored:?}, {repair:?}");
        }
    }
}

#[test]
fn class_info_dependencies_and_custom_codes_are_dispatched() {
    let site = open_site();
    // Two 32-bit fields: class 2, subclass 0x8000_0000.
    let class = [2, 0, 0, 0, 0, 0, 0, 0x80];
    assert_eq!(site.control(CLUSCTL_RESOURCE_GET_CLASS_INFO, &[]), (0, class.to_vec()));
    assert_eq!(site.type_control(CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO, &[]), (0, class.to_vec()));
    for (code, output) in [
        site.control(CLUSCTL_RESOURCE_GET_REQUIRED_DEPENDENCIES, &[]),
        site.type_control(CLUSCTL_RESOURCE_TYPE_GET_REQUIRED_DEPENDENCIES, &[]),
    ] {
        assert_eq!(code, ERROR_SUCCESS);
        let entries: Vec<_> = property_list::parse_values(&output)
            .unwrap()
            .iter()
            .map(|entry| (entry.syntax, entry.data.to_vec()))
            .collect();
        assert_eq!(
            entries,
            [(syntax::NAME, wide::to_bytes("IP Address")), (syntax::RESCLASS, vec![1, 0, 0, 0])]
        );
    }
    fn check(response: (u32, Vec<u8>), code: u32, output: &[u8]) {
        assert_eq!(response, (code, output.to_vec()));
    }
    check(site.control(CLUSCTL_RESOURCE_UNKNOWN, &[]), ERROR_SUCCESS, &[]);
    check(site.type_control(CLUSCTL_RESOURCE_TYPE_UNKNOWN, &[]), ERROR_SUCCESS, &[]);
    check(site.control(CLUSCTL_RESOURCE_GET_CHARACTERISTICS, &[]), ERROR_INVALID_FUNCTION, &[]);
    check(site.control(CLUSCTL_RESOURCE_GET_COMMON_PROPERTIES, &[]), ERROR_INVALID_FUNCTION, &[]);
    check(
        site.type_control(CLUSCTL_RESOURCE_TYPE_GET_COMMON_PROPERTIES, &[]),
        ERROR_INVALID_FUNCTION,
        &[],
    );
    check(site.control(CLUSCTL_RESOURCE_GET_FLAGS, &[]), ERROR_SUCCESS, &[1, 0, 0, 0]);
    check(site.control(CLUSCTL_RESOURCE_SET_NAME, &[1, 2, 3]), ERROR_ACCESS_DENIED, &[]);
    assert!(site.has_logged(
        "CLUSCTL_RESOURCE_SET_NAME refused: 3 bytes of name (error 5, ERROR_ACCESS_DENIED)"
    ));
    check(site.control(CLUSCTL_RESOURCE_DELETE, &[]), ERROR_SUCCESS, &[]);
    check(site.control(CLUSCTL_RESOURCE_EVICT_NODE, &[]), ERROR_RESOURCE_PROPERTIES_STORED, &[]);
    check(site.control(CLUSCTL_RESOURCE_ADD_OWNER, &[]), ERROR_EXCEPTION_IN_RESOURCE_CALL, &[]);
    check(site.type_control(CLUSCTL_RESOURCE_TYPE_STARTING_PHASE2, &[]), ERROR_SUCCESS, &[]);
    check(
        site.type_control(CLUSCTL_RESOURCE_TYPE_EVICT_NODE, &[]),
        ERROR_EXCEPTION_IN_RESOURCE_CALL,
        &[],
    );
    check(site.control(0xFFFF_FFFF, &[0; 9]), ERROR_INVALID_FUNCTION, &[]);
    // Longer than the test driver's initial buffer, so the call takes the ERROR_MORE_DATA (234)
    // path.
    let long = "/srv/".repeat(40);
    site.set("Path", Value::Sz(long.clone()));
    assert_eq!(site.online(), Outcome::Online);
    check(
        site.control(CLUSCTL_RESOURCE_GET_NETWORK_NAME, &[]),
        ERROR_SUCCESS,
        &wide::to_bytes(&long),
    );
}

/// A type that accepts undeclared properties.
struct Extensible;

#[derive(Properties)]
struct ExtensibleSettings {
    #[property(default = 1)]
    _known: u32,
    #[property(unknown)]
    _others: Vec<(String, Value)>,
}

impl ResourceType for Extensible {
    const NAME: &str = "Open";
    type Properties = ExtensibleSettings;
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(Self)
    }

    fn online(&self, _: ExtensibleSettings, cx: &Worker) -> Result {
        assert_eq!(cx.stored().get("invented"), Some(Value::Sz("x".into())));
        cx.stored().store("Own", Value::ULargeInteger(5))
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }
}

#[test]
fn unknown_properties_are_stored_if_the_type_accepts_them() {
    let resource = testing::open::<Extensible>("open", &[]).unwrap();
    let list =
        property_list::build([("Invented", Value::Sz("x".into())), ("Known", Value::Dword(2))]);
    assert_eq!(resource.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0, ERROR_SUCCESS);
    assert_eq!(resource.online(), Outcome::Online);
    let (_, output) = resource.control(CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, &[]);
    assert_eq!(
        parse_properties(&output),
        [
            pair("Known", Value::Dword(2)),
            pair("Invented", Value::Sz("x".into())),
            pair("Own", Value::ULargeInteger(5)),
        ]
    );
    let (_, output) = resource.control(CLUSCTL_RESOURCE_ENUM_PRIVATE_PROPERTIES, &[]);
    assert_eq!(wide::decode_multi_sz(&output).unwrap(), ["Known", "Invented", "Own"]);
    // No required dependencies: the code is left to the monitor, which reads "unsupported" as
    // "none".
    assert_eq!(
        resource.control(CLUSCTL_RESOURCE_GET_REQUIRED_DEPENDENCIES, &[]).0,
        ERROR_INVALID_FUNCTION
    );
}
