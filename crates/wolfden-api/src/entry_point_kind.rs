//! The entry points of a resource DLL, for the monitor, the call guard, the verifier and faults.

use std::fmt;

/// An entry point of a resource DLL. The engine's request to call one, with its arguments, is a
/// `call::EntryPoint`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "messages", derive(serde::Serialize, serde::Deserialize))]
pub enum EntryPointKind {
    /// The library is being loaded, or asked for the table of a type.
    Startup,
    Open,
    Close,
    Online,
    Offline,
    Terminate,
    LooksAlive,
    IsAlive,
    Arbitrate,
    Release,
    /// ResourceControl and its later forms.
    ResourceControl,
    /// ResourceTypeControl and its later forms.
    ResourceTypeControl,
    Cancel,
}

impl EntryPointKind {
    /// All of them.
    pub const ALL: [Self; 13] = [
        Self::Startup,
        Self::Open,
        Self::Close,
        Self::Online,
        Self::Offline,
        Self::Terminate,
        Self::LooksAlive,
        Self::IsAlive,
        Self::Arbitrate,
        Self::Release,
        Self::ResourceControl,
        Self::ResourceTypeControl,
        Self::Cancel,
    ];

    /// Its name, as the monitor reports it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Startup => "Startup",
            Self::Open => "Open",
            Self::Close => "Close",
            Self::Online => "Online",
            Self::Offline => "Offline",
            Self::Terminate => "Terminate",
            Self::LooksAlive => "LooksAlive",
            Self::IsAlive => "IsAlive",
            Self::Arbitrate => "Arbitrate",
            Self::Release => "Release",
            Self::ResourceControl => "ResourceControl",
            Self::ResourceTypeControl => "ResourceTypeControl",
            Self::Cancel => "Cancel",
        }
    }

    /// Finds an entry point by name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|entry| entry.name() == name)
    }
}

impl fmt::Display for EntryPointKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
