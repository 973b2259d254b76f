//! The faults of an upstream, with their messages.

use std::io;

use domain::base::iana::Rcode;
use domain::net::client::request::Error;
use rustls::CertificateError;

use crate::recursion::EngineError;

/// Why an upstream gave no usable answer. The text follows the upstream's address.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum Fault {
    #[error("does not answer")]
    Silent,
    #[error("its host name does not resolve, or only to this node; resolver.bootstrap can name a resolver for it")]
    NoAddress,
    #[error("refuses the connection")]
    Refused,
    #[error("cannot be reached: {0}")]
    Unreachable(String),
    #[error("closes the connection")]
    Closed,
    #[error("its TLS handshake does not end")]
    HandshakeStalls,
    #[error("its TLS handshake fails: {0}")]
    HandshakeFails(String),
    #[error("does not speak TLS on this port")]
    NoTls,
    #[error("does not speak HTTP on this port; DoT needs tls://")]
    NoHttp,
    #[error("its certificate is for another name")]
    OtherName,
    #[error("its certificate has expired")]
    Expired,
    #[error("its certificate is not valid yet, or the clock of this machine is wrong")]
    NotValidYet,
    #[error("its certificate is by an authority that this machine does not trust")]
    UnknownAuthority,
    #[error("answers with HTTP status {0}; its URL may have another path")]
    HttpStatus(u16),
    #[error("its answers are malformed")]
    Malformed,
    #[error("does not offer recursion, and refers to the name servers of {0}")]
    Referral(Box<str>),
    #[error("answers {0} to everything")]
    Unusable(Rcode),
    #[error("answers SERVFAIL to everything: {0}")]
    Explained(Box<str>),
    #[error("{0}")]
    Engine(EngineError),
    #[error("its answers do not pass DNSSEC validation, or the clock of this machine is wrong")]
    Bogus,
    #[error("supplies no DNSSEC signatures")]
    Unsigned,
}

impl Fault {
    /// Whether the upstream declines the query, as a server for only some names does.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self, Fault::Referral(_) | Fault::Unusable(Rcode::REFUSED))
    }

    /// Whether the upstream's answer has failed validation on this node.
    pub(super) fn is_bogus(&self) -> bool {
        matches!(self, Fault::Bogus | Fault::Unsigned)
    }

    /// Whether the fault lies with the upstream itself. Other faults can be specific to the queried name.
    pub(super) fn is_certain(&self) -> bool {
        use Fault::{Explained, Malformed, Referral, Silent, Unusable};
        !matches!(self, Silent | Malformed | Referral(_) | Unusable(_) | Explained(_)) && !self.is_bogus()
    }

    fn of_tls(error: &rustls::Error) -> Fault {
        use CertificateError::*;
        match error {
            rustls::Error::InvalidCertificate(reason) => match reason {
                NotValidForName | NotValidForNameContext { .. } => Fault::OtherName,
                Expired | ExpiredContext { .. } => Fault::Expired,
                NotValidYet | NotValidYetContext { .. } => Fault::NotValidYet,
                UnknownIssuer => Fault::UnknownAuthority,
                _ => Fault::HandshakeFails(error.to_string()),
            },
            rustls::Error::InvalidMessage(_) => Fault::NoTls,
            _ => Fault::HandshakeFails(error.to_string()),
        }
    }
}

impl From<&io::Error> for Fault {
    fn from(error: &io::Error) -> Fault {
        if let Some(inner) = error.get_ref() {
            if let Some(fault) = inner.downcast_ref::<Fault>() {
                return fault.clone();
            }
            if let Some(error) = inner.downcast_ref::<rustls::Error>() {
                return Fault::of_tls(error);
            }
        }
        match error.kind() {
            io::ErrorKind::ConnectionRefused => Fault::Refused,
            io::ErrorKind::TimedOut => Fault::Silent,
            io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionAborted
            | io::ErrorKind::BrokenPipe
            | io::ErrorKind::NotConnected
            | io::ErrorKind::UnexpectedEof => Fault::Closed,
            _ => Fault::Unreachable(error.to_string()),
        }
    }
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Fault {
        Fault::from(&error)
    }
}

impl From<&Error> for Fault {
    fn from(error: &Error) -> Fault {
        match error {
            Error::StreamReadError(error) | Error::StreamWriteError(error) => Fault::from(&**error),
            Error::StreamReadTimeout => Fault::Silent,
            Error::ConnectionClosed
            | Error::StreamReceiveError
            | Error::StreamIdleTimeout
            | Error::StreamUnexpectedEndOfData => Fault::Closed,
            _ => Fault::Malformed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_becomes_the_words_for_its_cause() {
        let certificate = |reason| io::Error::other(rustls::Error::InvalidCertificate(reason));
        for (error, words) in [
            (io::ErrorKind::ConnectionRefused.into(), "refuses the connection"),
            (io::ErrorKind::UnexpectedEof.into(), "closes the connection"),
            (certificate(CertificateError::NotValidForName), "its certificate is for another name"),
            (certificate(CertificateError::Expired), "its certificate has expired"),
            (io::Error::other(Fault::HandshakeStalls), "its TLS handshake does not end"),
        ] {
            assert_eq!(Fault::from(&error).to_string(), words);
        }
    }
}
