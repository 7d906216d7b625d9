//! A value that could never work is refused when it is set, and not only at Online.

use clusres::{
    DistributedNetworkName, FileShare, FileShareWitness, GenericApplication, IpAddress,
    Ipv6Address, LocalQuorum, NetworkName, PhysicalDisk, StoragePool,
};
use resapi::codes::control::CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES;
use resapi::codes::win32::ERROR_SUCCESS;
use resapi::{ResourceType, Value, property_list};

use crate::common::{TestCluster, assert_logged, list, text};

fn check<T: ResourceType>(name: &str, good: &Value, bad: &[Value]) {
    let cluster = TestCluster::new();
    let resource = cluster.open::<T>("n1", "checked", &[]);
    let set = |value: &Value| {
        resource
            .control(
                CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES,
                &property_list::build([(name, value.clone())]),
            )
            .0
    };
    assert_eq!(set(good), ERROR_SUCCESS, "{}: {name}", T::NAME);
    for value in bad {
        assert_ne!(set(value), ERROR_SUCCESS, "{}: {name} = {value:?}", T::NAME);
        assert_eq!(resource.stored(name).as_ref(), Some(good));
    }
    assert_logged(&resource, &[name]);
}

#[test]
fn malformed_values_are_refused_and_leave_the_stored_one() {
    check::<IpAddress>(
        "Address",
        &text("10.0.0.7"),
        &["banana", "10.0.0.256", "224.0.0.1", "::1"].map(text),
    );
    check::<IpAddress>(
        "SubnetMask",
        &text("255.255.255.255"),
        &["banana", "24", "255.0.255.0"].map(text),
    );
    check::<Ipv6Address>("Address", &text("fd00::7"), &["10.0.0.7", "ff02::1"].map(text));
    check::<NetworkName>(
        "Name",
        &text("FILES-1"),
        &["two words", "SIXTEEN-LETTERS1", "a.b"].map(text),
    );
    check::<DistributedNetworkName>("Name", &text("FILES"), &[text("a/b")]);
    check::<DistributedNetworkName>(
        "NodeAddresses",
        &list(&["n1=127.0.9.1"]),
        &[list(&["n1=127.0.9.1", "n2=x"])],
    );
    check::<FileShare>("ShareName", &text("Team Docs$"), &["a/b", "global"].map(text));
    check::<FileShare>("Path", &text("files/docs"), &[text("files/../..")]);
    check::<PhysicalDisk>("Drive", &text("Q:"), &["banana", "C:"].map(text));
    check::<PhysicalDisk>("DiskPath", &text("/srv/disk"), &[text("../disk")]);
    check::<StoragePool>("PoolPath", &text("pool"), &[text("..")]);
    check::<LocalQuorum>("Path", &text("quorum"), &[text("..")]);
    check::<FileShareWitness>("SharePath", &text(r"\\server\witness"), &[text("../witness")]);
    check::<GenericApplication>(
        "CommandLine",
        &text("sh -c 'sleep 1'"),
        &["sh -c 'sleep 1", " "].map(text),
    );
    check::<GenericApplication>("Environment", &list(&["A=1", "B="]), &[list(&["A"])]);
}
