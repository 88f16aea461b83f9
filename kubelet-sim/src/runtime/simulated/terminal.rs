//! Line editing for input from a terminal or a pipe. Performs no I/O.

/// The maximum length of a line, as for a Linux terminal. Further keys are dropped.
const MAX_LINE_BYTES: usize = 4_096;

/// The effect of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyEvent {
    /// The line is not complete yet.
    More,
    /// A line is complete.
    Line(String),
    /// Ctrl-C: interrupt the running command.
    Interrupt,
    /// Ctrl-D: end of input.
    End,
}

/// The line that is being edited.
#[derive(Debug)]
pub struct LineEditor {
    text: Vec<u8>,
    /// Whether the client is a terminal, which needs its input echoed.
    is_terminal: bool,
    /// Whether an escape sequence, such as a cursor key, is being skipped.
    in_sequence: bool,
}

impl LineEditor {
    /// Creates an editor with an empty line.
    pub fn new(is_terminal: bool) -> Self {
        Self { text: Vec::new(), is_terminal, in_sequence: false }
    }

    /// Handles a byte, and appends the terminal's echo to `echo`.
    pub fn handle_byte(&mut self, byte: u8, echo: &mut Vec<u8>) -> KeyEvent {
        if self.in_sequence {
            self.in_sequence = byte == b'[' || !(0x40..0x7f).contains(&byte);
            return KeyEvent::More;
        }
        match (byte, self.is_terminal) {
            (b'\n', _) | (b'\r', true) => {
                if self.is_terminal {
                    echo.extend(b"\r\n");
                }
                return KeyEvent::Line(self.finish());
            }
            (0x03, true) => {
                echo.extend(b"^C\r\n");
                self.text.clear();
                return KeyEvent::Interrupt;
            }
            (0x04, true) if self.text.is_empty() => return KeyEvent::End,
            (0x08 | 0x7f, true) => self.erase(echo),
            (0x1b, true) => self.in_sequence = true,
            (0..0x20, true) => {}
            _ if self.text.len() < MAX_LINE_BYTES => {
                self.text.push(byte);
                if self.is_terminal {
                    echo.push(byte);
                }
            }
            _ => {}
        }
        KeyEvent::More
    }

    /// Returns the current text and starts a new line.
    pub fn finish(&mut self) -> String {
        String::from_utf8_lossy(&std::mem::take(&mut self.text)).into_owned()
    }

    /// Removes the last character, which may have several bytes.
    fn erase(&mut self, echo: &mut Vec<u8>) {
        while let Some(byte) = self.text.pop() {
            if byte & 0xc0 != 0x80 {
                echo.extend(b"\x08 \x08");
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Types `keys`, and returns the events and the echo.
    fn typed(is_terminal: bool, keys: &str) -> (Vec<KeyEvent>, String) {
        let mut line = LineEditor::new(is_terminal);
        let mut echo = Vec::new();
        let typed = keys.bytes().map(|byte| line.handle_byte(byte, &mut echo)).filter(|typed| *typed != KeyEvent::More);
        (typed.collect(), String::from_utf8(echo).unwrap())
    }

    #[test]
    fn terminal_echoes_and_edits_input() {
        let line = |text: &str| KeyEvent::Line(text.to_owned());
        assert_eq!(typed(true, "ls\r"), (vec![line("ls")], "ls\r\n".to_owned()));
        assert_eq!(typed(true, "é\x7f\x7fls\x1b[A\t\r").0, [line("ls")]);
        assert_eq!(typed(true, "é\x7f\x7f").1, "é\x08 \x08");
        assert_eq!(typed(true, "x\x03\x04"), (vec![KeyEvent::Interrupt, KeyEvent::End], "x^C\r\n".to_owned()));
        assert_eq!(typed(true, "x\x04\r").0, [line("x")], "Ctrl-D only ends the input on an empty line");
        assert_eq!(typed(false, "a\nb\r\n"), (vec![line("a"), line("b\r")], String::new()));
        assert_eq!(typed(true, &("x".repeat(9_000) + "\r")).0, [line(&"x".repeat(MAX_LINE_BYTES))]);
    }
}
