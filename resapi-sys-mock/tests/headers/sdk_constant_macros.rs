//! Macros that look names up in the published bindings, for the lists that are made from the table
//! of the headers.

/// Names of constants, looked up in the published bindings.
macro_rules! numbers {
    ($($name:ident)*) => {
        /// Names and values; negative values are sign-extended to 64 bits.
        pub(super) fn known() -> Vec<(&'static str, u64)> {
            use windows_sys::Win32::Networking::Clustering as real;
            vec![$((stringify!($name), real::$name as i64 as u64)),*]
        }
    };
}

/// As `numbers!`, for string constants.
macro_rules! texts {
    ($($name:ident)*) => {
        /// Names and texts.
        pub(super) fn known() -> Vec<(&'static str, String)> {
            use windows_sys::Win32::Networking::Clustering as real;
            vec![$((stringify!($name), crate::headers::sdk_constant_macros::read_wide_string(real::$name))),*]
        }
    };
}

/// Reads a NUL-terminated string constant of the bindings.
pub(super) fn read_wide_string(text: *const u16) -> String {
    // SAFETY: the constants of the bindings are texts that end with a NUL.
    let units = (0..).map(|index| unsafe { *text.add(index) }).take_while(|unit| *unit != 0);
    String::from_utf16(&units.collect::<Vec<_>>()).expect("names are text")
}
