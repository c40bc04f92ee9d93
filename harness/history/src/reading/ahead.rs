//! Reads ahead in a long file: other threads parse its next blocks.
//!
//! Each block gets a table of values of its own. The reading thread takes the blocks in order,
//! absorbs their values and adds their entries. A parser stops at the first entry that it cannot
//! take, and the reading thread parses the rest of that block itself. So the history, the order of
//! its interned values and all errors are the same with any number of threads.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::sync::mpsc::{Receiver, Sender, channel};

use super::direct::{Entries, Layout, parse_block};

/// Number of blocks that wait for each parser, or for the reading thread.
const BLOCKS_PER_THREAD: usize = 2;

/// The same number after [`EARLY_BLOCKS`]. More blocks keep all cores busy while one thread stalls,
/// and their memory is then small beside that of the history.
const LATE_BLOCKS_PER_THREAD: usize = 16;
const EARLY_BLOCKS: usize = 256;

/// Limits for reading ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Division {
    /// Number of bytes of a file that are read without other threads.
    pub(super) after_bytes: u64,
    pub(super) block_bytes: usize,
    /// Number of parsers; `None` for one on each core.
    pub(super) threads: Option<usize>,
}

impl Division {
    /// A block with its entries and values fits into the cache of a core.
    pub(super) const USUAL: Division =
        Division { after_bytes: 1 << 20, block_bytes: 1 << 17, threads: None };

    /// The reading thread cannot take the entries of more parsers.
    const THREADS_MAX: usize = 4;

    fn threads(self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        self.threads.unwrap_or_else(|| Some(cores()).filter(|it| *it > 1).unwrap_or(0))
    }
}

/// Part of a file that ends after an entry, if one ends a line in it.
#[derive(Default)]
pub(super) struct Block {
    /// The part, and the first bytes of the next one, which show the end of its last line.
    pub(super) bytes: Vec<u8>,
    pub(super) length: usize,
    /// Entries at the start of the part.
    pub(super) entries: Entries,
}

/// Thread that returns each block with its entries. It ends when this is dropped.
struct Parser {
    unparsed: Sender<Block>,
    parsed: Receiver<Block>,
}

/// Blocks that were read from a file, but not yet taken.
pub(super) struct Ahead {
    layout: Layout,
    parsers: Vec<Parser>,
    /// Parser of each block, in the order of the file.
    waiting: VecDeque<usize>,
    /// Number of blocks that the parsers got, in turns.
    sent: usize,
    block_bytes: usize,
    /// Bytes after the last block.
    rest: Vec<u8>,
    /// End of the file, or the error that follows the last block.
    end: Option<io::Result<()>>,
}

impl Ahead {
    /// Starts the parsers. `None` with one core, or if no thread starts.
    pub(super) fn start(
        layout: Layout,
        has_plain_steps: bool,
        division: Division,
    ) -> Option<Ahead> {
        let count = division.threads().min(Division::THREADS_MAX);
        let parsers: Vec<Parser> =
            (0..count).map_while(|_| Parser::start(layout, has_plain_steps)).collect();
        (!parsers.is_empty()).then(|| Ahead {
            layout,
            parsers,
            waiting: VecDeque::new(),
            sent: 0,
            block_bytes: division.block_bytes,
            rest: Vec::new(),
            end: None,
        })
    }

    /// Returns the next block, which is empty only at the end of the file. `used` is reused memory.
    ///
    /// # Errors
    /// If the file cannot be read after the last block.
    pub(super) fn next(&mut self, from: &mut dyn Read, mut used: Block) -> io::Result<Block> {
        let each =
            if self.sent < EARLY_BLOCKS { BLOCKS_PER_THREAD } else { LATE_BLOCKS_PER_THREAD };
        while self.end.is_none() && self.waiting.len() < self.parsers.len() * each {
            let block = self.read(from, std::mem::take(&mut used));
            if block.length > 0 {
                let parser = self.sent % self.parsers.len();
                let sent = self.parsers[parser].unparsed.send(block);
                sent.expect("invariant: a parser lives as long as its channel");
                self.waiting.push_back(parser);
                self.sent += 1;
            }
        }
        match self.waiting.pop_front() {
            Some(it) => Ok(self.parsers[it].parsed.recv().expect("invariant: no parser panics")),
            None => self.end.replace(Ok(())).unwrap_or(Ok(())).map(|()| Block::default()),
        }
    }

    fn read(&mut self, from: &mut dyn Read, mut block: Block) -> Block {
        let (bytes, mut filled) = (&mut block.bytes, self.rest.len());
        bytes.resize(filled + self.block_bytes, 0);
        bytes[..filled].copy_from_slice(&self.rest);
        while filled < bytes.len() && self.end.is_none() {
            match from.read(&mut bytes[filled..]) {
                Ok(0) => self.end = Some(Ok(())),
                Ok(count) => filled += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => self.end = Some(Err(error)),
            }
        }
        bytes.truncate(filled);
        // The rest stays shorter than a block.
        let is_late = |end: &usize| self.end.is_none() && filled - end < self.block_bytes;
        block.length = end_of_last_entry(bytes, self.layout).filter(is_late).unwrap_or(filled);
        self.rest.clear();
        self.rest.extend_from_slice(&bytes[block.length..]);
        block
    }
}

impl Parser {
    fn start(layout: Layout, has_plain_steps: bool) -> Option<Parser> {
        let ((unparsed, to_parse), (to_return, parsed)) = (channel::<Block>(), channel());
        let work = move || {
            for mut block in to_parse {
                parse_block(&mut block, layout, has_plain_steps);
                if to_return.send(block).is_err() {
                    return;
                }
            }
        };
        std::thread::Builder::new().name("parser".into()).spawn(work).ok()?;
        Some(Parser { unparsed, parsed })
    }
}

/// Position after the brace that ends the last whole line; `None` if no brace does. In a format
/// of lines, the position after that line.
fn end_of_last_entry(bytes: &[u8], layout: Layout) -> Option<usize> {
    let line_end = bytes.iter().rposition(|byte| *byte == b'\n')?;
    if matches!(layout, Layout::Log | Layout::Plume) {
        return Some(line_end + 1);
    }
    let last = bytes[..line_end].iter().rposition(|byte| !b" \t\r\n,".contains(byte))?;
    (bytes[last] == b'}').then_some(last + 1)
}
