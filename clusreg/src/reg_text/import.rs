//! Reading `.reg` text, including hand-written text.

use wolfden_api::registry::{Batch, Command, Value, ValueType};

use super::{HEADER, ROOTS, RegTextError, RegTextErrorKind};
use crate::{limits, name};

/// Turns `.reg` text into a batch that is relative to the root.
///
/// `[key]` creates or opens a key and its values follow; `[-key]` deletes a key and its subtree;
/// `"name"=-` deletes a value. Keys must be below `HKEY_LOCAL_MACHINE\Cluster`. Names and sizes are
/// checked here, so that the message can name the line. Never panics, whatever the text.
pub fn import(text: &str) -> Result<Batch, RegTextError> {
    if text.len() > limits::MAX_REG_TEXT_BYTES {
        return Err(RegTextError {
            line: 1,
            kind: RegTextErrorKind::TextTooLarge { bytes: text.len() },
        });
    }

    parse(text).map_err(|error| {
        let line = text.lines().nth(error.line - 1).unwrap_or_default();
        // A key's name and a comment may have any character.
        let code = if line.starts_with(['[', ';']) { "" } else { line };
        let advice = wolfden_api::lookalikes::advice_for_syntax(code);
        RegTextError { kind: advice.map_or(error.kind, RegTextErrorKind::Lookalike), ..error }
    })
}

fn parse(text: &str) -> Result<Batch, RegTextError> {
    let mut reader = Reader { rest: text, line: 1 };
    reader.read_header()?;

    let mut batch = Batch::at("");
    let mut key_is_open = false;
    loop {
        reader.skip_while(char::is_whitespace);
        let command = match reader.peek() {
            None => return Ok(batch),
            Some(';') => {
                reader.expect_line_end()?;
                continue;
            }
            Some('[') => {
                let command = reader.read_key()?;
                key_is_open = matches!(command, Command::CreateKey { .. });
                command
            }
            Some('"' | '@') if key_is_open => reader.read_value()?,
            Some('"' | '@') => {
                return Err(reader.error(RegTextErrorKind::ValueWithoutKey));
            }
            Some(_) => {
                return Err(reader.error(RegTextErrorKind::UnexpectedLine));
            }
        };

        batch.commands.push(command);
        if batch.commands.len() > limits::MAX_BATCH_COMMANDS {
            return Err(reader.error(RegTextErrorKind::TooManyCommands));
        }
    }
}

/// The text that is left to read, and the line it starts in.
struct Reader<'a> {
    rest: &'a str,
    line: usize,
}

impl<'a> Reader<'a> {
    fn read_header(&mut self) -> Result<(), RegTextError> {
        self.skip_while(char::is_whitespace);
        let first = self.rest.lines().next().unwrap_or_default().trim_end();
        if first == HEADER {
            self.skip_bytes(first.len());
            return Ok(());
        }
        Err(self.error(if first == "REGEDIT4" {
            RegTextErrorKind::ObsoleteFormat
        } else {
            RegTextErrorKind::MissingHeader
        }))
    }

    /// `[path]` or `[-path]`. A name may contain brackets: the last `]` in the line ends the path.
    fn read_key(&mut self) -> Result<Command, RegTextError> {
        let line = self.rest.lines().next().unwrap_or_default();
        let Some(end) = line.rfind(']') else {
            return Err(self.error(RegTextErrorKind::UnclosedKey));
        };
        let inside = &line[1..end];
        let (inside, deletes) =
            inside.strip_prefix('-').map_or((inside, false), |path| (path, true));

        let Some(path) = strip_root(inside) else {
            return Err(self.error(RegTextErrorKind::KeyOutsideCluster));
        };
        if let Err(error) = name::split(path) {
            return Err(self.error(RegTextErrorKind::BadName(error)));
        }
        if deletes && path.is_empty() {
            return Err(self.error(RegTextErrorKind::DeletesRoot));
        }

        let path = path.to_owned();
        self.skip_bytes(end + 1);
        self.expect_line_end()?;
        Ok(if deletes { Command::DeleteTree { path } } else { Command::CreateKey { path } })
    }

    /// `"name"=data` or `@=data`.
    fn read_value(&mut self) -> Result<Command, RegTextError> {
        let line = self.line;
        let name = if self.consume("@") { String::new() } else { self.read_quoted()? };
        if let Err(error) = name::check_value_name(&name) {
            return Err(RegTextError { line, kind: RegTextErrorKind::BadName(error) });
        }

        self.skip_while(is_blank);
        if !self.consume("=") {
            return Err(self.error(RegTextErrorKind::MissingEquals));
        }

        self.skip_while(is_blank);
        if self.consume("-") {
            self.expect_line_end()?;
            return Ok(Command::DeleteValue { name });
        }

        let value = self.read_data()?;
        if value.data.len() > limits::MAX_VALUE_BYTES {
            return Err(RegTextError { line, kind: RegTextErrorKind::ValueTooLarge });
        }
        self.expect_line_end()?;
        Ok(Command::SetValue { name, value })
    }

