//! The network between machines: losses, repetitions, delays, and interrupted connections in each direction.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;

/// The behaviour of the network.
#[derive(Clone, Debug)]
pub struct Network {
    pub loss: f64,
    pub duplication: f64,
    pub delay: Duration,
    /// The random part of each message's delay, which changes the order of messages.
    pub jitter: Duration,
    /// Pairs of machines. The second one does not receive anything from the first.
    cut: BTreeSet<(usize, usize)>,
    /// Connections that are interrupted again and again, with the length of each phase.
    flapping: BTreeMap<(usize, usize), Duration>,
    /// The machines with a fault in front of their interface.
    pub filters: BTreeMap<usize, Filter>,
    /// Whether the machines are spread over `REGIONS`.
    pub is_wan: bool,
}

/// A fault that affects all traffic of one machine.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Filter {
    /// Nothing arrives at the machine.
    Deaf,
    /// Nothing leaves the machine.
    Mute,
    /// Both.
    CutOff,
    /// Datagrams with more bytes than this are dropped. Streams work.
    Datagrams(usize),
    /// Streams fail. Datagrams work.
    Streams,
    /// This share of the packets is lost in each direction.
    Loss(f64),
}

/// One-way delays between five regions in milliseconds, like those between Europe, both coasts of North America, East Asia
/// and Australia.
const REGIONS: [[u64; 5]; 5] =
    [[2, 40, 70, 110, 135], [40, 2, 32, 80, 100], [70, 32, 2, 52, 70], [110, 80, 52, 2, 55], [135, 100, 70, 55, 2]];

impl Network {
    /// One of the networks that a seed can select, from a LAN to bad radio.
    pub fn of(seed: u64) -> Network {
        Network {
            loss: [0.0, 0.01, 0.1, 0.3][(seed / 5 % 4) as usize],
            duplication: [0.0, 0.05, 0.3][(seed / 20 % 3) as usize],
            jitter: Duration::from_millis([1, 20, 300][(seed / 60 % 3) as usize]),
            ..Network::good()
        }
    }

    /// A LAN.
    pub fn good() -> Network {
        Network {
            loss: 0.0,
            duplication: 0.0,
            delay: Duration::from_micros(100),
            jitter: Duration::from_millis(1),
            cut: BTreeSet::new(),
            flapping: BTreeMap::new(),
            filters: BTreeMap::new(),
            is_wan: false,
        }
    }

    pub fn cut(&mut self, from: usize, to: usize) {
        self.cut.insert((from, to));
    }

    /// Interrupts both directions between two machines again and again.
    pub fn flap(&mut self, a: usize, b: usize, period: Duration) {
        self.flapping.insert((a, b), period);
        self.flapping.insert((b, a), period);
    }

    pub fn heal(&mut self) {
        self.cut.clear();
        self.flapping.clear();
        self.filters.clear();
    }

    /// The links that do not work, or not all the time.
    pub fn broken_links(&self) -> impl Iterator<Item = (usize, usize)> {
        self.cut.iter().chain(self.flapping.keys()).copied()
    }

    /// Whether no path of a machine works. A path works as long as its streams do.
    pub fn is_impaired(&self, machine: usize) -> bool {
        self.filters.get(&machine).is_some_and(|filter| !matches!(filter, Filter::Datagrams(_)))
    }

    /// The probability that a datagram of this length is lost on a path.
    pub fn datagram_loss(&self, from: usize, to: usize, len: usize) -> f64 {
        let loss = |filter: &Filter| match *filter {
            Filter::Datagrams(most) if len > most => 1.0,
            Filter::Loss(loss) => loss,
            _ => 0.0,
        };
        [from, to].iter().filter_map(|machine| self.filters.get(machine)).map(loss).fold(self.loss, f64::max)
    }

    /// The probability that a stream fails on a path although both directions reach. Streams retransmit.
    pub fn stream_loss(&self, from: usize, to: usize) -> f64 {
        let loss = |filter: &Filter| match *filter {
            Filter::Streams => 1.0,
            Filter::Loss(loss) => loss,
            _ => 0.0,
        };
        [from, to].iter().filter_map(|machine| self.filters.get(machine)).map(loss).fold(self.loss / 4.0, f64::max)
    }

    /// Whether a message that `from` sends now reaches `to`.
    pub fn reaches(&self, from: usize, to: usize, now: Duration) -> bool {
        let up = |period: &Duration| (now.as_micros() / period.as_micros()).is_multiple_of(2);
        let is_filtered = matches!(self.filters.get(&from), Some(Filter::Mute | Filter::CutOff))
            || matches!(self.filters.get(&to), Some(Filter::Deaf | Filter::CutOff));
        !is_filtered && !self.cut.contains(&(from, to)) && self.flapping.get(&(from, to)).is_none_or(up)
    }

    pub fn delay(&self, from: usize, to: usize, rng: &mut StdRng) -> Duration {
        let distance_ms = if self.is_wan { REGIONS[from % REGIONS.len()][to % REGIONS.len()] } else { 0 };
        Duration::from_millis(distance_ms) + self.delay + self.jitter.mul_f64(rng.random::<f64>().powi(3))
    }
}

/// The address of a machine: its index in 10.0.0.0/8.
pub fn addr_of(index: usize) -> SocketAddr {
    let ip = Ipv4Addr::from_bits((10 << 24) + index as u32 + 1);
    SocketAddr::from((ip, 7946))
}

/// The machine with this address.
pub fn index_of(addr: SocketAddr) -> Option<usize> {
    let IpAddr::V4(ip) = addr.ip() else { return None };
    usize::try_from(ip.to_bits().checked_sub((10 << 24) + 1)?).ok()
}
