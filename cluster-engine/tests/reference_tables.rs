//! The engine against the reference: ranges of common properties.

use clusreg::{Value, ValueType};
use cluster_engine::code;
use cluster_engine::state::property::{self, Kind, TABLE};

#[test]
fn limits_of_properties() {
    struct Case(Kind, &'static str, Option<Value>, Option<u32>);
    let dword = |n| Some(Value::dword(n));
    let cases = [
        Case(Kind::Resource, "RestartAction", dword(2), None),
        Case(Kind::Resource, "restartaction", dword(0), None),
        Case(Kind::Resource, "RestartAction", None, None),
        Case(Kind::Resource, "RestartAction", dword(3), Some(code::ERROR_INVALID_PARAMETER)),
        Case(Kind::Resource, "RestartActions", dword(1), Some(code::ERROR_INVALID_PARAMETER)),
        Case(
            Kind::Resource,
            "RestartAction",
            Some(Value::sz("2")),
            Some(code::ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH),
        ),
        Case(Kind::Resource, "Name", Some(Value::sz("x")), Some(code::ERROR_RESOURCE_PROPERTY_UNCHANGEABLE)),
        Case(Kind::Group, "FailoverPeriod", dword(1193), None),
        Case(Kind::Group, "FailoverPeriod", dword(1194), Some(code::ERROR_INVALID_PARAMETER)),
        // Outside of the range, but the default: "no window".
        Case(Kind::Group, "FailbackWindowStart", dword(0xFFFF_FFFF), None),
        Case(Kind::Group, "FailbackWindowStart", dword(24), Some(code::ERROR_INVALID_PARAMETER)),
        Case(Kind::Cluster, "SameSubnetDelay", dword(249), Some(code::ERROR_INVALID_PARAMETER)),
        Case(Kind::Cluster, "SameSubnetDelay", dword(250), None),
        Case(Kind::Cluster, "SameSubnetDelay", dword(2001), Some(code::ERROR_INVALID_PARAMETER)),
    ];
    for Case(kind, name, value, refused) in cases {
        let answer = property::check(kind, name, value.as_ref()).err().map(|refusal| refusal.code);
        assert_eq!(answer, refused, "{kind:?} {name} = {value:?}");
    }
}

#[test]
fn the_ends_of_every_range() {
    for property in TABLE.iter().filter(|p| !p.read_only && p.kind == ValueType::DWORD) {
        let value = |n: u64| Value::dword(u32::try_from(n).expect("a DWORD property has limits that are DWORDs"));
        let is_ok = |n: u64| property::check(property.object, property.name, Some(&value(n))).is_ok();
        for end in [property.min, property.max, property.default].into_iter().flatten() {
            assert!(is_ok(end), "{} does not take its own {end}", property.name);
        }
        if let Some(min) = property.min.filter(|min| *min > 0 && property.default != Some(min - 1)) {
            assert!(!is_ok(min - 1), "{} takes {}, its least value is {min}", property.name, min - 1);
        }
        let too_much = property.max.map(|max| max + 1).filter(|n| *n <= 0xFFFF_FFFF && property.default != Some(*n));
        if let Some(too_much) = too_much {
            assert!(!is_ok(too_much), "{} takes {too_much}", property.name);
        }
    }
}
