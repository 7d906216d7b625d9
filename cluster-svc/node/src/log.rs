//! The cluster log: `log/cluster.log` of a node, in the format of the real one (reference 10.3).
//!
//! It receives engine notices and lines from monitors, their libraries and the driver, in the order
//! reported. A thread writes them; when the disk is so slow that its queue is full, lines are
//! dropped and counted rather than blocking the caller. `tracing` is for diagnostics of the process
//! itself.

pub(crate) mod history_records;
pub mod load_stats;
pub(crate) mod local_events;
pub mod notice_history;
pub(crate) mod windows_lines;

use std::fs::{File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use serde::{Deserialize, Serialize};
use time::UtcDateTime;
use tokio::io::{AsyncRead, AsyncReadExt};
use wolfden_api::{Level, Time};
use wolfden_engine::Notice;
use wolfden_engine::NoticePosition;
use wolfden_engine::state::ClusterConfig;

use crate::clock::Clock;

/// How many lines wait for the disk before new ones are dropped.
const MAX_QUEUED_LINES: usize = 4096;
/// A log longer than this many bytes becomes `cluster.log.old`, and a new one is begun, unless
/// ClusterLogSize is set.
const MAX_LOG_BYTES: u64 = 32 << 20;
/// Longer lines are cut, in bytes.
pub const MAX_LINE_BYTES: usize = 8192;

/// One line to be written.
#[derive(Clone, Debug)]
pub struct LogLine {
    /// Wall-clock time.
    pub at: Time,
    /// The logging process.
    pub process_id: u32,
    pub level: Level,
    /// The component, without brackets.
    pub component: &'static str,
    /// The message. Line breaks become spaces.
    pub text: String,
}

/// The last replicated notice in the log. It is kept in a file beside the log, because a starting
/// service applies old entries again.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Bookmark {
    position: NoticePosition,
    /// Forcing quorum can reuse a position, but only at a later time.
    at: Time,
}

/// The bookmark file is padded to this many bytes, so that it can be overwritten in one call.
const BOOKMARK_BYTES: usize = 128;

fn bookmark_path(log: &Path) -> PathBuf {
    log.with_file_name(".bookmark")
}

/// What the log thread is asked to write.
enum Item {
    Line(LogLine),
    Bookmark(Bookmark),
    LocalEvent(Box<Notice>),
}

/// What an administrator has set: ClusterLogLevel, ClusterLogSize and LogResourceControls.
struct LogSettings {
    /// How many levels are written, starting with the most severe.
    level: AtomicU32,
    max_bytes: AtomicU64,
    /// Control codes are written, too.
    log_controls: AtomicBool,
}

/// ClusterLogLevel 3, information. Above it everything is written.
const INFORMATION: u32 = 3;

impl Default for LogSettings {
    fn default() -> LogSettings {
        LogSettings {
            level: AtomicU32::new(u32::MAX),
            max_bytes: AtomicU64::new(MAX_LOG_BYTES),
            log_controls: AtomicBool::new(false),
        }
    }
}

impl LogSettings {
    fn is_enabled(&self, level: Level) -> bool {
        let needed = match level {
            Level::Critical | Level::Error => 1,
            Level::Warning => 2,
            Level::Information => INFORMATION,
            Level::Debug => INFORMATION + 1,
        };
        self.level.load(Ordering::Relaxed) >= needed
    }
}

/// A handle for writing to the cluster log. Clones write to the same file.
#[derive(Clone)]
pub struct LogWriter {
    settings: Arc<LogSettings>,
    lines: Option<SyncSender<Item>>,
    /// How far earlier runs of the service have written.
    bookmark: Option<Bookmark>,
    dropped: Arc<AtomicU64>,
    clock: Clock,
    process_id: u32,
}

/// The thread that writes; ends when the last [`LogWriter`] is gone.
pub struct LogThread(std::thread::JoinHandle<()>);

impl LogThread {
    /// Waits until everything is written. All writers must be dropped first.
    pub fn finish(self) {
        // A panic there was printed by the thread itself.
        let _ = self.0.join();
    }
}

