//! Single key presses from the terminal, for a screen that is updated in place.

use std::io::{Read, stdin};

use rustix::termios::{
    LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcsetattr,
};
use tokio::sync::mpsc;

/// How many keys may wait to be handled.
const MAX_PENDING_KEYS: usize = 64;

/// While it lives, the terminal neither echoes nor waits for Enter. Ctrl-C is still a signal.
pub(crate) struct Keyboard {
    saved: Termios,
    keys: mpsc::Receiver<u8>,
}

impl Keyboard {
    /// `None` unless standard input is a terminal that has this process in its foreground.
    pub(crate) fn open() -> Option<Keyboard> {
        let is_in_foreground = tcgetpgrp(stdin()).ok()? == rustix::process::getpgrp();
        if !is_in_foreground {
            return None;
        }

        let saved = tcgetattr(stdin()).ok()?;
        let mut modes = saved.clone();
        modes.local_modes.remove(LocalModes::ICANON | LocalModes::ECHO);
        modes.special_codes[SpecialCodeIndex::VMIN] = 1;
        modes.special_codes[SpecialCodeIndex::VTIME] = 0;
        tcsetattr(stdin(), OptionalActions::Now, &modes).ok()?;

        let (sender, keys) = mpsc::channel(MAX_PENDING_KEYS);
        // The read cannot be cancelled, so the thread ends with the process.
        std::thread::spawn(move || {
            stdin()
                .lock()
                .bytes()
                .map_while(Result::ok)
                .try_for_each(|key| sender.blocking_send(key))
        });
        Some(Keyboard { saved, keys })
    }

    /// The next key; `None` when the terminal has gone.
    pub(crate) async fn next_key(&mut self) -> Option<u8> {
        self.keys.recv().await
    }
}

impl Drop for Keyboard {
    fn drop(&mut self) {
        // This fails only if the terminal has gone.
        let _ = tcsetattr(stdin(), OptionalActions::Now, &self.saved);
    }
}
