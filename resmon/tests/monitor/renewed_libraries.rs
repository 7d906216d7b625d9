//! Libraries rebuilt while their resources exist: the next Online switches a resource to the new version.

use std::path::Path;

use resmon::protocol::*;

use crate::libraries::{compile, root};
use crate::service::{Service, timing, type_of};

/// Builds `source` with these words in the place of `mark`, as a linker does: a new file, not the old one overwritten.
fn build(library: &Path, source: &str, mark: &str, words: &str) {
    let text = std::fs::read_to_string(root().join(source)).expect("it is there");
    let changed = library.with_extension("c");
    std::fs::write(&changed, text.replace(mark, words)).expect("writable");
    let _ = std::fs::remove_file(library);
    std::fs::copy(compile(changed.to_str().expect("a plain path")), library).expect("writable");
}

#[test]
fn a_library_that_was_built_anew_is_loaded_by_the_next_online() {
    let mut service = Service::start(&[]);
    let library = service.dir.path().join("young.so");
    let build = |words: &str| build(&library, "examples/c/counter.c", "opened %1", words);
    build("first version");
    assert_eq!(service.open(1, "young", type_of("Counter", &library), timing()), Status::Opened);
    service.log_line("first version");
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    build("second version");
    assert_eq!(service.ask(1, EntryPoint::Offline), Status::Offline);
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    service.log_line("second version");
    service.log_line("moved into the new version");
    // The same again, and a file that is no library: it stays where it is.
    build("second version");
    assert_eq!(service.ask(1, EntryPoint::Offline), Status::Offline);
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    assert_eq!(service.count_lines("second version"), 0);
    std::fs::remove_file(&library).expect("it is there");
    std::fs::write(&library, "half of it").expect("writable");
    assert_eq!(service.ask(1, EntryPoint::Offline), Status::Offline);
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    service.log_line("stays in the old version");
    service.shut_down();
}

/// The version that a resource says it is open in.
fn version(service: &mut Service, id: u128) -> LibraryVersion {
    service.wait("a version", |message| match message {
        FromMonitor::Library { resource: Guid(number), version } if *number == id => Some(*version),
        _ => None,
    })
}

#[test]
fn what_does_not_run_moves_into_a_new_version_when_the_service_says_so() {
    let mut service = Service::start(&[]);
    let library = service.dir.path().join("renewed.so");
    let build = |words: &str| build(&library, "examples/c/counter.c", "opened %1", words);
    build("first version");
    for id in [1, 2] {
        assert_eq!(service.open(id, "young", type_of("Counter", &library), timing()), Status::Opened);
    }
    let first = version(&mut service, 1);
    assert_eq!(version(&mut service, 2), first);
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    build("second version");
    let dll_name = library.to_str().expect("a plain path").to_owned();
    service.send(&ToMonitor::Renew { dll_name });
    assert_eq!(version(&mut service, 1), first, "it runs, and stays as it is");
    let second = version(&mut service, 2);
    assert_ne!(second.digest, first.digest);
    assert_eq!(service.ask(1, EntryPoint::Offline), Status::Offline);
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    assert_eq!(version(&mut service, 1), second);
    service.shut_down();
}

/// A resource of `tests/fixtures/renewed.c` that was opened in the first version, which is not the newest any more. Each test
/// has a name of its own for the library, because they may build at the same time.
fn open_outdated(name: &str) -> Service {
    let mut service = Service::start(&[]);
    let library = service.dir.path().join(name);
    let build = |version: &str| build(&library, "resmon/tests/fixtures/renewed.c", "OWN_VERSION", version);
    build("1");
    let folder = service.dir.path().to_str().expect("a plain path").to_owned();
    let_return(&service, "open");
    assert_eq!(service.open(1, &folder, type_of("Renewed", &library), timing()), Status::Opened);
    build("2");
    service
}

/// This entry point of the library returns from now on.
fn let_return(service: &Service, entry: &str) {
    std::fs::write(service.dir.path().join(entry), "").expect("writable");
}

/// Online is in Open of the new version when Terminate is asked for, which is now in the old one. The number is its generation.
fn terminate_meanwhile(name: &str) -> (Service, u64) {
    let mut service = open_outdated(name);
    std::fs::remove_file(service.dir.path().join("open")).expect("it is there");
    service.call(1, EntryPoint::Online);
    service.log_line("opening 2");
    let terminate = service.call(1, EntryPoint::Terminate);
    service.log_line("terminating 1");
    (service, terminate)
}

/// The wish that Terminate has overtaken is not carried out; the next one is, in the new version.
fn check_goes_on(mut service: Service) {
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    assert_eq!((service.count_lines("online 1"), service.count_lines("online 2")), (0, 1));
    service.shut_down();
}

#[test]
fn an_instance_is_not_closed_while_it_is_terminated() {
    let (mut service, terminate) = terminate_meanwhile("opened-first.so");
    let_return(&service, "open");
    assert_eq!(service.log_line("closing"), "closing 2");
    let_return(&service, "terminate");
    assert_eq!(service.outcome(1, terminate), Status::Terminated);
    check_goes_on(service);
}

#[test]
fn terminate_while_a_new_version_is_opened_leaves_the_resource_offline() {
    let (mut service, terminate) = terminate_meanwhile("terminated-first.so");
    let_return(&service, "terminate");
    assert_eq!(service.outcome(1, terminate), Status::Terminated);
    let_return(&service, "open");
    assert_eq!(service.log_line("closing"), "closing 1");
    check_goes_on(service);
}

#[test]
fn a_library_keeps_the_quorum_device_that_it_has_won() {
    let mut service = open_outdated("witness.so");
    assert_eq!(service.ask(1, EntryPoint::Arbitrate), Status::Arbitrated { code: 0 });
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    assert_eq!((service.count_lines("online 1"), service.count_lines("releasing 1")), (1, 0));
    assert_eq!(service.ask(1, EntryPoint::Offline), Status::Offline);
    assert_eq!(service.ask(1, EntryPoint::Release), Status::Released { code: 0 });
    assert_eq!(service.ask(1, EntryPoint::Online), Status::Online);
    assert_eq!(service.count_lines("online 2"), 1);
    service.shut_down();
}
