//! Connects downloads from the node's source address. ureq's own connector cannot bind its sockets.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use grapevine_io::host::{bound_source, connect_blocking};
use ureq::Error;
use ureq::unversioned::transport::{
    Buffers, ConnectProxyConnector, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout, RustlsConnector,
    SocksConnector, TcpConnector, Transport,
};

/// How long the connection to one address of a server may take.
const CONNECT_TIME: Duration = Duration::from_secs(20);

/// ureq's default chain, with one more step for servers that need a bound socket.
pub(super) fn connector() -> impl Connector {
    ().chain(SocksConnector::default())
        .chain(ConnectProxyConnector::default())
        .chain(SourceConnector)
        .chain(TcpConnector::default())
        .chain(RustlsConnector::default())
}

#[derive(Debug)]
struct SourceConnector;

impl<In: Transport> Connector<In> for SourceConnector {
    type Out = Either<In, BoundTransport>;

    fn connect(&self, details: &ConnectionDetails<'_>, chained: Option<In>) -> Result<Option<Self::Out>, Error> {
        if chained.is_some() || details.addrs.iter().all(|server| bound_source(server.ip()).is_none()) {
            return Ok(chained.map(Either::A));
        }
        let mut connected = Err(ErrorKind::NotConnected.into());
        for server in details.addrs.iter() {
            connected = connected.or_else(|_: io::Error| connect_blocking(*server, CONNECT_TIME));
        }
        let buffers = LazyBuffers::new(details.config.input_buffer_size(), details.config.output_buffer_size());
        Ok(Some(Either::B(BoundTransport { stream: connected?.into(), buffers })))
    }
}

#[derive(Debug)]
struct BoundTransport {
    stream: TcpStream,
    buffers: LazyBuffers,
}

impl Transport for BoundTransport {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.stream.set_write_timeout(time_left(timeout)?)?;
        self.stream.write_all(&self.buffers.output()[..amount]).map_err(|error| failure(error, timeout))
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.stream.set_read_timeout(time_left(timeout)?)?;
        let amount = loop {
            match self.stream.read(self.buffers.input_append_buf()) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                read => break read.map_err(|error| failure(error, timeout))?,
            }
        };
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    /// ureq asks this before it uses a connection again.
    fn is_open(&mut self) -> bool {
        false
    }
}

fn time_left(timeout: NextTimeout) -> Result<Option<Duration>, Error> {
    if timeout.after.is_zero() { Err(Error::Timeout(timeout.reason)) } else { Ok(timeout.not_zero().map(|it| *it)) }
}

fn failure(error: io::Error, timeout: NextTimeout) -> Error {
    if error.kind() == ErrorKind::WouldBlock { Error::Timeout(timeout.reason) } else { error.into() }
}