    /// Reads the data after a value's `=`: a quoted string, `dword:` with a number, or `hex:` or
    /// `hex(TYPE):` with a list of bytes. All numbers are hexadecimal.
    fn read_data(&mut self) -> Result<Value, RegTextError> {
        if self.peek() == Some('"') {
            let line = self.line;
            let text = self.read_quoted()?;
            if text.contains('\0') {
                return Err(RegTextError { line, kind: RegTextErrorKind::NulInText });
            }
            return Ok(Value::sz(&text));
        }

        if self.consume("dword:") {
            self.skip_while(is_blank);
            let digits = self.hex_digits();
            let number = if digits.len() > 8 { None } else { u32::from_str_radix(digits, 16).ok() };
            return number.map(Value::dword).ok_or_else(|| self.error(RegTextErrorKind::BadDword));
        }

        if self.consume("hex:") {
            return Ok(Value { kind: ValueType::BINARY, data: self.read_bytes()? });
        }

        if self.consume("hex(") {
            let digits = self.hex_digits();
            if let Ok(kind) = u32::from_str_radix(digits, 16)
                && self.consume("):")
            {
                return Ok(Value { kind: ValueType(kind), data: self.read_bytes()? });
            }
            return Err(self.error(RegTextErrorKind::BadTypeNumber));
        }

        Err(self.error(RegTextErrorKind::UnknownDataForm))
    }

    /// Text in quotes. A text may run over several lines, as the registry editor writes line ends
    /// inside a string.
    fn read_quoted(&mut self) -> Result<String, RegTextError> {
        let start = self.line;
        let unclosed = || RegTextError { line: start, kind: RegTextErrorKind::UnclosedQuotes };

        self.next_char();
        let mut text = String::new();
        loop {
            match self.next_char().ok_or_else(unclosed)? {
                '"' => return Ok(text),
                '\\' => match self.next_char().ok_or_else(unclosed)? {
                    escaped @ ('\\' | '"') => text.push(escaped),
                    _ => {
                        return Err(self.error(RegTextErrorKind::BadEscape));
                    }
                },
                c => text.push(c),
            }
        }
    }

    /// Bytes separated by commas, perhaps over several lines that end in a backslash.
    fn read_bytes(&mut self) -> Result<Vec<u8>, RegTextError> {
        let mut bytes = Vec::new();
        loop {
            self.skip_line_continuations()?;
            let digits = self.hex_digits();
            if digits.is_empty() && bytes.is_empty() {
                return Ok(bytes);
            }
            if digits.is_empty() || digits.len() > 2 {
                return Err(self.error(RegTextErrorKind::BadByte));
            }

            bytes.extend(u8::from_str_radix(digits, 16));
            if bytes.len() > limits::MAX_VALUE_BYTES {
                return Err(self.error(RegTextErrorKind::ValueTooLarge));
            }

            self.skip_line_continuations()?;
            if !self.consume(",") {
                return Ok(bytes);
            }
        }
    }

    /// Skips blanks, and a backslash with the line end behind it.
    fn skip_line_continuations(&mut self) -> Result<(), RegTextError> {
        loop {
            self.skip_while(is_blank);
            if !self.consume("\\") {
                return Ok(());
            }

            self.skip_while(is_blank);
            if !self.consume("\r\n") && !self.consume("\n") {
                return Err(self.error(RegTextErrorKind::TextAfterContinuation));
            }
        }
    }

    /// Reads the end of a line, which may be preceded by blanks and a comment.
    fn expect_line_end(&mut self) -> Result<(), RegTextError> {
        self.skip_while(is_blank);
        if self.peek() == Some(';') {
            self.skip_while(|c| c != '\n');
        }
        if self.rest.is_empty() || self.consume("\r\n") || self.consume("\n") {
            return Ok(());
        }
        Err(self.error(RegTextErrorKind::TrailingText))
    }

    fn hex_digits(&mut self) -> &'a str {
        let end = self.rest.find(|c: char| !c.is_ascii_hexdigit()).unwrap_or(self.rest.len());
        let (digits, rest) = self.rest.split_at(end);
        self.rest = rest;
        digits
    }

    fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    fn next_char(&mut self) -> Option<char> {
        let c = self.peek()?;
        self.skip_bytes(c.len_utf8());
        Some(c)
    }

    /// Skips the given text if it is next.
    fn consume(&mut self, text: &str) -> bool {
        let found = self.rest.starts_with(text);
        if found {
            self.skip_bytes(text.len());
        }
        found
    }

    fn skip_while(&mut self, predicate: impl Fn(char) -> bool) {
        let end = self.rest.find(|c: char| !predicate(c)).unwrap_or(self.rest.len());
        self.skip_bytes(end);
    }

    fn skip_bytes(&mut self, count: usize) {
        let (skipped, rest) = self.rest.split_at(count);
        self.line += skipped.matches('\n').count();
        self.rest = rest;
    }

    fn error(&self, kind: RegTextErrorKind) -> RegTextError {
        RegTextError { line: self.line, kind }
    }
}

/// The path below the root of the cluster registry, if the key is in it.
fn strip_root(key: &str) -> Option<&str> {
    ROOTS.iter().find_map(|root| {
        let start = key.get(..root.len())?;
        let rest = key.get(root.len()..)?;
        if !wolfden_api::names::same(start, root) {
            return None;
        }
        if rest.is_empty() {
            Some(rest)
        } else {
            rest.strip_prefix('\\').filter(|path| !path.is_empty())
        }
    })
}

fn is_blank(c: char) -> bool {
    c == ' ' || c == '\t'
}
