//! Lease expiry, shutdown and the other ways in which a monitor exits.

use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::sync::mpsc::channel;

use resmon::protocol::{FRAMES, FromMonitor, TOKEN_VARIABLE, ToMonitor};
use wolfden_api::call::{Cause, EntryPoint, Status};
use wolfden_api::codes::win32::ERROR_SUCCESS;

use crate::fake_service::{EXIT_SERVICE_LOST, FakeService, TIMEOUT, timing, type_spec};
use crate::fixture_libraries::{counter_library, misbehaving_library};

const EXIT_REFUSED: i32 = 2;
const EXIT_USAGE: i32 = 64;

fn open_well_behaved(service: &mut FakeService, id: u128) {
    assert_eq!(
        service.open(id, "good", type_spec("Misbehaving", misbehaving_library()), timing()),
        Status::Opened
    );
}

#[test]
fn nothing_comes_online_before_the_first_lease() {
    let mut service = FakeService::start_with_lease(&[], 0);
    open_well_behaved(&mut service, 1);
    let generation = service.send_call(1, EntryPoint::Online);
    // Other calls are served meanwhile; the Online request keeps waiting.
    assert_eq!(
        service.control(1, wolfden_api::codes::control::CLUSCTL_RESOURCE_GET_CLASS_INFO, &[]),
        (ERROR_SUCCESS, vec![0; 8])
    );
    assert!(
        !service
            .received_messages()
            .iter()
            .any(|message| matches!(message, FromMonitor::Status { .. }))
    );
    service.set_lease(Some(60_000));
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    service.shut_down();
}

#[test]
fn idle_monitor_gives_up_its_lease_and_needs_a_new_one_for_online() {
    let mut service = FakeService::start(&[]);
    open_well_behaved(&mut service, 1);
    assert!((0..20).any(|_| service.sample_ping_count() == 0), "the idle monitor keeps pinging");
    // Stop granting leases. Had the monitor kept its last lease, that lease would be valid for a
    // minute.
    service.set_lease(None);
    let online = service.send_call(1, EntryPoint::Online);
    assert!(
        (0..20).any(|_| service.sample_ping_count() > 0),
        "the monitor does not resume pinging"
    );
    assert!(
        !service
            .received_messages()
            .iter()
            .any(|message| matches!(message, FromMonitor::Status { .. }))
    );
    service.set_lease(Some(60_000));
    assert_eq!(service.wait_for_outcome(1, online), Status::Online);
    // A running resource keeps the pings going, even without messages from the service.
    let mut pings = 0;
    assert!((0..40).any(|_| {
        pings += service.sample_ping_count();
        pings >= 10
    }));
    service.shut_down();
}

/// Checks that an online and a pending resource both fail when `end_lease` ends the lease.
fn check_lease_loss(end_lease: impl Fn(&FakeService)) {
    let mut service = FakeService::start_with_lease(&[], 2_000);
    open_well_behaved(&mut service, 1);
    let online = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, online), Status::Online);
    assert_eq!(
        service.open(
            2,
            "pending-for-ever",
            type_spec("Misbehaving", misbehaving_library()),
            timing()
        ),
        Status::Opened
    );
    let pending = service.send_call(2, EntryPoint::Online);
    assert_eq!(service.next_status(2), (pending, Status::OnlinePending { checkpoint: 0 }));
    end_lease(&service);
    assert_eq!(service.wait_for_outcome(1, online), Status::Failed(Cause::LeaseLost));
    assert_eq!(service.wait_for_outcome(2, pending), Status::Failed(Cause::LeaseLost));
    service.wait_for_log("the lease of the Cluster service ran out");
    // The monitor keeps pinging, and works again once it is granted a lease.
    let generation = service.send_call(1, EntryPoint::Online);
    service.set_lease(Some(60_000));
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    service.shut_down();
}

#[test]
fn expired_lease_terminates_all_resources() {
    check_lease_loss(|service| service.set_lease(None));
}

#[test]
fn revoked_lease_terminates_all_resources() {
    check_lease_loss(|service| service.set_lease(Some(0)));
}

#[test]
fn shutdown_takes_resources_offline_gracefully() {
    let mut service = FakeService::start(&[("COUNTER_STEPS", "1"), ("COUNTER_STEP_MS", "1")]);
    assert_eq!(
        service.open(1, "c", type_spec("Counter", counter_library()), timing()),
        Status::Opened
    );
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    service.send(&ToMonitor::Shutdown { grace_ms: 20_000 });
    assert_eq!(service.wait_for_outcome(1, generation), Status::Offline);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Closed);
    assert_eq!(service.wait_for_exit().code(), Some(0));
}

