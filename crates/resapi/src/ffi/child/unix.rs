//! A child process on Unix, in a process group of its own.
//!
//! Wolfden's monitor names a guard in its environment: a process between it and the program, which
//! kills the program and all its descendants when its standard input closes or the node's lease
//! ends. `clusres::process::process_guard` has the protocol. Without a guard the program is our own
//! child.

use std::ffi::{CStr, CString, OsStr, OsString};
use std::io::{self, BufRead, BufReader, Lines, PipeWriter, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use wolfden_api::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_INVALID_PARAMETER, ERROR_PROCESS_ABORTED,
};

use crate::process::{Exit, Program, Signal};
use crate::{Error, Result};

/// The room for the texts of one entry of the user database.
const ACCOUNT_BYTES: usize = 16 * 1024;
/// How many groups of an account are kept; macOS takes no more than 16.
const MAX_GROUPS: usize = if cfg!(target_os = "linux") { 4096 } else { 16 };

/// A started program, for the thread that waits for it.
pub(crate) struct Child {
    /// The guard, or else the program.
    process: std::process::Child,
    /// What the guard reports.
    reports: Option<Lines<BufReader<ChildStdout>>>,
    control: Arc<Control>,
}

/// Signals a program, from any thread.
#[derive(Debug)]
pub(crate) struct Control {
    id: i32,
    target: Mutex<Target>,
}

#[derive(Debug)]
enum Target {
    Guard(ChildStdin),
    /// Our own child, which has not been reaped, so its id is not reused.
    Child,
    Ended,
}

/// The environment variable by which a lab or a test lists the user's folders, in the form of `PATH`.
pub const PROGRAM_PATH_VARIABLE: &str = "WOLFDEN_PROGRAM_PATH";

/// Finds a program that is named by a relative path, such as `bin/server`. If it is not in the
/// `directory` in which it will run, the folders of [`PROGRAM_PATH_VARIABLE`] are searched. Any other
/// name is returned unchanged.
#[must_use]
pub fn locate_program(program: &Path, directory: Option<&Path>) -> PathBuf {
    let is_relative_path = program.is_relative() && program.components().count() > 1;
    if !is_relative_path || directory.unwrap_or(Path::new(".")).join(program).exists() {
        return program.to_owned();
    }

    let folders = std::env::var_os(PROGRAM_PATH_VARIABLE).unwrap_or_default();
    let mut candidates = std::env::split_paths(&folders).map(|folder| folder.join(program));
    candidates.find(|path| path.is_absolute() && path.exists()).unwrap_or(program.to_owned())
}

/// Starts a program with both its outputs going to `output`. The calling thread must live until it
/// has ended.
pub(crate) fn spawn(program: &Program, output: PipeWriter) -> Result<Child> {
    let account =
        if program.account.is_empty() { None } else { Some(Account::find(&program.account)?) };

    let mut command = if let Some(guard) = std::env::var_os("WOLFDEN_GUARD")
        && let Some(run_dir) = std::env::var_os("WOLFDEN_RUN_DIR")
    {
        guard_command(&guard, Path::new(&run_dir), program)
    } else {
        unguarded_command(program, output.try_clone()?)?
    };
    if let Some(account) = account {
        command
            .env("HOME", account.home)
            .env("USER", &program.account)
            .env("LOGNAME", &program.account);
    }
    program.configure(&mut command);

    let mut process = command.args(&program.arguments).stderr(output).process_group(0).spawn()?;
    // Only a guard is started with pipes for its standard input and output.
    let (id, target, reports) = match process.stdin.take().zip(process.stdout.take()) {
        None => (process.id() as i32, Target::Child, None),
        Some((commands, reports)) => {
            let mut reports = BufReader::new(reports).lines();
            match parse_start(&reports.next().and_then(Result::ok).unwrap_or_default()) {
                Ok(id) => (id, Target::Guard(commands), Some(reports)),
                Err(failure) => {
                    drop(commands);
                    let _ = process.wait();
                    return Err(failure);
                }
            }
        }
    };
    Ok(Child { process, reports, control: Arc::new(Control { id, target: Mutex::new(target) }) })
}

fn path_of(program: &Program) -> PathBuf {
    locate_program(Path::new(&program.path), program.directory.as_deref())
}

fn guard_command(guard: &OsStr, run_dir: &Path, program: &Program) -> Command {
    // Each library in this process has its own copy of the counter, so the counter's address is
    // needed to make the file name unique.
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let library = (&raw const COUNT).addr();
    let number = COUNT.fetch_add(1, Ordering::Relaxed);
    let pid_file = run_dir.join(format!("child-{}-{library:x}-{number}.pgid", std::process::id()));

    let mut command = Command::new(guard);
    command.args(["guard", "--pid-file"]).arg(pid_file);
    if !program.account.is_empty() {
        command.args(["--account", &program.account]);
    }
    command.arg("--").arg(path_of(program)).stdin(Stdio::piped()).stdout(Stdio::piped());
    command
}

