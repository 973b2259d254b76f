//! A client that asks one address 200 times a second, and notices each answer that does not come.

use std::collections::BTreeMap;
use std::fs::File;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::AsFd;
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant, UNIX_EPOCH};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

/// The time between two queries.
pub(crate) const PACE: Duration = Duration::from_millis(5);
/// An answer that takes longer is lost.
const PATIENCE: Duration = Duration::from_secs(2);

/// What a client has noticed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Noticed {
    pub(crate) sent: usize,
    pub(crate) lost: usize,
    pub(crate) longest_gap: Duration,
}

/// A client that asks an address again and again until it is told to stop.
pub(crate) struct Client {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<Noticed>,
}

impl Client {
    /// A client in this namespace.
    pub(crate) fn start(space: &str, server: IpAddr) -> Client {
        Client::asking(space, server, PACE, |_| b"\x03www\x07example\x04test\0\0\x01\0\x01".to_vec())
    }

    /// One that asks for a new name below `corp.example` each time, at this pace.
    pub(crate) fn resolving(space: &str, server: IpAddr, pace: Duration) -> Client {
        Client::asking(space, server, pace, |number| {
            let label = format!("{number}-{}", UNIX_EPOCH.elapsed().unwrap_or_default().as_secs());
            [&[label.len() as u8], label.as_bytes(), b"\x04corp\x07example\0\0\x01\0\x01"].concat()
        })
    }

    fn asking(space: &str, server: IpAddr, pace: Duration, question: fn(usize) -> Vec<u8>) -> Client {
        let space = format!("/run/netns/{space}");
        let (stop, stopped) = mpsc::channel();
        let thread = std::thread::spawn(move || {
            let space = File::open(space).expect("the namespace exists");
            move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network)).expect("root may enter it");
            let any: IpAddr = if server.is_ipv4() { [0, 0, 0, 0].into() } else { [0_u16; 8].into() };
            let socket = UdpSocket::bind((any, 0)).expect("a port is free");
            ask(&socket, (server, 53).into(), pace, question, &stopped)
        });
        Client { stop, thread }
    }

    /// Waits for the last answers.
    pub(crate) fn end(self) -> Noticed {
        self.stop.send(()).expect("it runs");
        self.thread.join().expect("it does not panic")
    }
}

fn ask(
    socket: &UdpSocket,
    server: SocketAddr,
    pace: Duration,
    question: fn(usize) -> Vec<u8>,
    stopped: &mpsc::Receiver<()>,
) -> Noticed {
    let (mut waiting, mut answers) = (BTreeMap::<u16, Instant>::new(), vec![Instant::now()]);
    let (mut sent, mut lost, mut next, mut end) = (0, 0, Instant::now(), None);
    let mut buffer = [0; 1500];
    loop {
        let now = Instant::now();
        if end.is_none() && stopped.try_recv().is_ok() {
            end = Some(now + PATIENCE);
        }
        if end.is_some_and(|end| now >= end || waiting.is_empty()) {
            break;
        }
        if end.is_none() && now >= next {
            sent += 1;
            next += pace;
            let id = sent as u16;
            lost += usize::from(waiting.insert(id, now).is_some());
            let header = [&id.to_be_bytes()[..], &[1, 0, 0, 1, 0, 0, 0, 0, 0, 0]].concat();
            // While the machine's neighbour is unknown, the system may refuse to send.
            let _ = socket.send_to(&[header, question(sent)].concat(), server);
        }
        socket.set_read_timeout(Some(Duration::from_millis(1))).expect("a valid time");
        if let Ok(length) = socket.recv(&mut buffer)
            && length > 12
            && buffer[3] & 15 == 0
            && let Some(asked) = waiting.remove(&u16::from_be_bytes([buffer[0], buffer[1]]))
        {
            lost += usize::from(asked.elapsed() > PATIENCE);
            answers.push(Instant::now());
        }
    }
    let longest_gap = answers.array_windows().map(|[a, b]| *b - *a).max().unwrap_or_default();
    Noticed { sent, lost: lost + waiting.len(), longest_gap }
}
