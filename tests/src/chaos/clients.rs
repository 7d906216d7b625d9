//! Several clients at a time, each through one door: a node by REST, the front of the lab by REST, and both by `libclusapi`.
//! They read, write and swap values that all of them use, and note everything in one history.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::doors::{Door, PATIENCE, Program, value_of};
use super::history::{Act, Answer, History, Op, Register};
use crate::dice::Dice;
use crate::rest::{LIMIT, Rest};

/// How long a key is used before the next one is. It keeps the history of each value short.
const KEY_SPAN_US: u64 = 2_000_000;
/// How many values of a key are used.
const NUMBERS: u32 = 6;
/// The longest pause between two questions of a client.
const PAUSE_MS: u32 = 20;
/// The pause after a question that was not answered well.
const TROUBLE_PAUSE: Duration = Duration::from_millis(100);

/// Where a client asks.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Endpoint {
    Front,
    Node(String),
}

/// What all clients know.
pub struct Common {
    /// What they asked.
    pub history: History,
    /// The address of the lab's front; it changes when another lab is started.
    front: Mutex<String>,
    /// The last number that was written.
    number: AtomicU32,
    is_over: AtomicBool,
}

impl Common {
    /// Says where the lab is now.
    pub fn set_front(&self, url: &str) {
        url.clone_into(&mut self.front.lock().unwrap_or_else(PoisonError::into_inner));
    }

    fn front(&self) -> String {
        self.front.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The address of a place, as the lab knows it now.
    fn address(&self, place: &Endpoint) -> Option<String> {
        let front = self.front();
        match place {
            Endpoint::Front => Some(front),
            Endpoint::Node(name) => {
                let lab = Rest::with_limit(&front, PATIENCE).get("/lab");
                let nodes = lab["Nodes"].as_array()?;
                nodes.iter().find(|node| node["Name"] == *name)?["ApiAddress"].as_str().map(str::to_owned)
            }
        }
    }
}

/// Clients at work.
pub struct Clients {
    /// What they know.
    pub common: Arc<Common>,
    threads: Vec<JoinHandle<()>>,
}

impl Clients {
    /// Begins: for each node one by REST, for the first node and the front one by `libclusapi`, and one more for the front.
    #[must_use]
    pub fn begin(front: &str, nodes: &[String], program: &Path, dice: &mut Dice) -> Clients {
        let common = Arc::new(Common {
            history: History::begin(),
            front: Mutex::new(front.to_owned()),
            number: AtomicU32::new(0),
            is_over: AtomicBool::new(false),
        });
        let by_rest = nodes.iter().map(|node| (Endpoint::Node(node.clone()), None));
        let others = [
            (Endpoint::Front, None),
            (Endpoint::Front, Some(program.to_owned())),
            (nodes.first().cloned().map_or(Endpoint::Front, Endpoint::Node), Some(program.to_owned())),
        ];
        let start = |(place, program)| {
            let client = Client::new(Arc::clone(&common), place, program, Dice::of(dice.below(u32::MAX).into()));
            std::thread::spawn(move || client.work())
        };
        let threads = by_rest.chain(others).map(start).collect();
        Clients { common, threads }
    }

    /// Ends them.
    ///
    /// # Panics
    /// When one of them has failed.
    pub fn end(self) -> Arc<Common> {
        self.common.is_over.store(true, Ordering::SeqCst);
        self.threads.into_iter().for_each(|thread| thread.join().expect("a client goes on until it is told"));
        self.common
    }
}

struct Client {
    common: Arc<Common>,
    name: Arc<str>,
    place: Endpoint,
    /// The program in C, for who does not speak REST.
    program: Option<PathBuf>,
    dice: Dice,
    door: Option<Door>,
    /// What it saw last of the values of the present key.
    known: (u32, Vec<Option<u32>>),
}

impl Client {
    fn new(common: Arc<Common>, place: Endpoint, program: Option<PathBuf>, dice: Dice) -> Client {
        let at = match &place {
            Endpoint::Front => "front",
            Endpoint::Node(name) => name,
        };
        let name = format!("{at} {}", if program.is_some() { "clusapi" } else { "REST" }).into();
        Client { common, name, place, program, dice, door: None, known: (0, vec![None; NUMBERS as usize]) }
    }

