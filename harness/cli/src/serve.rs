//! `tribunal serve`: the pages of a store over HTTP, on loopback and read-only.

mod answers;
mod body;
mod connections;
mod guard;
mod route;

use std::io;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;

use tribunal_runner::unstable::{Links, OpenFolder};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::{interrupts, output};
use answers::Answers;

/// Port that is tried first without `--port`.
const DEFAULT_PORT: u16 = 7070;
/// Maximum number of threads that read files and render pages.
const THREADS_MAX: usize = 4;

/// Flags of `serve`.
#[derive(Debug, clap::Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal serve --open
  tribunal serve --store /var/lib/nightly --port 8000
  ssh -t -L 7070:127.0.0.1:7070 HOST tribunal serve --port 7070   a store of another machine")]
pub(crate) struct ServeArgs {
    /// Port on 127.0.0.1; 0 takes any free one [default: 7070, or any if that is taken]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub port: Option<u16>,
    /// Open the list of runs in the browser
    #[arg(long)]
    pub open: bool,
}

/// Runs `tribunal serve` until the user interrupts it.
pub(crate) fn command(cli: &Cli, args: &ServeArgs) -> Result<Exit, Failure> {
    require_store(&cli.store)?;
    let listener = listen(args.port)?;
    let failed = |error: io::Error| {
        let message = format!("cannot start the server: {error}");
        Failure::new(Exit::Environment, message, "see `tribunal doctor`")
    };
    let url = format!("http://{}/", listener.local_addr().map_err(failed)?);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .max_blocking_threads(THREADS_MAX)
        .enable_all()
        .build()
        .map_err(failed)?;
    let served = runtime.block_on(async {
        listener.set_nonblocking(true)?;
        let listener = tokio::net::TcpListener::from_std(listener)?;
        let mut interrupts = interrupts::listen();
        announce(cli, &url);
        if output::write_failure().is_some() {
            // Nobody knows the address. The program reports the failure when the command ends.
            return Ok(());
        }
        output::progress(format!("serves {}, read-only; Ctrl-C ends it", cli.store.display()));
        if args.open {
            output::open(Path::new(&url));
        }
        tokio::select! {
            // The channel is closed from the start if the process ignores all these signals.
            Some(()) = interrupts.recv() => Ok(()),
            never = connections::accept(listener, Answers::new(&cli.store)) => match never {},
        }
    });
    // The server writes nothing, so unfinished answers need no waiting.
    runtime.shutdown_background();
    served.map(|()| Exit::Valid).map_err(failed)
}

/// Checks that the store is a readable folder. A missing store is allowed, so that the server can
/// start before the first run.
fn require_store(store: &Path) -> Result<(), Failure> {
    match OpenFolder::open(store, Links::Refuse) {
        Ok(_) => Ok(()),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let store = store.display();
            output::progress(format!(
                "warning: there is no store {store} yet; --store names another"
            ));
            Ok(())
        }
        Err(error) => {
            let message = format!("cannot read the store {}: {error}", store.display());
            Err(Failure::new(Exit::Environment, message, "choose the folder with --store"))
        }
    }
}

fn listen(port: Option<u16>) -> Result<TcpListener, Failure> {
    let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    let listener = match port {
        Some(port) => bind(port),
        None => bind(DEFAULT_PORT).or_else(|_| bind(0)),
    };
    listener.map_err(|error| {
        let message = format!("cannot listen on 127.0.0.1:{}: {error}", port.unwrap_or(0));
        Failure::new(Exit::Environment, message, "give another --port; 0 takes any free one")
    })
}

fn announce(cli: &Cli, url: &str) {
    match cli.format {
        Format::Json => output::json(&serde_json::json!({ "url": url })),
        Format::Text => output::line(url),
    }
}