impl LogWriter {
    /// Opens the log and starts its thread.
    ///
    /// # Errors
    /// When opening the file or spawning the thread fails.
    pub fn open(path: &Path, clock: Clock) -> io::Result<(LogWriter, LogThread)> {
        let file = LogFile::open(path)?;
        let (lines, queue) = sync_channel(MAX_QUEUED_LINES);

        let dropped = Arc::new(AtomicU64::new(0));
        let dropped_count = Arc::clone(&dropped);
        let settings = Arc::new(LogSettings::default());
        let thread_settings = Arc::clone(&settings);
        let work = move || run_writer(file, &queue, &dropped_count, &thread_settings);
        let thread = std::thread::Builder::new().name("log".into()).spawn(work)?;

        let writer = LogWriter {
            settings,
            lines: Some(lines),
            bookmark: std::fs::read(bookmark_path(path))
                .ok()
                .and_then(|bytes| serde_json::from_slice(&bytes).ok()),
            dropped,
            clock,
            process_id: std::process::id(),
        };
        Ok((writer, LogThread(thread)))
    }

    /// Writes nowhere.
    #[must_use]
    pub fn silent() -> LogWriter {
        let settings = Arc::default();
        let dropped = Arc::default();
        LogWriter {
            settings,
            lines: None,
            bookmark: None,
            dropped,
            clock: Clock::start(),
            process_id: std::process::id(),
        }
    }

    /// Applies the cluster's log settings from now on.
    pub fn apply_config(&self, config: &ClusterConfig) {
        self.settings.level.store(config.log_level.unwrap_or(u32::MAX), Ordering::Relaxed);
        self.settings.max_bytes.store(config.log_bytes.unwrap_or(MAX_LOG_BYTES), Ordering::Relaxed);
        self.settings.log_controls.store(config.log_controls, Ordering::Relaxed);
    }

    /// Logs that a client sends a control code to this resource or type.
    pub fn log_control(&self, code: u32, target: &str) {
        if self.settings.log_controls.load(Ordering::Relaxed) {
            let name = wolfden_api::codes::control::name(code).unwrap_or("a code of its own");
            self.info("RCM", format!("'{target}' is sent the control code 0x{code:08x}, {name}."));
        }
    }

