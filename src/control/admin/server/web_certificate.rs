//! The console's certificates on nodes that were given none, and the certificate authority (CA) that signs them.
//!
//! All keys are derived from the cluster key, so all nodes issue the same certificate for the same name. A node issues certificates
//! only for its own names and addresses. The CA's key and subject never depend on its name constraints: every exported CA
//! certificate, also the unconstrained one of earlier releases, verifies the certificates within its own constraints.

use std::collections::{HashMap, HashSet};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use data_encoding::BASE64;
use grapevine_configuration::encryption::KeySealer;
use grapevine_io::host::unix_time;
use p256::SecretKey;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey as EcdsaKey};
use p256::pkcs8::EncodePrivateKey;
use parking_lot::Mutex;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData, SanType, SerialNumber, SignatureAlgorithm, SigningKey,
    date_time_ymd,
};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{AlertDescription, ServerConfig};
use tokio_rustls::TlsAcceptor;

use super::name_constraints::{LOCALHOST, PermittedNames};

/// The rotation period of a certificate. It is valid for two periods, because of clock skew and consoles that stay
/// open.
const PERIOD: Duration = Duration::from_hours(180 * 24);
/// The maximum number of cached certificates.
const MAX_KEPT: usize = 64;
/// The maximum number of distinct log messages about refused certificates in one run. Clients can cause them.
const MAX_LOGGED: usize = 32;

/// Issues the certificates.
#[derive(Debug)]
pub struct WebCertificates {
    sealer: Arc<KeySealer>,
    cluster: String,
    /// The node's name and those in `http.hosts`.
    hosts: Vec<String>,
    kept: Mutex<HashMap<Subject, Arc<CertifiedKey>>>,
    logged: Mutex<HashSet<String>>,
}

/// The subject of a certificate, and the inputs that it was derived from.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Subject {
    name: String,
    period: u64,
    root: [u8; 32],
}

/// A key derived from the cluster key.
struct DerivedKey {
    key: EcdsaKey,
    public: Vec<u8>,
}

impl DerivedKey {
    /// The key with this seed. Nearly all seeds are valid keys; the others are hashed again.
    fn new(seed: [u8; 32]) -> DerivedKey {
        let mut seeds = std::iter::successors(Some(seed), |seed| Some(*blake3::hash(seed).as_bytes()));
        let key = seeds.find_map(|seed| EcdsaKey::from_slice(&seed).ok()).expect("nearly all seeds are keys");
        let public = key.verifying_key().to_sec1_point(false).as_bytes().to_vec();
        DerivedKey { key, public }
    }

    /// Identifies the key in certificates.
    fn id(&self) -> KeyIdMethod {
        KeyIdMethod::PreSpecified(blake3::hash(&self.public).as_bytes()[..20].to_vec())
    }
}

impl PublicKeyData for DerivedKey {
    fn der_bytes(&self) -> &[u8] {
        &self.public
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &PKCS_ECDSA_P256_SHA256
    }
}

/// The signatures are deterministic (RFC 6979), so all nodes issue the same certificates.
impl SigningKey for DerivedKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        let signature: Signature = self.key.sign(message);
        Ok(signature.to_der().as_bytes().to_vec())
    }
}

impl WebCertificates {
    /// The issuer for a node with these host names.
    pub fn new(sealer: Arc<KeySealer>, cluster: String, hosts: Vec<String>) -> WebCertificates {
        WebCertificates { sealer, cluster, hosts, kept: Mutex::default(), logged: Mutex::default() }
    }

    /// The node's name and those in `http.hosts`.
    pub fn hosts(&self) -> &[String] {
        &self.hosts
    }

    /// Accepts TLS on a connection to this address.
    pub(super) fn acceptor(self: &Arc<Self>, address: IpAddr) -> TlsAcceptor {
        let builder = ServerConfig::builder_with_provider(grapevine_io::tls_provider::tls_server_provider())
            .with_safe_default_protocol_versions()
            .expect("the provider has cipher suites for every version");
        let chosen = CertificateFor { certificates: Arc::clone(self), address };
        let mut config = builder.with_no_client_auth().with_cert_resolver(Arc::new(chosen));
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        TlsAcceptor::from(Arc::new(config))
    }

    /// Logs the remedy if a handshake at this address failed because the client refused the certificate.
    pub(super) fn note_failure(&self, address: IpAddr, error: &io::Error) {
        use AlertDescription::{BadCertificate, CertificateUnknown, DecryptError, UnknownCA};
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
        if let Some(rustls::Error::AlertReceived(BadCertificate | CertificateUnknown | DecryptError | UnknownCA)) =
            cause
        {
            self.log_once(format!(
                "a client refused the console's certificate at {address}. It does not trust the cluster's certificate authority, or \
                 its copy is older than this node's names and addresses or the cluster key: `grapevine ca show` \
                 exports the current one"
            ));
        }
    }

    fn log_once(&self, message: String) {
        let mut logged = self.logged.lock();
        if logged.len() < MAX_LOGGED && logged.insert(message.clone()) {
            tracing::info!("{message}");
        }
    }

