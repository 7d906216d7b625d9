//! `fast-recovery-lab DIR NODES RECOVER_MS SERVICE...`: like `cluster up`, but restarts a crashed
//! node after `RECOVER_MS`. `SERVICE...` is the command that runs a node's service; the node's
//! options are appended.
#![forbid(unsafe_code)]

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use wolfden_lab::LabOptions;

fn main() -> ExitCode {
    let args: Vec<OsString> = std::env::args_os().skip(1).collect();
    let [dir, nodes, recover_ms, service @ ..] = args.as_slice() else {
        eprintln!("usage: fast-recovery-lab DIR NODES RECOVER_MS SERVICE...");
        return ExitCode::FAILURE;
    };
    let parse_number = |arg: &OsString| arg.to_str().and_then(|arg| arg.parse::<u32>().ok());
    let (Some(nodes), Some(recover_ms)) = (parse_number(nodes), parse_number(recover_ms)) else {
        eprintln!("NODES and RECOVER_MS are numbers");
        return ExitCode::FAILURE;
    };
    wolfden_lab::run(LabOptions {
        nodes: Some(nodes),
        dir: Some(PathBuf::from(dir)),
        port: 0,
        recover_after: Some(Duration::from_millis(recover_ms.into())),
        service: Some(service.to_vec()),
        announce: false,
        ..LabOptions::default()
    })
}