#[test]
fn shutdown_terminates_resources_after_the_grace_period() {
    let mut service = FakeService::start(&[]);
    assert_eq!(
        service.open(
            1,
            "hangs-in-offline",
            type_spec("Misbehaving", misbehaving_library()),
            timing()
        ),
        Status::Opened
    );
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    service.send(&ToMonitor::Shutdown { grace_ms: 100 });
    assert_eq!(service.wait_for_outcome(1, generation), Status::Terminated);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Closed);
    service.wait_for_log("terminate 1");
    assert_eq!(service.wait_for_exit().code(), Some(0));
}

#[test]
fn monitor_exits_when_the_service_disconnects() {
    let mut service = FakeService::start(&[]);
    open_well_behaved(&mut service, 1);
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    service.disconnect();
    assert_eq!(service.wait_for_exit().code(), Some(EXIT_SERVICE_LOST));
}

#[test]
fn isolated_monitor_runs_until_its_lease_expires() {
    let lease = std::time::Duration::from_secs(5);
    let mut service = FakeService::start_with_lease(&[], 5_000);
    service.allow_isolation();
    let started_at = std::time::Instant::now();
    open_well_behaved(&mut service, 1);
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    assert!((0..40).any(|_| service.sample_ping_count() > 0), "it does not ask for a lease");
    service.disconnect();
    assert_eq!(service.wait_for_exit().code(), Some(EXIT_SERVICE_LOST));
    assert!(started_at.elapsed() >= lease, "it ended after {:?}", started_at.elapsed());
}

#[test]
fn malformed_frame_is_logged_and_ends_the_monitor() {
    // A length beyond the limit; a length of 2 with two bytes that are no message.
    for malformed in [&[0xff; 8][..], &[2, 0, 0, 0, 0xff, 0xff][..]] {
        let mut service = FakeService::start(&[]);
        open_well_behaved(&mut service, 1);
        service.send_raw(malformed);
        service.wait_for_log("this monitor ends");
        assert_eq!(service.wait_for_exit().code(), Some(EXIT_SERVICE_LOST));
    }
}

/// Runs the program without a working service, and checks its exit code and standard error.
fn check_command(arguments: &[&str], token: Option<&str>, expected: i32, fragment: &str) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_resmon"));
    command.args(arguments).env_remove(TOKEN_VARIABLE).stdin(Stdio::null());
    command.envs(token.map(|token| (TOKEN_VARIABLE, token)));
    let output = command.output().expect("the monitor of this package");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(expected), "{stderr}");
    assert!(stderr.contains(fragment), "{stderr} should say {fragment}");
}

#[test]
fn invalid_command_line_prints_usage() {
    check_command(&[], None, EXIT_USAGE, "--connect or guard is required");
    check_command(&["--help-me"], None, EXIT_USAGE, "usage: resmon --connect ADDRESS");
    check_command(&["--connect", "127.0.0.1:1"], None, EXIT_USAGE, TOKEN_VARIABLE);
    check_command(&["--connect", "example"], Some("t"), EXIT_USAGE, "is not an address");
    check_command(&["guard"], None, EXIT_USAGE, "usage: guard");
}

#[test]
fn failed_handshake_prints_the_reason() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it is bound").to_string();
    let (sender, hello_rx) = channel();
    // The first connection is closed without a response; the second gets a message other than
    // Welcome.
    let service = std::thread::spawn(move || {
        for response in [None, Some(ToMonitor::Shutdown { grace_ms: 0 })] {
            let Ok((socket, _)) = listener.accept() else { return };
            let hello = FRAMES.read::<FromMonitor>(&socket);
            if let Some(response) = response {
                let _ = FRAMES.write(&socket, &response);
            }
            let _ = sender.send(hello.is_ok_and(|hello| hello.is_some()));
        }
    });
    check_command(&["--connect", &address], Some("old"), EXIT_REFUSED, "was used before");
    check_command(&["--connect", &address], Some("t"), EXIT_REFUSED, "version differs");
    for _ in 0..2 {
        assert_eq!(hello_rx.recv_timeout(TIMEOUT), Ok(true));
    }
    service.join().expect("the listener closes with its thread");
    check_command(&["--connect", &address], Some("t"), EXIT_REFUSED, "cannot connect");
}