    /// The CA certificate in PEM, constrained to these host names and addresses. `None` if the cluster has no key.
    pub fn authority<'h>(&self, hosts: impl IntoIterator<Item = &'h str>) -> Option<String> {
        let permitted = PermittedNames::of(hosts);
        for name in &permitted.omitted {
            self.log_once(format!(
                "the certificate authority does not cover {name:?}: it is no host name, or the top-level domain of another \
                 console name. Open that console by its address, or by a name in http.hosts"
            ));
        }
        let (mut params, key) = self.signer(self.root()?);
        params.name_constraints = Some(permitted.constraints());
        let certificate = with_serial(params, |params| params.self_signed(&key))?;
        let text = BASE64.encode(&certificate);
        let lines: Vec<&str> = (0..text.len()).step_by(64).map(|at| &text[at..text.len().min(at + 64)]).collect();
        Some(format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n")))
    }

    fn root(&self) -> Option<[u8; 32]> {
        self.sealer.secret_for("grapevine 2026 certificates for browsers")
    }

    /// The CA without constraints, and its key. Clients that trust an exported copy depend on this subject and this key.
    fn signer(&self, root: [u8; 32]) -> (CertificateParams, DerivedKey) {
        let key = DerivedKey::new(blake3::derive_key("grapevine 2026 authority", &root));
        let mut params = CertificateParams::default();
        (params.not_before, params.not_after) = (date_time_ymd(2026, 1, 1), date_time_ymd(2056, 1, 1));
        params.distinguished_name.push(DnType::CommonName, format!("Grapevine {}", self.cluster));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
        // The name constraints do not apply to other purposes, such as e-mail and code signing.
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.key_identifier_method = key.id();
        (params, key)
    }

    /// The certificate for a client that has connected to this address. For a name that is not the node's, it gets the certificate of
    /// the address: it then reports a name mismatch, and the response explains `http.hosts`.
    fn for_client(&self, name: Option<&str>, address: IpAddr) -> Option<Arc<CertifiedKey>> {
        let is_own = |name: &str| {
            self.hosts.iter().map(String::as_str).chain([LOCALHOST]).any(|own| own.eq_ignore_ascii_case(name))
        };
        match name.map(|name| name.trim_end_matches('.')) {
            Some(name) if is_own(name) => return self.of(name),
            Some(name) => self.log_once(format!(
                "a client wants the console's certificate for {name:?} and gets none for it; if the name is this node's, add it to \
                 http.hosts"
            )),
            None => {}
        }
        self.of(&address.to_string())
    }

    /// The certificate for a name or an address.
    fn of(&self, name: &str) -> Option<Arc<CertifiedKey>> {
        let now = unix_time();
        let period = now.as_secs() / PERIOD.as_secs();
        let subject = Subject { name: name.to_ascii_lowercase(), period, root: self.root()? };
        let kept = || self.kept.lock();
        if let Some(known) = kept().get(&subject) {
            return Some(Arc::clone(known));
        }
        let made = Arc::new(self.make(&subject)?);
        let mut kept = kept();
        if kept.len() >= MAX_KEPT {
            kept.clear();
        }
        kept.insert(subject, Arc::clone(&made));
        Some(made)
    }

    fn make(&self, subject: &Subject) -> Option<CertifiedKey> {
        let Subject { name, period, root } = subject;
        let (authority, authority_key) = self.signer(*root);
        let authority = Issuer::new(authority, authority_key);
        let key = DerivedKey::new(blake3::derive_key("grapevine 2026 certificate of a node", root));
        let mut params = CertificateParams::default();
        let begin = rcgen_time(period * PERIOD.as_secs() - 2 * 86400);
        (params.not_before, params.not_after) = (begin, rcgen_time((period + 2) * PERIOD.as_secs()));
        params.subject_alt_names = vec![match name.parse() {
            Ok(address) => SanType::IpAddress(address),
            Err(_) => SanType::DnsName(name.clone().try_into().ok()?),
        }];
        // Some clients check a common name against the name constraints.
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, "Grapevine");
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        params.key_identifier_method = key.id();
        let certificate = with_serial(params, |params| params.signed_by(&key, &authority))?;
        let private = SecretKey::from_slice(&key.key.to_bytes()).ok()?.to_pkcs8_der().ok()?;
        let private = PrivatePkcs8KeyDer::from(private.as_bytes().to_vec()).into();
        // The CA certificate is not sent: the copy that a client trusts may have other constraints.
        CertifiedKey::from_der(vec![certificate], private, &grapevine_io::tls_provider::tls_provider()).ok()
    }
}

fn rcgen_time(unix_s: u64) -> time::OffsetDateTime {
    time::OffsetDateTime::from_unix_timestamp(unix_s as i64).expect("it is in this millennium")
}

/// Signs a certificate whose serial number is a hash of everything else in it, and of the issuer's key. So an issuer name and a
/// serial number never identify two certificates (RFC 5280 §4.1.2.2).
fn with_serial(
    mut params: CertificateParams,
    sign: impl Fn(&CertificateParams) -> Result<rcgen::Certificate, rcgen::Error>,
) -> Option<CertificateDer<'static>> {
    params.serial_number = Some(SerialNumber::from(1_u64));
    let mut bytes = blake3::hash(sign(&params).ok()?.der()).as_bytes()[..16].to_vec();
    // It is positive, and has all bytes.
    bytes[0] = (bytes[0] & 0x7f) | 0x40;
    params.serial_number = Some(SerialNumber::from(bytes));
    sign(&params).ok().map(Into::into)
}