    /// Writes a line of any process.
    pub fn write(&self, line: LogLine) {
        if let Some(lines) = &self.lines
            && self.settings.is_enabled(line.level)
            && lines.try_send(Item::Line(line)).is_err()
        {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Writes a notice of the engine, with its reasons below it.
    pub fn notice(&self, notice: &Notice) {
        let line = |text| LogLine {
            at: notice.at,
            process_id: self.process_id,
            level: notice.level,
            component: notice.component.tag(),
            text,
        };
        let event = notice.event.map(|id| format!(" (event {id})")).unwrap_or_default();
        self.write(line(format!("{}{event}", notice.text())));
        for reason in &notice.reasons {
            self.write(line(format!("... {reason}")));
        }

        let Some(lines) = &self.lines else { return };
        if let Some(position) = notice.position {
            // If the queue is full, the next notice moves the bookmark.
            let _ = lines.try_send(Item::Bookmark(Bookmark { position, at: notice.at }));
        } else if notice.event.is_some()
            && lines.try_send(Item::LocalEvent(Box::new(notice.clone()))).is_err()
        {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Whether an earlier run of the service has written this notice.
    pub(crate) fn has_from_earlier_run(&self, notice: &Notice) -> bool {
        let Some((bookmark, position)) = self.bookmark.zip(notice.position) else { return false };
        position <= bookmark.position && notice.at <= bookmark.at
    }

    /// Logs information from the driver.
    pub fn info(&self, component: &'static str, text: String) {
        self.emit(Level::Information, component, text);
    }

    /// Logs a warning from the driver: something went wrong and was dealt with.
    pub fn warning(&self, component: &'static str, text: String) {
        self.emit(Level::Warning, component, text);
    }

    /// Logs an error from the driver: someone must act.
    pub fn error(&self, component: &'static str, text: String) {
        self.emit(Level::Error, component, text);
    }

    fn emit(&self, level: Level, component: &'static str, text: String) {
        self.write(LogLine {
            at: self.clock.wall_time(),
            process_id: self.process_id,
            level,
            component,
            text,
        });
    }
}

struct LogFile {
    path: PathBuf,
    file: BufWriter<File>,
    bytes: u64,
}

impl LogFile {
    fn open(path: &Path) -> io::Result<LogFile> {
        let file =
            wolfden_os::private_files::open(path, OpenOptions::new().create(true).append(true))?;
        let bytes = file.metadata()?.len();
        Ok(LogFile { path: path.to_owned(), file: BufWriter::new(file), bytes })
    }

    fn save_bookmark(&self, bookmark: Bookmark) -> io::Result<()> {
        let text = format!("{:BOOKMARK_BYTES$}", serde_json::to_string(&bookmark)?);
        let path = bookmark_path(&self.path);
        wolfden_os::private_files::open(&path, OpenOptions::new().create(true).write(true))?
            .write_all(text.as_bytes())
    }

    fn write(&mut self, line: &LogLine, max_bytes: u64) -> io::Result<()> {
        self.append(&format_line(line), max_bytes)
    }

    fn append(&mut self, text: &str, max_bytes: u64) -> io::Result<()> {
        if self.bytes > 0 && self.bytes + text.len() as u64 > max_bytes {
            self.file.flush()?;
            let mut old = self.path.as_os_str().to_owned();
            old.push(".old");
            std::fs::rename(&self.path, PathBuf::from(old))?;
            *self = LogFile::open(&self.path)?;
        }
        self.bytes += text.len() as u64;
        self.file.write_all(text.as_bytes())
    }
}

/// The log thread. I/O errors go to `tracing` and do not stop it.
fn run_writer(
    mut file: LogFile,
    queue: &Receiver<Item>,
    dropped: &AtomicU64,
    settings: &LogSettings,
) {
    while let Ok(first) = queue.recv() {
        let max_bytes = settings.max_bytes.load(Ordering::Relaxed);
        let mut result = Ok(());
        let mut last_line = None;
        let mut bookmark = None;
        for item in std::iter::once(first).chain(queue.try_iter().take(MAX_QUEUED_LINES)) {
            match item {
                Item::Line(line) => {
                    result = result.and_then(|()| file.write(&line, max_bytes));
                    last_line = Some(line);
                }
                Item::Bookmark(newest) => bookmark = Some(newest),
                Item::LocalEvent(event) => {
                    result = result.and_then(|()| local_events::append(&file.path, &event));
                }
            }
        }

        if let Some(last_line) = last_line
            && let lost @ 1.. = dropped.swap(0, Ordering::Relaxed)
        {
            let text = format!("{lost} lines were dropped, the disk is too slow for the log");
            let line = LogLine { level: Level::Warning, component: "CS", text, ..last_line };
            result = result.and_then(|()| file.write(&line, max_bytes));
        }

        result = result.and_then(|()| file.file.flush());
        if let Some(bookmark) = bookmark {
            result = result.and_then(|()| file.save_bookmark(bookmark));
        }
        if let Err(error) = result {
            tracing::warn!("{}: {error}", file.path.display());
        }
    }
}

/// `PPPPPPPP.TTTTTTTT::YYYY/MM/DD-HH:MM:SS.mmm LEVEL [COMPONENT] text`. The service does its work
/// on its first thread, which has the number of the process.
fn format_line(line: &LogLine) -> String {
    let level = match line.level {
        Level::Debug => "DBG  ",
        Level::Information => "INFO ",
        Level::Warning => "WARN ",
        Level::Error | Level::Critical => "ERR  ",
    };
    let text = single_line(&line.text);
    let id = line.process_id;
    format!(
        "{id:08x}.{id:08x}::{} {level} [{}] {text}\n",
        format_timestamp(line.at),
        line.component
    )
}

/// Makes text safe to use within one line of a log. Control characters, line separators and
/// bidirectional overrides become spaces, and the text is cut after [`MAX_LINE_BYTES`].
#[must_use]
pub fn single_line(text: &str) -> String {
    let is_control =
        |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202E}' | '\u{2066}'..='\u{2069}');
    let mut text = text.replace(is_control, " ");
    if text.len() > MAX_LINE_BYTES {
        let cut =
            (0..=MAX_LINE_BYTES).rev().find(|index| text.is_char_boundary(*index)).unwrap_or(0);
        text.truncate(cut);
        text.push_str(" ...");
    }
    text
}

/// `YYYY/MM/DD-HH:MM:SS.mmm` in GMT.
#[must_use]
pub fn format_timestamp(at: Time) -> String {
    let at = UtcDateTime::from_unix_timestamp_nanos(i128::from(at.0) * 1_000_000)
        .unwrap_or(UtcDateTime::UNIX_EPOCH);
    let (year, month, day) = at.to_calendar_date();
    let (hour, minute, second, ms) = at.as_hms_milli();
    format!("{year}/{:02}/{day:02}-{hour:02}:{minute:02}:{second:02}.{ms:03}", u8::from(month))
}

/// Calls `on_line` for each non-empty line; an overlong line is split.
pub(crate) async fn for_each_line(
    mut output: impl AsyncRead + Unpin,
    mut on_line: impl FnMut(String),
) {
    let mut buffer = [0; 1024];
    let mut line: Vec<u8> = Vec::new();
    let mut flush = |line: &mut Vec<u8>| {
        if !line.is_empty() {
            on_line(String::from_utf8_lossy(line).into_owned());
            line.clear();
        }
    };

    while let Ok(bytes_read @ 1..) = output.read(&mut buffer).await {
        for byte in &buffer[..bytes_read] {
            match byte {
                b'\n' => flush(&mut line),
                _ => line.push(*byte),
            }
            if line.len() >= MAX_LINE_BYTES {
                flush(&mut line);
            }
        }
    }
    flush(&mut line);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(level: Level, text: &str) -> LogLine {
        LogLine {
            at: Time(1_312_552_062_496),
            process_id: 0x11d0,
            level,
            component: "RCM",
            text: text.into(),
        }
    }

    #[test]
    fn lines_match_the_windows_cluster_log_format() {
        let check = |level, text: &str, expected: &str| {
            assert_eq!(format_line(&line(level, text)), expected)
        };
        let prefix = "000011d0.000011d0::2011/08/05-13:47:42.496";
        check(Level::Information, "moves", &format!("{prefix} INFO  [RCM] moves\n"));
        check(Level::Warning, "two\nlines\r", &format!("{prefix} WARN  [RCM] two lines \n"));
        check(
            Level::Warning,
            "a\u{2028}b\u{202e}c\u{1b}d",
            &format!("{prefix} WARN  [RCM] a b c d\n"),
        );
        check(Level::Error, "", &format!("{prefix} ERR   [RCM] \n"));
        check(Level::Critical, "ä", &format!("{prefix} ERR   [RCM] ä\n"));
        check(Level::Debug, "d", &format!("{prefix} DBG   [RCM] d\n"));
        let long = format_line(&line(Level::Debug, &"ä".repeat(MAX_LINE_BYTES)));
        assert!(long.len() < MAX_LINE_BYTES + 100 && long.ends_with("ä ...\n"));
    }

    #[test]
    fn finish_flushes_and_reopening_appends() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("cluster.log");
        for run in 1..=2 {
            let (writer, thread) = LogWriter::open(&path, Clock::start()).expect("opened");
            writer.info("CS", format!("run {run}"));
            drop(writer);
            thread.finish();
        }
        let text = std::fs::read_to_string(&path).expect("exists");
        assert_eq!(text.lines().count(), 2, "{text}");
        assert!(text.contains("[CS] run 1") && text.contains("[CS] run 2"), "{text}");
    }

    #[test]
    fn cluster_properties_set_log_level_and_size() {
        let config_with = |name: &str, value: u32| {
            let batch = wolfden_api::registry::Batch::at("")
                .set_value(name, wolfden_api::registry::Value::dword(value));
            let mut hive = clusreg::Hive::new();
            hive.apply(&batch, clusreg::FileTime(1)).expect("valid batch");
            ClusterConfig::read(&hive)
        };
        let writer = LogWriter::silent();
        let enabled_levels = |level: Option<u32>| {
            writer.apply_config(&level.map_or_else(
                || config_with("Other", 0),
                |level| config_with("ClusterLogLevel", level),
            ));
            let all =
                [Level::Critical, Level::Error, Level::Warning, Level::Information, Level::Debug];
            all.into_iter().filter(|level| writer.settings.is_enabled(*level)).count()
        };
        assert_eq!(
            [None, Some(0), Some(1), Some(2), Some(3), Some(5)].map(enabled_levels),
            [5, 0, 2, 3, 4, 5]
        );
        writer.apply_config(&config_with("ClusterLogSize", 8));
        assert_eq!(writer.settings.max_bytes.load(Ordering::Relaxed), 8 << 20);
    }

    #[test]
    fn oversized_log_is_rotated() {
        let folder = tempfile::tempdir().expect("temp dir");
        let path = folder.path().join("cluster.log");
        std::fs::write(&path, vec![b'x'; MAX_LOG_BYTES as usize]).expect("written");
        let mut file = LogFile::open(&path).expect("opened");
        file.write(&line(Level::Information, "new"), MAX_LOG_BYTES).expect("written");
        file.file.flush().expect("flushed");
        assert!(std::fs::metadata(&path).expect("exists").len() < 100);
        assert_eq!(
            std::fs::metadata(folder.path().join("cluster.log.old")).expect("exists").len(),
            MAX_LOG_BYTES
        );
    }

    #[tokio::test]
    async fn output_is_split_into_bounded_lines() {
        let mut received = Vec::new();
        let long = "x".repeat(MAX_LINE_BYTES + 3);
        let text = format!("one\n\ntwo\u{e4}\n{long}\nend");
        for_each_line(text.as_bytes(), |line| received.push(line)).await;
        assert_eq!(received, ["one", "two\u{e4}", &long[..MAX_LINE_BYTES], "xxx", "end"]);
    }
}