fn unguarded_command(program: &Program, output: PipeWriter) -> Result<Command> {
    let mut command = Command::new(path_of(program));
    command.stdin(Stdio::null()).stdout(output);
    run_as(&mut command, &program.account)?;

    let restore_signals = || {
        reset_signals();
        Ok(())
    };
    // SAFETY: the closure neither allocates nor locks.
    unsafe { command.pre_exec(restore_signals) };

    // This must follow the change of account, which would clear the setting.
    #[cfg(target_os = "linux")]
    {
        let die_with_parent = || {
            // SAFETY: a system call that takes two numbers.
            check(unsafe { libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as libc::c_ulong) })
        };
        // SAFETY: the closure neither allocates nor locks.
        unsafe { command.pre_exec(die_with_parent) };
    }

    Ok(command)
}

/// Undoes the signal settings that this process has inherited, so that its children start with the
/// default ones.
///
/// `nohup`, a shell's `&` and some supervisors ignore or block signals, and a program that
/// inherited that could not be stopped with them. Handlers are kept, and so is SIGPIPE, which Rust
/// ignores and [`Command`] resets. Call this before starting threads. It is async-signal-safe.
pub fn reset_signals() {
    /// The highest signal number of Linux. `sigaction` rejects the numbers that a system lacks.
    const MAX_SIGNAL: libc::c_int = 64;

    // SAFETY: both structs are valid when zeroed, every pointer is null or to one of them, and no
    // handler is installed.
    unsafe {
        for signal in (1..=MAX_SIGNAL).filter(|signal| *signal != libc::SIGPIPE) {
            let mut action: libc::sigaction = std::mem::zeroed();
            if libc::sigaction(signal, std::ptr::null(), &raw mut action) == 0
                && action.sa_sigaction == libc::SIG_IGN
            {
                libc::signal(signal, libc::SIG_DFL);
            }
        }

        let mut none: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&raw mut none);
        libc::pthread_sigmask(libc::SIG_SETMASK, &raw const none, std::ptr::null_mut());
    }
}

/// The process id in a guard's first line.
fn parse_start(line: &str) -> Result<i32> {
    let mut fields = line.splitn(3, ' ');
    match (fields.next(), fields.next().and_then(|number| number.parse().ok()), fields.next()) {
        (Some("started"), Some(id @ 2..), _) => Ok(id),
        (Some("refused"), Some(errno), Some(text)) => {
            Err(Error::new(Error::from(io::Error::from_raw_os_error(errno)).code, text))
        }
        _ => Err(Error::new(
            ERROR_PROCESS_ABORTED,
            "its guard has exited; WOLFDEN_GUARD must name Wolfden's executable",
        )),
    }
}

impl Child {
    pub(crate) fn control(&self) -> Arc<Control> {
        Arc::clone(&self.control)
    }

    /// Returns when the program has ended and its descendants are killed.
    pub(crate) fn wait(mut self) -> Exit {
        let reported = match self.reports.take() {
            Some(reports) => {
                reports.map_while(Result::ok).find_map(|line| match line.split_once(' ')? {
                    ("exited", code) => code.parse().ok().map(Exit::Code),
                    ("signalled", signal) => signal.parse().ok().map(Exit::Signalled),
                    _ => None,
                })
            }
            None => {
                wait_without_reaping(self.process.id());
                None
            }
        };

        let mut target = self.control.target();
        // Our own child has ended, or the guard was killed.
        if reported.is_none() {
            send(-self.control.id, libc::SIGKILL);
        }
        *target = Target::Ended;
        drop(target);

        let status = self.process.wait().ok();
        let observed = status.and_then(|status| {
            status.code().map(Exit::Code).or(status.signal().map(Exit::Signalled))
        });
        reported.or(observed).unwrap_or(Exit::Signalled(libc::SIGKILL))
    }
}

impl Control {
    pub(crate) fn id(&self) -> u32 {
        self.id.unsigned_abs()
    }

    /// Signals the first process.
    pub(crate) fn signal(&self, signal: Signal) -> Result {
        let number = match signal {
            Signal::Terminate => libc::SIGTERM,
            Signal::Interrupt => libc::SIGINT,
            Signal::Quit => libc::SIGQUIT,
            Signal::Hangup => libc::SIGHUP,
        };
        self.deliver(&format!("signal {number}\n"), self.id, number);
        Ok(())
    }

    /// Kills all its processes, without waiting.
    pub(crate) fn kill(&self) {
        self.deliver("kill\n", -self.id, libc::SIGKILL);
    }

