//! How a node tells a machine outside its cluster who it is, if both have the same service address.

use std::fmt::{self, Display};

/// The beginning of the text.
const PROGRAM: &str = "grapevine";
/// The most bytes of a name.
const MAX_NAME: usize = 63;

/// A node of any cluster. Its text, such as `grapevine ns1 lab`, follows the node's announcement of the address. Everybody in
/// the network can read and forge it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Introduction {
    /// The name of the node.
    pub node: String,
    /// The name of its cluster.
    pub cluster: String,
}

impl Display for Introduction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PROGRAM} {} {}", self.node, self.cluster)
    }
}

impl Introduction {
    /// Reads the text. Later releases may add words at its end.
    pub fn parse(text: &str) -> Option<Introduction> {
        let mut words = text.split(' ');
        let is_name = |word: &&str| {
            (1..=MAX_NAME).contains(&word.len())
                && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        words.next().filter(|word| *word == PROGRAM)?;
        let (node, cluster) = (words.next().filter(is_name)?, words.next().filter(is_name)?);
        Some(Introduction { node: node.to_owned(), cluster: cluster.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_introduction_is_read_back_and_nothing_else_is_one() {
        let introduction = Introduction { node: "ns1".to_owned(), cluster: "lab".to_owned() };
        assert_eq!(introduction.to_string(), "grapevine ns1 lab");
        for text in ["grapevine ns1 lab", "grapevine ns1 lab 2"] {
            assert_eq!(Introduction::parse(text), Some(introduction.clone()), "{text}");
        }
        let long = format!("grapevine {} lab", "n".repeat(64));
        for text in ["", "grapevine", "grapevine ns1", "grapevine  lab", "bind ns1 lab", "grapevine n\x1b1 lab", &long]
        {
            assert_eq!(Introduction::parse(text), None, "{text}");
        }
    }
}
