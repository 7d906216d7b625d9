//! Units, choices, help, and checks across properties.

use std::net::IpAddr;
use std::path::PathBuf;

use resapi::codes::control::{
    CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES,
};
use resapi::codes::win32::{ERROR_INVALID_PARAMETER, ERROR_SUCCESS};
use resapi::property_list::{self, Choice, DESCRIBE_PROPERTY_TABLE, Description};
use resapi::testing::{self, Outcome};
use resapi::{
    Context, Error, Properties, PropertyValue, ResourceType, Result, Secret, Value, Worker,
};

struct Pool;

#[derive(Debug, PropertyValue)]
enum Mode {
    Smart,
    Fast,
}

#[derive(Debug, PropertyValue)]
enum Level {
    Off = 0,
    On = 5,
}

#[derive(Properties)]
struct Settings {
    #[property(default = 1)]
    least: u32,
    /// The size of the pool.
    #[property(default = 10, range = 1..=99, unit = "connections")]
    most: u32,
    #[property(default = "fast")]
    mode: Mode,
    #[property(default = 0)]
    level: Level,
    peer: Option<IpAddr>,
    password: Option<Secret>,
    #[property(expand, default = "%CARGO_PKG_NAME%/100%/%NOT SET%")]
    socket: PathBuf,
}

impl ResourceType for Pool {
    const NAME: &str = "Pool";
    type Properties = Settings;
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(Self)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result {
        cx.log().info(format_args!(
            "{:?}",
            (settings.mode, settings.level, settings.peer, settings.password, settings.socket)
        ));
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }

    fn validate_properties(&self, proposed: &Settings) -> Result {
        match proposed.least <= proposed.most {
            true => Ok(()),
            false => Err(Error::new(ERROR_INVALID_PARAMETER, "Least is above Most")),
        }
    }
}

fn set(pool: &testing::Resource, values: &[(&str, Value)]) -> u32 {
    let list = property_list::build(values.iter().cloned());
    let verdict = pool.control(CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES, &list).0;
    assert_eq!(pool.control(CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0, verdict);
    verdict
}

#[test]
fn properties_are_checked_against_each_other_as_they_would_be() {
    let pool = testing::open::<Pool>("pool", &[]).unwrap();
    assert_eq!(
        set(&pool, &[("Least", Value::Dword(20))]),
        ERROR_INVALID_PARAMETER,
        "above the default"
    );
    assert_eq!(pool.stored("Least"), None);
    assert_eq!(
        set(&pool, &[("least", Value::Dword(20)), ("Most", Value::Dword(30))]),
        ERROR_SUCCESS
    );
    assert_eq!(
        set(&pool, &[("Most", Value::Dword(15))]),
        ERROR_INVALID_PARAMETER,
        "below what is stored"
    );
    pool.set("Least", Value::Dword(31));
    assert_eq!((pool.online(), pool.error_code()), (Outcome::Failed, ERROR_INVALID_PARAMETER));
    assert!(pool.has_logged("Online failed: Least is above Most"), "{:?}", pool.log());
}

#[test]
fn only_the_choices_are_accepted() {
    let pool = testing::open::<Pool>("pool", &[]).unwrap();
    assert_eq!(
        set(&pool, &[("Mode", Value::Sz("SMART".into())), ("Level", Value::Dword(5))]),
        ERROR_SUCCESS
    );
    assert_eq!(pool.stored("Mode"), Some(Value::Sz("smart".into())));
    for (name, value, message) in [
        ("Mode", Value::Sz("slow".into()), "property Mode is \"slow\": choose one of smart, fast"),
        ("Level", Value::Dword(1), "property Level is 1: choose one of 0 (off), 5 (on)"),
        ("Peer", Value::Sz("here".into()), "property Peer: invalid IP address syntax"),
        ("Most", Value::Dword(100), "property Most is 100: choose 1 to 99 connections"),
    ] {
        assert_eq!(set(&pool, &[(name, value)]), ERROR_INVALID_PARAMETER);
        assert!(pool.has_logged(message), "{:?}", pool.log());
    }
}

#[test]
fn the_type_describes_its_table() {
    let (code, output) =
        testing::open::<Pool>("pool", &[]).unwrap().type_control(DESCRIBE_PROPERTY_TABLE, &[]);
    let [_, most, mode, level, ..] = &Description::decode(&output)[..] else {
        panic!("{code}: {output:?}")
    };
    assert_eq!(
        (most.unit.as_deref(), most.help.as_deref()),
        (Some("connections"), Some("The size of the pool."))
    );
    let choice = |name: &str, number| Choice { name: name.into(), number };
    assert_eq!(mode.choices, [choice("smart", None), choice("fast", None)]);
    assert_eq!(level.choices, [choice("off", Some(0)), choice("on", Some(5))]);
}

#[test]
fn online_receives_typed_values() {
    let pool = testing::open::<Pool>(
        "pool",
        &[("Level", Value::Dword(5)), ("Password", Value::Sz("sesame".into()))],
    )
    .unwrap();
    assert_eq!(pool.online(), Outcome::Online);
    assert!(
        pool.has_logged(r#"(Fast, On, None, Some([redacted]), "resapi/100%/%NOT SET%")"#),
        "{:?}",
        pool.log()
    );
}
