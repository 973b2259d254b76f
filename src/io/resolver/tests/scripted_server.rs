//! A server over UDP and TCP on one port that answers as a test wants.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use domain::base::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

/// A query as the server got it.
pub(super) struct Asked<'q> {
    pub(super) message: &'q Message<[u8]>,
    pub(super) is_tcp: bool,
}

impl Asked<'_> {
    /// The size of responses that the client takes, if it knows EDNS.
    pub(super) fn payload(&self) -> Option<u16> {
        self.message.opt().map(|opt| opt.udp_payload_size())
    }
}

/// Returns the response, or `None` for silence.
type Script = dyn Fn(&Asked<'_>) -> Option<Vec<u8>> + Send + Sync;

pub(super) struct ScriptedServer {
    pub(super) address: SocketAddr,
    state: Arc<State>,
}

struct State {
    script: Box<Script>,
    is_dead: AtomicBool,
    asked: AtomicUsize,
}

impl ScriptedServer {
    pub(super) async fn start(script: impl Fn(&Asked<'_>) -> Option<Vec<u8>> + Send + Sync + 'static) -> Self {
        let (tcp, udp) = loop {
            let tcp = TcpListener::bind("127.0.0.1:0").await.unwrap();
            if let Ok(udp) = UdpSocket::bind(tcp.local_addr().unwrap()).await {
                break (tcp, udp);
            }
        };
        let address = udp.local_addr().unwrap();
        let state =
            Arc::new(State { script: Box::new(script), is_dead: AtomicBool::new(false), asked: AtomicUsize::new(0) });
        let (over_udp, over_tcp) = (Arc::clone(&state), Arc::clone(&state));
        tokio::spawn(async move {
            let mut query = [0; 4096];
            while let Ok((length, from)) = udp.recv_from(&mut query).await {
                if let Some(response) = over_udp.answer(&query[..length], false) {
                    udp.send_to(&response, from).await.unwrap();
                }
            }
        });
        tokio::spawn(async move {
            while let Ok((stream, _)) = tcp.accept().await {
                tokio::spawn(converse(stream, Arc::clone(&over_tcp)));
            }
        });
        ScriptedServer { address, state }
    }

    /// From now on it takes everything and says nothing, or it is back.
    pub(super) fn set_dead(&self, is_dead: bool) {
        self.state.is_dead.store(is_dead, Ordering::Relaxed);
    }

    pub(super) fn asked(&self) -> usize {
        self.state.asked.load(Ordering::Relaxed)
    }
}

impl State {
    fn answer(&self, query: &[u8], is_tcp: bool) -> Option<Vec<u8>> {
        self.asked.fetch_add(1, Ordering::Relaxed);
        let message = Message::from_slice(query).unwrap();
        if self.is_dead.load(Ordering::Relaxed) { None } else { (self.script)(&Asked { message, is_tcp }) }
    }
}

/// An empty response closes the connection.
async fn converse(mut stream: TcpStream, state: Arc<State>) {
    while let Ok(length) = stream.read_u16().await {
        let mut query = vec![0; length.into()];
        if stream.read_exact(&mut query).await.is_err() {
            return;
        }
        match state.answer(&query, true) {
            Some(response) if response.is_empty() => return,
            Some(response) => {
                let length = (response.len() as u16).to_be_bytes();
                stream.write_all(&[&length[..], &response].concat()).await.unwrap();
            }
            None => {}
        }
    }
}
