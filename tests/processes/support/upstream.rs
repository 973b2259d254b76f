//! A scripted upstream resolver, and the outcome of a recursive query in a form that tests compare.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use grapevine_configuration::local::LocalRecord;
use hickory_server::proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_server::proto::rr::Name;

/// The negative TTL of all scripted upstreams.
const SOA: &str = "SOA a. b. 1 2 3 4 30";

/// A UDP server that ends with this value.
pub(crate) struct Upstream {
    pub(crate) address: SocketAddr,
    seen: Arc<Mutex<BTreeSet<String>>>,
}

impl Upstream {
    /// `script` gets a name without its final dot, and a type. It returns `SERVFAIL`, `NXDOMAIN`, `silent`, or records such
    /// as `A 192.0.2.1;A 192.0.2.2`, whose TTL is 300. No records mean NODATA.
    pub(crate) fn start(script: impl Fn(&str, &str) -> String + Send + 'static) -> Upstream {
        let (address, socket, _) = super::harness::free_sockets();
        let seen = Arc::<Mutex<BTreeSet<String>>>::default();
        let alive = Arc::downgrade(&seen);
        socket.set_read_timeout(Some(Duration::from_millis(200))).expect("a time");
        std::thread::spawn(move || {
            loop {
                let mut buffer = [0; 1500];
                let received = socket.recv_from(&mut buffer);
                let Some(seen) = alive.upgrade() else { return };
                let Ok((length, client)) = received else { continue };
                let query = Message::from_vec(&buffer[..length]).expect("a query").queries.remove(0);
                let name = query.name().to_ascii().to_lowercase().trim_end_matches('.').to_owned();
                let answer = script(&name, &query.query_type().to_string());
                let end = 12 + name.len() + if name.is_empty() { 5 } else { 6 };
                seen.lock().expect("no panic").insert(name);
                if answer != "silent" {
                    socket.send_to(&response(&buffer[..end], &answer), client).expect("loopback");
                }
            }
        });
        Upstream { address, seen }
    }

    /// One that gives every name this IPv4 address.
    pub(crate) fn with_address(address: &'static str) -> Upstream {
        Upstream::start(move |_, rtype| if rtype == "A" { format!("A {address}") } else { String::new() })
    }

    pub(crate) fn has_seen(&self, name: &str) -> bool {
        self.seen.lock().expect("no panic").contains(name)
    }
}

fn response(question: &[u8], answer: &str) -> Vec<u8> {
    let (rcode, records) = match answer {
        "SERVFAIL" => (2, ""),
        "NXDOMAIN" => (3, SOA),
        "" => (0, SOA),
        records => (0, records),
    };
    let (mut message, is_negative) = (question.to_vec(), records == SOA);
    message[2..12].copy_from_slice(&[0x81, 0x80 | rcode, 0, 1, 0, 0, 0, 0, 0, 0]);
    for data in records.split_terminator(';') {
        let record = LocalRecord { name: grapevine_dns::zone::Name::root(), data: data.to_owned(), ttl: 0 }
            .record()
            .expect(data);
        message[if is_negative { 9 } else { 7 }] += 1;
        message.extend(if is_negative { &[0][..] } else { &[0xc0, 12] });
        let fields = [record.rtype.0, 1, 0, if is_negative { 30 } else { 300 }, record.rdata.as_wire().len() as u16];
        message.extend(fields.map(u16::to_be_bytes).as_flattened());
        message.extend(record.rdata.as_wire());
    }
    message
}

/// The result of a query. It prints as the sorted rdata, or else as `NODATA`, the response code or `silent`.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub(crate) rcode: Option<ResponseCode>,
    pub(crate) data: BTreeSet<String>,
    /// The targets of CNAMEs.
    pub(crate) targets: Vec<String>,
    /// The lowest TTL of the data.
    pub(crate) ttl: Option<u32>,
}

impl Outcome {
    /// Sends `NAME`, `NAME TYPE` or `NAME TYPE SOURCE` with the RD bit. The source is an address on loopback.
    pub(crate) fn of(server: SocketAddr, question: &str) -> Outcome {
        let mut words = question.split(' ');
        let [name, rtype, source] = ["", "A", "127.0.0.1"].map(|default| words.next().unwrap_or(default));
        let mut query = Message::new(1, MessageType::Query, OpCode::Query);
        query.metadata.recursion_desired = true;
        query.add_query(Query::query(
            Name::from_ascii(format!("{name}.")).expect("a name"),
            rtype.parse().expect("a type"),
        ));
        let (socket, mut buffer) = (UdpSocket::bind((source, 0)).expect("loopback"), [0; 4096]);
        socket.set_read_timeout(Some(Duration::from_secs(10))).and_then(|()| socket.connect(server)).expect("loopback");
        let Ok(length) = socket.send(&query.to_vec().expect("a query")).and_then(|_| socket.recv(&mut buffer)) else {
            return Outcome::default();
        };
        let response = Message::from_vec(&buffer[..length]).expect("a response");
        let (data, aliases): (Vec<_>, Vec<_>) =
            response.answers.iter().partition(|it| it.record_type().to_string() == rtype);
        Outcome {
            rcode: Some(response.metadata.response_code),
            data: data.iter().map(|record| record.data.to_string()).collect(),
            targets: aliases.iter().map(|record| record.data.to_string().trim_end_matches('.').to_owned()).collect(),
            ttl: data.iter().map(|record| record.ttl).min(),
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.rcode {
            None => f.write_str("silent"),
            Some(ResponseCode::NoError) if self.data.is_empty() => f.write_str("NODATA"),
            Some(ResponseCode::NoError) => f.write_str(&Vec::from_iter(self.data.iter().cloned()).join(" ")),
            Some(rcode) => f.write_str(&format!("{rcode:?}").to_uppercase()),
        }
    }
}

/// Checks the outcomes of questions, without waiting for them.
#[track_caller]
pub(crate) fn assert_outcomes(server: SocketAddr, expected: &[(&str, &str)]) {
    for (question, outcome) in expected {
        assert_eq!(Outcome::of(server, question).to_string(), *outcome, "{question}");
    }
}