/// Chooses the certificate for the SNI name, or for the address that the client connected to.
#[derive(Debug)]
struct CertificateFor {
    certificates: Arc<WebCertificates>,
    address: IpAddr,
}

impl ResolvesServerCert for CertificateFor {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.certificates.for_client(hello.server_name(), self.address)
    }
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::pem::PemObject;
    use rustls::pki_types::{ServerName, UnixTime};
    use webpki::{EndEntityCert, KeyUsage, anchor_from_trusted_cert};

    use super::*;

    fn certificates(root: u8) -> WebCertificates {
        WebCertificates::new(Arc::new(KeySealer::new(vec![[root; 32]])), "home".to_owned(), vec!["NS1".to_owned()])
    }

    fn der(authority: Option<String>) -> CertificateDer<'static> {
        CertificateDer::from_pem_slice(authority.expect("the cluster has a key").as_bytes()).expect("it is PEM")
    }

    fn is_accepted(shown: &CertifiedKey, authority: &CertificateDer<'_>, name: &str) -> bool {
        let anchors = [anchor_from_trusted_cert(authority).expect("an authority")];
        let certificate = EndEntityCert::try_from(&shown.cert[0]).expect("a certificate");
        let algorithms = grapevine_io::tls_provider::tls_provider().signature_verification_algorithms.all;
        let usage = KeyUsage::server_auth();
        certificate.verify_is_valid_for_subject_name(&ServerName::try_from(name).expect("a name")).is_ok()
            && certificate.verify_for_usage(algorithms, &anchors, &[], UnixTime::now(), usage, None, None).is_ok()
    }

    #[test]
    fn all_nodes_show_the_same_certificate_and_browsers_accept_it() {
        let [one, other, foreign] = [1, 1, 2].map(certificates);
        let hosts = ["ns1.example", "192.0.2.53", "2001:db8::53"];
        for name in hosts {
            let shown = one.of(name).expect("the cluster has a key");
            assert_eq!(shown.cert, other.of(name).expect("the same key").cert);
            assert!(is_accepted(&shown, &der(other.authority(hosts)), name));
            assert!(!is_accepted(&shown, &der(foreign.authority(hosts)), name));
        }
        let keyless = WebCertificates::new(Arc::new(KeySealer::new(Vec::new())), String::new(), Vec::new());
        assert!(keyless.of("a.example").is_none());
        assert!(one.authority(hosts).expect("a key").lines().all(|line| line.len() <= 64));
    }

    #[test]
    fn a_certificate_signed_with_the_stolen_key_is_valid_only_for_the_consoles() {
        let thief = certificates(1);
        let hosts =
            ["com", "org", "dns.example.org", "", "*.example", "10.1.2.3", "192.0.2.53", "fd00::53", "2001:db8::53"];
        let authority = der(thief.authority(hosts));
        let is_valid = |name: &str| is_accepted(&thief.of(name).expect("a key"), &authority, name);
        for name in ["com", "dns.example.org", "localhost", "127.0.0.2", "::1", "10.1.2.99", "192.0.2.53", "fd00::99"] {
            assert!(is_valid(name), "{name}");
        }
        for name in
            ["bank.com", "bank.org", "a.dns.example.org", "bank.example", "10.1.3.1", "192.0.2.54", "2001:db8::54"]
        {
            assert!(!is_valid(name), "{name}");
        }
        let without_addresses = der(thief.authority(["ns1"]));
        assert!(!is_accepted(&thief.of("192.0.2.53").expect("a key"), &without_addresses, "192.0.2.53"));
    }

    #[test]
    fn a_client_gets_no_certificate_for_a_foreign_name() {
        let (node, address) = (certificates(1), IpAddr::from([192, 0, 2, 53]));
        let shown = |name| node.for_client(name, address).expect("a key").cert.clone();
        for own in ["ns1", "localhost"] {
            assert_eq!(shown(Some(own)), node.of(own).expect("a key").cert);
        }
        for foreign in ["bank.example", "a.ns1"] {
            assert_eq!(shown(Some(foreign)), shown(None));
        }
    }

    #[test]
    fn different_certificates_have_different_serial_numbers() {
        // The serial number follows the version, and has 16 bytes.
        let serial = |certificate: CertificateDer<'_>| {
            let at = certificate.windows(7).position(|bytes| bytes == [0xa0, 3, 2, 1, 2, 2, 16]).expect("a serial");
            certificate[at + 7..at + 23].to_vec()
        };
        let mut serials = HashSet::new();
        for node in [1, 2].map(certificates) {
            for name in ["ns1", "ns2", "192.0.2.53"] {
                assert!(serials.insert(serial(node.of(name).expect("a key").cert[0].clone())));
                assert!(serials.insert(serial(der(node.authority([name])))));
            }
        }
    }
}
