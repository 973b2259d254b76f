//! Text from and for users: file encodings, pasted names, shell quoting, plurals and durations.

mod encoding;
mod pasted_name;
mod phrases;
mod shell_words;

pub use encoding::{decoded, into_text, is_utf16, text_of};
pub use pasted_name::{QueryNameError, asked_name, expression_within, name_within};
pub use phrases::{and_more, capitalised, plural, span};
pub use shell_words::{shell_word, shell_words};