    fn work(mut self) {
        while !self.common.is_over.load(Ordering::SeqCst) {
            let is_good = self.ask();
            let pause = Duration::from_millis(self.dice.below(PAUSE_MS).into());
            std::thread::sleep(if is_good { pause } else { TROUBLE_PAUSE });
        }
    }

    /// One question. False when the answer was none, or a refusal.
    fn ask(&mut self) -> bool {
        let key = u32::try_from(self.common.history.now() / KEY_SPAN_US).unwrap_or(u32::MAX);
        if self.known.0 != key {
            self.known = (key, vec![None; NUMBERS as usize]);
        }
        let register = Register { key, number: self.dice.below(NUMBERS) };
        let from = self.known.1[register.number as usize];
        let next = || self.common.number.fetch_add(1, Ordering::SeqCst) + 1;
        let act = match self.dice.below(10) {
            0..=3 => Act::Read,
            4..=6 => Act::Write(next()),
            _ => Act::Swap { from, to: next() },
        };
        if !self.open() {
            return false;
        }
        let Some(door) = &mut self.door else { return false };
        let begun = self.common.history.now();
        let answer = door.ask(register, act);
        let ended = self.common.history.now();
        let op = Op { client: Arc::clone(&self.name), register, act, answer, begun, ended };
        let is_good = !matches!(op.answer, Answer::Refused(_) | Answer::Unknown(_));
        match (&op.answer, op.writes()) {
            (Answer::Found(found), _) => self.known.1[register.number as usize] = *found,
            (Answer::Done, Some(to)) => self.known.1[register.number as usize] = Some(to),
            _ => {}
        }
        if !is_good {
            self.door = None;
        }
        // A program of the cluster API reads what its node knew last when nobody can say what is true now.
        if act != Act::Read || self.program.is_none() {
            self.common.history.note(op);
        }
        is_good
    }

    /// Finds its place, if it does not know it any more.
    fn open(&mut self) -> bool {
        if self.door.is_none() {
            let Some(address) = self.common.address(&self.place) else { return false };
            self.door = Some(match &self.program {
                Some(program) => Door::Clusapi(Program::new(program, &address)),
                None => Door::Rest(Box::new(Rest::with_limit(&address, PATIENCE))),
            });
        }
        true
    }
}

/// Reads every value that was ever used, at each of these nodes. What a node reads after it has answered a change of its own
/// has everything that was acknowledged before.
///
/// # Panics
/// When a node goes on refusing the change, or refuses a read.
pub fn read_all(common: &Common, lab: &Rest, nodes: &[String]) {
    let keys = u32::try_from(common.history.now() / KEY_SPAN_US).unwrap_or(u32::MAX);
    for name in nodes {
        let node = lab.node(name);
        let asked = Instant::now();
        while !node.ask("PUT", "/registry/Chaos/end", json!({ "Values": [] })).is_accepted() {
            assert!(asked.elapsed() < LIMIT, "{name} takes no change{}", node.around());
            std::thread::sleep(TROUBLE_PAUSE);
        }
        for key in 0..=keys {
            let begun = common.history.now();
            let answer = node.ask("GET", &format!("/registry/Chaos/{key}"), Value::Null);
            assert!(answer.status == 200 || answer.status == 404, "{name}: {}", answer.text);
            let ended = common.history.now();
            for number in 0..NUMBERS {
                let register = Register { key, number };
                let found = Answer::Found(value_of(&answer.body, register));
                let client = format!("{name} at the end").into();
                common.history.note(Op { client, register, act: Act::Read, answer: found, begun, ended });
            }
        }
    }
}
