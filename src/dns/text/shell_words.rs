//! Shell quoting for untrusted words in commands that a user may copy from a message.

/// The words of a string, each shell-quoted if needed.
pub fn shell_words(text: &str) -> String {
    text.split(' ').map(shell_word).collect::<Vec<_>>().join(" ")
}

/// A string as one word, shell-quoted if needed.
pub fn shell_word(text: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "_-./:,=@%+…".contains(letter);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_from_outside_cannot_become_a_command() {
        for (text, quoted) in [
            (
                "acme. update corp.example. www.corp.example. A,AAAA",
                "acme. update corp.example. www.corp.example. A,AAAA",
            ),
            ("acme update corp.example _acme-challenge.* TXT", "acme update corp.example '_acme-challenge.*' TXT"),
            (r"a&reboot&.example. x\032y.", r"'a&reboot&.example.' 'x\032y.'"),
            ("`reboot` it's ~", r"'`reboot`' 'it'\''s' '~'"),
        ] {
            assert_eq!(shell_words(text), quoted);
        }
    }
}
