//! A web server for health checks, which can also misbehave.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

/// The reaction to each request.
#[derive(Clone, Copy)]
pub(crate) enum Behaviour {
    /// A response with this status.
    Status(u16),
    /// The file with the requested name.
    Files(&'static [(&'static str, &'static str)]),
    /// No response.
    Silent,
    /// This text, and then data without end.
    Endless(&'static str),
}

/// It stops listening when it is dropped.
pub(crate) struct WebServer {
    at: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
    is_stopped: Arc<AtomicBool>,
    listening: Option<JoinHandle<()>>,
}

impl WebServer {
    pub(crate) fn start(address: &str, port: u16, behaviour: Behaviour) -> WebServer {
        let listener = TcpListener::bind((address, port)).expect("the port is free");
        let (requests, is_stopped) = (Arc::new(Mutex::new(Vec::new())), Arc::new(AtomicBool::new(false)));
        let (at, log, stop) =
            (listener.local_addr().expect("an address"), Arc::clone(&requests), Arc::clone(&is_stopped));
        let listening = thread::spawn(move || {
            for stream in listener.incoming().flatten().take_while(|_| !stop.load(Ordering::SeqCst)) {
                let log = Arc::clone(&log);
                thread::spawn(move || respond(&stream, behaviour, &log));
            }
        });
        WebServer { at, requests, is_stopped, listening: Some(listening) }
    }

    /// The header of each request so far, in lower case.
    pub(crate) fn requests(&self) -> Vec<String> {
        self.requests.lock().expect("no thread panics").clone()
    }
}

impl Drop for WebServer {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        // A connection wakes the listener.
        let _ = TcpStream::connect(self.at);
        self.listening.take().map(JoinHandle::join);
    }
}

fn respond(mut stream: &TcpStream, behaviour: Behaviour, log: &Mutex<Vec<String>>) -> std::io::Result<()> {
    let header: Vec<String> =
        BufReader::new(stream).lines().map_while(Result::ok).take_while(|it| !it.is_empty()).collect();
    log.lock().expect("no thread panics").push(header.join("\n").to_lowercase());
    match behaviour {
        Behaviour::Status(status) => write!(stream, "HTTP/1.1 {status} secret\r\nLocation: /moved\r\n\r\nsecret"),
        Behaviour::Files(files) => {
            let file =
                files.iter().find(|(name, _)| header.first().is_some_and(|line| line.contains(&format!("/{name} "))));
            let (status, body) = file.map_or((404, ""), |(_, body)| (200, body));
            write!(stream, "HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len())
        }
        Behaviour::Silent => std::io::copy(&mut stream, &mut std::io::sink()).map(drop),
        Behaviour::Endless(start) => {
            stream.write_all(start.as_bytes())?;
            std::io::copy(&mut std::io::repeat(b'x'), &mut stream).map(drop)
        }
    }
}