    fn deliver(&self, guard_command: &str, id: i32, signal: i32) {
        match &mut *self.target() {
            // If the guard is gone, the waiting thread notices.
            Target::Guard(commands) => drop(commands.write_all(guard_command.as_bytes())),
            Target::Child => send(id, signal),
            Target::Ended => {}
        }
    }

    fn target(&self) -> MutexGuard<'_, Target> {
        self.target.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Signals a process, or a process group if `id` is negative.
fn send(id: i32, signal: i32) {
    // SAFETY: a system call that takes two numbers. It fails if the processes have ended.
    unsafe { libc::kill(id, signal) };
}

fn wait_without_reaping(id: u32) {
    loop {
        // SAFETY: all zeros are a valid `siginfo_t`.
        let mut info: libc::siginfo_t = unsafe { std::mem::zeroed() };
        // SAFETY: `info` is ours, and has the type that the call writes.
        let result =
            unsafe { libc::waitid(libc::P_PID, id, &raw mut info, libc::WEXITED | libc::WNOWAIT) };
        match check(result) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            // macOS also reports a child that is only stopped.
            Ok(()) if info.si_code == libc::CLD_STOPPED => {
                std::thread::sleep(std::time::Duration::from_millis(10))
            }
            Ok(()) | Err(_) => return,
        }
    }
}

fn check(result: libc::c_int) -> io::Result<()> {
    if result == -1 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// An entry of the user database.
struct Account {
    user: libc::uid_t,
    group: libc::gid_t,
    groups: Vec<libc::gid_t>,
    home: PathBuf,
    /// Whether this process already runs under the account.
    is_own: bool,
}

impl Account {
    /// Fails for an account that does not exist, or that this process cannot assume.
    fn find(name: &str) -> Result<Account> {
        let unknown = || {
            Error::new(
                ERROR_INVALID_PARAMETER,
                format!("this node has no account {name}: create it, or specify another account"),
            )
        };
        let c_name = CString::new(name).map_err(|_| unknown())?;
        let mut entry = std::mem::MaybeUninit::<libc::passwd>::zeroed();
        let mut found = std::ptr::null_mut();
        let mut texts = vec![0; ACCOUNT_BYTES];
        // SAFETY: the name is NUL-terminated; the rest is ours, and `texts` has the room stated.
        unsafe {
            libc::getpwnam_r(
                c_name.as_ptr(),
                entry.as_mut_ptr(),
                texts.as_mut_ptr(),
                texts.len(),
                &mut found,
            )
        };

        // SAFETY: NULL, or `entry`, which the call has filled.
        let entry = unsafe { found.as_ref() }.ok_or_else(unknown)?;
        // SAFETY: the call has made it point to a NUL-terminated text in `texts`.
        let home =
            OsString::from(OsStr::from_bytes(unsafe { CStr::from_ptr(entry.pw_dir) }.to_bytes()));

        let mut groups = vec![entry.pw_gid; MAX_GROUPS];
        let mut count = MAX_GROUPS as libc::c_int;
        // SAFETY: `groups` has room for `count` ids, which macOS declares as signed.
        unsafe {
            libc::getgrouplist(
                c_name.as_ptr(),
                entry.pw_gid as _,
                groups.as_mut_ptr().cast(),
                &mut count,
            )
        };
        groups.truncate(count.unsigned_abs() as usize);

        // SAFETY: takes nothing, and cannot fail.
        let own_uid = unsafe { libc::geteuid() };
        if own_uid != 0 && own_uid != entry.pw_uid {
            let message = format!(
                "only root can use the account {name}: run the node as root, or omit the account"
            );
            return Err(Error::new(ERROR_ACCESS_DENIED, message));
        }

        Ok(Account {
            user: entry.pw_uid,
            group: entry.pw_gid,
            groups,
            home: home.into(),
            is_own: own_uid == entry.pw_uid,
        })
    }
}

/// Makes `command` run with the user and the groups of an account; `""` is that of this process.
pub fn run_as(command: &mut Command, account: &str) -> Result {
    if account.is_empty() {
        return Ok(());
    }
    let Account { user, group, groups, is_own: false, .. } = Account::find(account)? else {
        return Ok(());
    };

    // SAFETY: `groups` has the length stated. The user comes last, because changing it drops the
    // privilege to change the groups.
    let switch = move || unsafe {
        check(libc::setgroups(groups.len() as _, groups.as_ptr()))?;
        check(libc::setgid(group))?;
        check(libc::setuid(user))
    };
    // SAFETY: the closure neither allocates nor locks.
    unsafe { command.pre_exec(switch) };
    Ok(())
}

pub(crate) fn change_owner(path: &Path, account: &str) -> Result {
    let account = Account::find(account)?;
    Ok(std::os::unix::fs::chown(path, Some(account.user), Some(account.group))?)
}
