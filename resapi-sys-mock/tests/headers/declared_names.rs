//! Extracts the names that a header declares: constants, enumerators, structures and their fields.
//! It relies on the formatting of our own headers and is not a C parser.

/// `NAME`, `sizeof(NAME)` and `offsetof(NAME, field)` of all that is declared in the text of a
/// header.
pub(super) fn declared_names(text: &str) -> Vec<String> {
    let text = without_comments(text);
    let mut names = Vec::new();
    for line in text.lines() {
        names.extend(line.strip_prefix("#define ").and_then(parse_constant_name));
    }
    // Drop the macros of structures that extend CLUSPROP_VALUE, and preprocessor lines.
    let text = text.replace("CLUS_VALUE_BASE ", "").replace("CLUS_VALUE_MEMBERS", "");
    let text: String =
        text.lines().filter(|line| !line.starts_with('#')).flat_map(|line| [line, "\n"]).collect();
    for body in typedef_bodies(&text, "enum") {
        let enumerators = body.1.split(',').filter_map(|part| part.split('=').next());
        names.extend(enumerators.map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned));
    }
    for kind in ["struct", "union"] {
        for (name, body) in typedef_bodies(&text, kind) {
            names.push(format!("sizeof({name})"));
            let fields = body.split(';').filter_map(parse_field_name);
            names.extend(fields.map(|field| format!("offsetof({name}, {field})")));
        }
    }
    names
}

fn without_comments(text: &str) -> String {
    let mut rest = text;
    let mut out = String::new();
    while let Some((before, after)) = rest.split_once("/*") {
        out.push_str(before);
        rest = after.split_once("*/").map_or("", |(_, after)| after);
    }
    out + rest
}

/// The name of `NAME value`; nothing for a macro with arguments, and for a guard, which has no
/// value.
fn parse_constant_name(definition: &str) -> Option<String> {
    let (name, value) = definition.split_once(' ')?;
    (!name.contains('(') && !value.trim().is_empty()).then(|| name.to_owned())
}

/// Name and body of each `typedef KIND NAME { body }`.
fn typedef_bodies<'a>(text: &'a str, kind: &str) -> Vec<(&'a str, &'a str)> {
    let start = format!("typedef {kind} ");
    let definitions = text.match_indices(&start).filter_map(|(offset, start)| {
        let (name, rest) = text[offset + start.len()..].split_once(' ')?;
        let body = rest.strip_prefix('{')?;
        let mut depth = 1;
        let end = body.char_indices().find(|(_, ch)| {
            depth += match ch {
                '{' => 1,
                '}' => -1,
                _ => 0,
            };
            depth == 0
        });
        Some((name.trim_start_matches('_'), &body[..end?.0]))
    });
    definitions.collect()
}

/// The field name in a declaration, including that of a function pointer. `None` for padding and
/// for the end of an anonymous member.
fn parse_field_name(declaration: &str) -> Option<&str> {
    let name = match declaration.split_once('*').filter(|(before, _)| before.contains('(')) {
        Some((_, pointer)) => pointer.split(')').next()?,
        None => declaration.split('[').next()?.rsplit([' ', '*', '\n', '}']).next()?,
    };
    (!name.is_empty() && !name.starts_with("__padding__")).then_some(name)
}

#[test]
fn extracts_constants_enumerators_and_fields() {
    let text = "#ifndef G_H\n#define G_H\n#define A 1u /* one */\n#define M(x) x\n\
        typedef enum E {\n    B = -1, /* x */\n    C\n} E;\n\
        typedef struct _S {\n    DWORD a;\n    BYTE b[2];\n    LONG(WINAPI *c)(HKEY key, DWORD \
        *d);\n    union {\n        int e;\n\
        void *f;\n    };\n    struct { WORD g; } Part;\n} S, *PS;\ntypedef struct T T;\n";
    let expected = [
        "A",
        "B",
        "C",
        "sizeof(S)",
        "offsetof(S, a)",
        "offsetof(S, b)",
        "offsetof(S, c)",
        "offsetof(S, e)",
        "offsetof(S, f)",
        "offsetof(S, g)",
        "offsetof(S, Part)",
    ];
    assert_eq!(declared_names(text), expected);
}
