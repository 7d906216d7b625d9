//! Names for the error codes of scripts, which are HRESULTs.

use resapi::codes::win32;

/// The upper half of an HRESULT that holds a Win32 code.
const WIN32_FACILITY: u32 = 0x8007;
/// The upper half of an HRESULT that holds the number of an error of VBScript or JScript
/// (`Err.Number`).
const SCRIPT_FACILITY: u32 = 0x800A;

/// Codes of COM and WMI, from winerror.h and wbemcli.h.
const NAMES: [(u32, &str); 28] = [
    (0x8000_4001, "E_NOTIMPL"),
    (0x8000_4002, "E_NOINTERFACE"),
    (0x8000_4003, "E_POINTER"),
    (0x8000_4004, "E_ABORT"),
    (0x8000_4005, "E_FAIL"),
    (0x8000_FFFF, "E_UNEXPECTED"),
    (0x8002_0003, "DISP_E_MEMBERNOTFOUND"),
    (0x8002_0005, "DISP_E_TYPEMISMATCH"),
    (0x8002_0006, "DISP_E_UNKNOWNNAME"),
    (0x8002_0009, "DISP_E_EXCEPTION"),
    (0x8002_000A, "DISP_E_OVERFLOW"),
    (0x8002_000B, "DISP_E_BADINDEX"),
    (0x8002_000E, "DISP_E_BADPARAMCOUNT"),
    (0x8002_000F, "DISP_E_PARAMNOTOPTIONAL"),
    (0x8002_0101, "SCRIPT_E_REPORTED"),
    (0x8004_0154, "REGDB_E_CLASSNOTREG"),
    (0x8004_01E4, "MK_E_SYNTAX"),
    (0x8004_01E5, "MK_E_NOOBJECT"),
    (0x8004_01F3, "CO_E_CLASSSTRING"),
    (0x8004_1001, "WBEM_E_FAILED"),
    (0x8004_1002, "WBEM_E_NOT_FOUND"),
    (0x8004_1003, "WBEM_E_ACCESS_DENIED"),
    (0x8004_1008, "WBEM_E_INVALID_PARAMETER"),
    (0x8004_100C, "WBEM_E_NOT_SUPPORTED"),
    (0x8004_100E, "WBEM_E_INVALID_NAMESPACE"),
    (0x8004_1010, "WBEM_E_INVALID_CLASS"),
    (0x8004_1017, "WBEM_E_INVALID_QUERY"),
    (0x8004_103A, "WBEM_E_INVALID_OBJECT_PATH"),
];

/// The text of a script's error with its code and the code's name. `code` is hexadecimal, as the
/// script host sends it.
pub(super) fn describe_error(text: &str, code: &str) -> String {
    let Some(code) = u32::from_str_radix(code, 16).ok().filter(|code| *code != 0) else {
        return text.to_owned();
    };
    match (name(code), code >> 16) {
        (Some(name), _) => format!("{text} (0x{code:08X}, {name})"),
        (None, SCRIPT_FACILITY) => format!("{text} (0x{code:08X}, script error {})", code & 0xFFFF),
        (None, WIN32_FACILITY) => format!("{text} (0x{code:08X}, Win32 error {})", code & 0xFFFF),
        (None, _) => format!("{text} (0x{code:08X})"),
    }
}

/// The message for an entry point that returned `value`. The cluster treats a number as an error
/// code.
pub(super) fn describe_returned(value: &str) -> String {
    let code = value.parse().ok().or_else(|| value.parse().ok().map(i32::cast_unsigned));
    match code.and_then(|code| win32::name(code).or_else(|| name(code))) {
        Some(name) => format!("it returned {value} (as an error code: {name})"),
        None => format!("it returned {value}"),
    }
}

fn name(hresult: u32) -> Option<&'static str> {
    if hresult >> 16 == WIN32_FACILITY {
        return win32::name(hresult & 0xFFFF);
    }
    NAMES.iter().find(|(code, _)| *code == hresult).map(|(_, name)| *name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_come_with_their_names() {
        let cases = [
            (describe_error("x", "80070002"), "x (0x80070002, ERROR_FILE_NOT_FOUND)"),
            (describe_error("x", "80041002"), "x (0x80041002, WBEM_E_NOT_FOUND)"),
            (describe_error("x", "800A01A8"), "x (0x800A01A8, script error 424)"),
            (describe_error("x", "80990001"), "x (0x80990001)"),
            (describe_error("x", "0"), "x"),
            (describe_returned("5"), "it returned 5 (as an error code: ERROR_ACCESS_DENIED)"),
            (
                describe_returned("-2147217406"),
                "it returned -2147217406 (as an error code: WBEM_E_NOT_FOUND)",
            ),
            (describe_returned("False"), "it returned False"),
        ];
        for (described, expected) in cases {
            assert_eq!(described, expected);
        }
    }
}
