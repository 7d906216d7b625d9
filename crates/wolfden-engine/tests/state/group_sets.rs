//! The members and providers of group sets (reference 03.6; MS-CMRP 3.1.4.2.146 to 3.1.4.2.161).

use wolfden_api::codes::win32::*;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Operation, ProviderChange};

use super::test_cluster::TestCluster;

const WEB: Guid = Guid(0x10);
const SQL: Guid = Guid(0x20);
const MAIL: Guid = Guid(0x30);
const FRONT: Object = Object::GroupSet(Guid(0x40));
const BACK: Object = Object::GroupSet(Guid(0x41));

/// Front contains Web and Mail, and Back contains Sql.
fn cluster() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1"]);
    for (set, name) in [(FRONT, "Front"), (BACK, "Back")] {
        cluster.apply(Operation::CreateSet { set, name: name.into(), settings: Vec::new() });
    }
    for (id, name, set) in [(WEB, "Web", FRONT), (SQL, "Sql (main)", BACK), (MAIL, "Mail", FRONT)] {
        cluster.create_group(id.0, name);
        cluster.apply(Operation::AddToSet { set, group: id.into(), domains: None });
    }
    cluster
}

fn depend(dependent: Object, change: ProviderChange) -> Operation {
    Operation::SetProviders { dependent, change }
}

#[test]
fn group_leaves_its_set_when_it_is_removed_moved_or_deleted() {
    for operation in [
        Operation::RemoveFromSet { set: None, group: WEB.into() },
        Operation::MoveToSet { set: BACK, group: WEB.into() },
        Operation::DeleteGroup { group: WEB.into(), force: false },
    ] {
        let mut cluster = cluster();
        cluster.apply(operation);
        assert_eq!(
            cluster.state.hive.multi_sz(&FRONT.key(), "Groups"),
            Some(vec![MAIL.to_string()])
        );
    }
}

#[test]
fn providers_are_replaced_and_removed() {
    let web = Object::Group(WEB);
    let mut cluster = cluster();
    let expression = "({[Sql (main)]} and [Mail])".to_owned();
    cluster.apply(depend(web.clone(), ProviderChange::All(expression)));
    assert_eq!(cluster.state.providers(&web), [SQL, MAIL].map(Object::Group));

    cluster.apply(depend(web.clone(), ProviderChange::Remove(Object::Group(SQL))));
    assert_eq!(cluster.state.providers(&web), [Object::Group(MAIL)]);
}

#[test]
fn only_a_set_without_dependents_is_deleted() {
    let mut cluster = cluster();
    cluster.apply(depend(FRONT, ProviderChange::Add(BACK)));
    for (set, code) in [(Object::Group(WEB), ERROR_INVALID_PARAMETER), (BACK, ERROR_DIR_NOT_EMPTY)]
    {
        assert_eq!(cluster.try_apply(Operation::DeleteSet { set }).map_err(|r| r.code), Err(code));
    }
    cluster.apply(Operation::DeleteSet { set: FRONT });
    assert_eq!(cluster.state.group_set_of(WEB), None);
}
