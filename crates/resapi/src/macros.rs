//! The two macros that turn resource types into a startup function. They only name things; all code
//! is in the `ffi` module.

/// Exports resource types from a `cdylib`. Defines `StartupEx` (versions 1 to 4) and `Startup`
/// (version 1), one of which a monitor looks up by name. The library reaches the cluster registry
/// through the cluster API, as any other does.
///
/// Once per library, with every type in it: `resapi::export!(Mailbox, Printer);`
#[macro_export]
macro_rules! export {
    ($($resource_type:ty),+ $(,)?) => {
        $crate::startup_function! {
            #[unsafe(no_mangle)] Startup, $($resource_type),+
        }

        /// Returns the newest function table the monitor supports for one of this library's
        /// resource types.
        ///
        /// # Safety
        /// As for `Startup`; `callbacks` is NULL or a full table.
        #[unsafe(no_mangle)]
        #[allow(non_snake_case)]
        unsafe extern "system" fn StartupEx(
            resource_type: $crate::sys::abi::LPCWSTR,
            min_version: u32,
            max_version: u32,
            callbacks: *mut $crate::sys::abi::CLRES_CALLBACK_FUNCTION_TABLE,
            table: *mut *mut $crate::sys::abi::CLRES_FUNCTION_TABLE,
        ) -> u32 {
            const ENTRIES: &[$crate::ffi::TypeEntry] =
                &[$($crate::ffi::TypeEntry::new::<$resource_type>()),+];
            // SAFETY: the monitor's promises above are the ones that `startup_ex` requires.
            unsafe {
                $crate::ffi::startup_ex(
                    ENTRIES,
                    resource_type,
                    min_version,
                    max_version,
                    callbacks,
                    table,
                )
            }
        }

        /// Lists the resource type names for tools: NUL-terminated strings, ending with an empty
        /// one.
        #[unsafe(no_mangle)]
        #[allow(non_snake_case)]
        extern "system" fn WolfdenResourceTypes() -> $crate::sys::abi::LPCWSTR {
            static NAMES: std::sync::OnceLock<Vec<u16>> = std::sync::OnceLock::new();
            const ENTRIES: &[$crate::ffi::TypeEntry] =
                &[$($crate::ffi::TypeEntry::new::<$resource_type>()),+];
            NAMES.get_or_init(|| $crate::ffi::type_names(ENTRIES)).as_ptr()
        }

        /// Lets the simulator run the quorum-capable types in virtual time.
        ///
        /// # Safety
        /// `message` points to `length` bytes, and `reply` may be called with `context`.
        #[unsafe(no_mangle)]
        #[allow(non_snake_case)]
        unsafe extern "system" fn WolfdenSimulate(
            message: *const u8,
            length: usize,
            reply: $crate::ffi::ReplyRoutine,
            context: *mut ::core::ffi::c_void,
        ) {
            const ENTRIES: &[$crate::ffi::TypeEntry] =
                &[$($crate::ffi::TypeEntry::new::<$resource_type>()),+];
            // SAFETY: the simulator's promises above are the ones that `simulate_export` requires.
            unsafe { $crate::ffi::simulate_export(ENTRIES, message, length, reply, context) }
        }
    };
}

/// Defines a constant with the startup function of some resource types, without exporting anything:
/// for types that are linked into the monitor, and for tests.
///
/// `resapi::table!(pub STARTUP = GenericApplication, GenericScript);` gives
/// `pub const STARTUP: STARTUP_ROUTINE`. The process calls `resapi::ffi::bind_host` once before it
/// calls the function.
#[macro_export]
macro_rules! table {
    ($(#[$attribute:meta])* $visibility:vis $name:ident = $($resource_type:ty),+ $(,)?) => {
        $(#[$attribute])*
        $visibility const $name: $crate::sys::abi::STARTUP_ROUTINE = {
            $crate::startup_function!(#[inline(never)] startup, $($resource_type),+);
            startup
        };
    };
}

/// The function behind both macros.
#[doc(hidden)]
#[macro_export]
macro_rules! startup_function {
    (#[$attribute:meta] $name:ident, $($resource_type:ty),+) => {
        /// Gives a monitor the function table of one of the resource types of this library.
        ///
        /// # Safety
        /// The caller is a monitor: text is NUL-terminated UTF-16, the callbacks may be called from
        /// any thread as long as the library is loaded, and `table` is NULL or writable.
        #[$attribute]
        #[allow(non_snake_case)]
        unsafe extern "system" fn $name(
            resource_type: $crate::sys::abi::LPCWSTR,
            min_version: u32,
            max_version: u32,
            set_resource_status: $crate::sys::abi::PSET_RESOURCE_STATUS_ROUTINE,
            log_event: $crate::sys::abi::PLOG_EVENT_ROUTINE,
            table: *mut *mut $crate::sys::abi::CLRES_FUNCTION_TABLE,
        ) -> u32 {
            const ENTRIES: &[$crate::ffi::TypeEntry] =
                &[$($crate::ffi::TypeEntry::new::<$resource_type>()),+];
            // SAFETY: the monitor's promises above are the ones that `startup` requires.
            unsafe {
                $crate::ffi::startup(
                    ENTRIES,
                    resource_type,
                    min_version,
                    max_version,
                    set_resource_status,
                    log_event,
                    table,
                )
            }
        }
    };
}
