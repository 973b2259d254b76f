//! One screen of values that a user accepts with one key, or changes line by line.

use std::io::{BufRead, Write};

use anyhow::anyhow;

/// A value that a user can change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Suggestion {
    /// The word by which it is changed.
    pub(super) key: &'static str,
    /// The value; empty for none.
    pub(super) value: String,
    /// A description of the value.
    pub(super) about: &'static str,
}

/// Shows the suggestions until they are accepted. `check` says what is wrong with them. Fails at the end of the input.
pub(super) fn confirm(
    title: &str,
    suggestions: &mut [Suggestion],
    input: &mut impl BufRead,
    screen: &mut impl Write,
    check: impl Fn(&[Suggestion]) -> anyhow::Result<()>,
) -> std::io::Result<()> {
    write!(screen, "{title}\n\n{}\n", render(suggestions))?;
    let first = suggestions.first().map_or("", |suggestion| suggestion.key);
    loop {
        write!(screen, "Enter accepts this; `{first}=VALUE` changes a line, and `{first}=` empties it: ")?;
        screen.flush()?;
        let mut line = String::new();
        if input.read_line(&mut line)? == 0 {
            return Err(std::io::ErrorKind::UnexpectedEof.into());
        }
        let result = if line.trim().is_empty() { check(suggestions) } else { change(suggestions, line.trim()) };
        match result {
            Ok(()) if line.trim().is_empty() => return Ok(()),
            Ok(()) => write!(screen, "\n{}\n", render(suggestions))?,
            Err(problem) => writeln!(screen, "{problem}")?,
        }
    }
}

fn render(suggestions: &[Suggestion]) -> String {
    let width = |part: fn(&Suggestion) -> &str| suggestions.iter().map(|line| part(line).len()).max().unwrap_or(0);
    let (keys, values) = (width(|line| line.key), width(|line| &line.value));
    let line = |Suggestion { key, value, about }: &Suggestion| format!("  {key:keys$}  {value:values$}  {about}\n");
    suggestions.iter().map(line).collect()
}

/// Executes a line such as `name=ns2`.
fn change(suggestions: &mut [Suggestion], line: &str) -> anyhow::Result<()> {
    let (key, value) = line.split_once('=').unwrap_or((line, ""));
    let found = suggestions.iter_mut().find(|suggestion| suggestion.key == key.trim() && line.contains('='));
    found.ok_or_else(|| anyhow!("{line:?} changes no line: write it as `name=VALUE`"))?.value = value.trim().to_owned();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_enter_accepts_everything_and_wrong_values_are_asked_for_again() {
        let suggestion = |key, value: &str| Suggestion { key, value: value.to_owned(), about: "for the test" };
        let suggestions = [suggestion("name", "ns1"), suggestion("address", "192.0.2.1")];
        let check = |lines: &[Suggestion]| match &lines[1].value[..] {
            "" => Err(anyhow!("an address is missing")),
            _ => Ok(()),
        };
        for (typed, expected, said) in [
            ("\n", Some(["ns1", "192.0.2.1"]), "  name     ns1        for the test"),
            ("name=ns2\n\n", Some(["ns2", "192.0.2.1"]), "  name     ns2 "),
            ("address=\n\naddress = 192.0.2.2\n\n", Some(["ns1", "192.0.2.2"]), "an address is missing"),
            ("ns2\n\n", Some(["ns1", "192.0.2.1"]), "\"ns2\" changes no line"),
            ("name=ns2\n", None, "Enter accepts"),
        ] {
            let (mut lines, mut screen) = (suggestions.to_vec(), Vec::new());
            let result = confirm("Title", &mut lines, &mut typed.as_bytes(), &mut screen, check);
            let values = result.ok().map(|()| [&lines[0].value[..], &lines[1].value]);
            assert_eq!(values, expected, "{typed:?}");
            let screen = String::from_utf8(screen).expect("text");
            assert!(screen.contains(said), "{screen}");
        }
    }
}
