//! Compares Grapevine with NSD, Knot and BIND, and with resolvers, with the same zones and the same generator. `scripts/bench` runs it.
//!
//! Each part starts its servers on one core and queries them from another. It prints its measurements and compares them
//! with the goals, and can write them into a Markdown file.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, Subcommand};

mod answers;
mod blocklist;
mod echo;
mod editor;
mod hickory;
mod load;
mod parts;
mod plot;
mod process;
mod report;
mod samples;
mod servers;
mod summary;
#[expect(dead_code, reason = "Grapevine's own system calls, of which not all are needed here")]
#[path = "../../src/io/serve/sys.rs"]
mod sys;
mod zones;

/// Compares Grapevine with NSD, Knot and BIND.
#[derive(Parser)]
struct Args {
    #[command(subcommand)]
    part: Option<Part>,
    #[command(flatten)]
    options: Options,
}

/// The settings of the measurements.
#[derive(clap::Args, Clone)]
struct Options {
    /// The number of rounds
    #[arg(long, global = true, default_value_t = 5)]
    rounds: u32,
    /// The length of each turn at each rate, in seconds
    #[arg(long, global = true, default_value_t = 3.0)]
    seconds: f64,
    /// The first of a hundred free ports; a node also uses one that is 500 higher
    #[arg(long, global = true, default_value_t = 22000)]
    port: u16,
    /// The number of names in the large zone
    #[arg(long, global = true, default_value_t = 1_000_000)]
    large: u32,
    /// The length of the network partition in the part about membership, in seconds
    #[arg(long, global = true, default_value_t = 100)]
    partition: u64,
    /// The Markdown file for the results; without it they are only printed
    #[arg(long, global = true, value_name = "FILE")]
    into: Option<PathBuf>,
    /// Passed by cargo
    #[arg(long, global = true, hide = true)]
    bench: bool,
}

impl Options {
    fn time(&self) -> Duration {
        Duration::from_secs_f64(self.seconds)
    }
}

#[derive(Subcommand, Clone)]
enum Part {
    /// The capacity of the generator, with a server that only returns queries
    Generator,
    /// The cost of a datagram for different sizes of batches
    Calls,
    /// A zone of 1,000 names: at full load, at 20,000/s and at 100,000/s
    Answers,
    /// A large zone
    Large,
    /// 10,000 zones
    Zones,
    /// Queries that ask for the server's name
    Nsid,
    /// Signed answers
    Signed,
    /// Queries while edits arrive
    Edits,
    /// Time to the first answer, from a master file and from stored data; memory
    Load,
    /// The same of a small zone
    Start,
    /// The first start with 10,000 zones: time, memory and disk space
    ManyZones,
    /// The same with 100,000 zones
    MostZones,
    /// The CPU time of an idle node with 10,000 zones
    Idle,
    /// The same for a subscribed blocklist, beside dnsmasq
    List,
    /// The time that `--wait all` takes with 9 and 20 nodes
    Waits,
    /// One edit of a large zone
    LargeEdits,
    /// Open connections with pipelined queries
    Tcp,
    /// The time until an edit is on 5, 20 and 50 servers
    Propagation,
    /// The time until a new server has a large zone
    Bootstrap,
    /// Recursive queries, cache hits, beside other resolvers
    Resolving,
    /// Forwarding, cache misses, beside Unbound
    Uncached,
    /// The same from the root on, in the small Internet of the tests
    Root,
    /// A blocklist: the time to load it, memory, and blocked answers
    Blocklist,
    /// The cost of keeping all queries, and of searching 20 million
    Queries,
    /// False failures and the time to detect a crash on 10 and 50 hosts, beside Serf
    Membership,
    /// The cost of scraping the metrics of 5, 20 and 50 nodes
    Scrapes,
    /// Write the zone of 1,000 names to a directory, for your own server
    Write {
        /// The directory
        directory: PathBuf,
    },
    /// Query your own server, which serves that zone
    Ask {
        /// Its address
        server: SocketAddr,
        /// Queries per second; without it as many as possible
        #[arg(long)]
        rate: Option<u32>,
        /// Its process group, to measure its CPU time
        #[arg(long, value_name = "PID")]
        group: Option<u32>,
    },
    /// Run the server that only returns queries
    #[command(hide = true)]
    Echo {
        /// The port
        port: u16,
    },
    /// Run hickory-server's own authority
    #[command(hide = true)]
    Hickory {
        /// The port
        port: u16,
        /// The list of its zones
        config: PathBuf,
    },
}

fn main() -> io::Result<()> {
    let args = Args::parse();
    let Some(part) = args.part else {
        println!("name a part: scripts/bench --help");
        return Ok(());
    };
    match part {
        Part::Write { directory } => parts::write(&directory),
        Part::Ask { server, rate, group } => parts::ask(&args.options, server, rate, group),
        Part::Echo { port } => echo::serve((Ipv4Addr::LOCALHOST, port).into()),
        Part::Hickory { port, config } => hickory::serve((Ipv4Addr::LOCALHOST, port).into(), &config),
        Part::ManyZones => parts::many_zones(&args.options),
        Part::Idle => parts::idle(&args.options),
        Part::MostZones => parts::most_zones(&args.options),
        Part::List => parts::list(&args.options),
        Part::Waits => parts::waits(&args.options),
        Part::Generator => parts::generator(&args.options),
        Part::Calls => parts::calls(&args.options),
        Part::Answers => parts::answers(&args.options),
        Part::Large => parts::large(&args.options),
        Part::Zones => parts::zones(&args.options),
        Part::Nsid => parts::nsid(&args.options),
        Part::Signed => parts::signed(&args.options),
        Part::Edits => parts::edits(&args.options),
        Part::Load => parts::load(&args.options),
        Part::Start => parts::start(&args.options),
        Part::LargeEdits => parts::large_edits(&args.options),
        Part::Tcp => parts::tcp(&args.options),
        Part::Propagation => parts::propagation(&args.options),
        Part::Resolving => parts::resolving(&args.options),
        Part::Uncached => parts::uncached(&args.options),
        Part::Root => parts::root(&args.options),
        Part::Blocklist => parts::blocklist(&args.options),
        Part::Bootstrap => parts::bootstrap(&args.options),
        Part::Membership => parts::membership(&args.options, Duration::from_secs(args.options.partition)),
        Part::Scrapes => parts::scrapes(&args.options),
        Part::Queries => parts::queries(&args.options),
    }
}
