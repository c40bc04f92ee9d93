//! View into native programs: the `stacks` of their calls, and their `reach`, which `probes` show.
//!
//! Programs must not notice it. It takes no virtual time, and draws nothing from the seed.

mod mappings;
mod probes;
mod reach;
mod stacks;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Seek, Write};
use std::rc::Rc;

use super::World;
use crate::{CodeSights, Functions, Probes};
pub(super) use probes::Entered;
pub(super) use stacks::LastEvent;

#[derive(Default)]
pub(super) struct Code {
    /// File with the request, which gets the result.
    view: Option<File>,
    sights: CodeSights,
    files: mappings::Files,
    /// First byte of each function that has ever had a probe, by its program and its address.
    first_bytes: BTreeMap<(usize, u64), u8>,
    reach: Option<reach::Reach>,
    stacks: stacks::Stacks,
}

/// State of the program that a process runs. A child inherits it.
#[derive(Clone, Default)]
pub(super) struct ProcessCode {
    /// Position of its program among the files; `None` unless that is a node's, and native.
    pub(super) program: Option<usize>,
    /// Number of the holds at functions, and of the recounts, whose probes it has got.
    pub(super) holds_seen: usize,
    recounts_seen: usize,
    /// Its executable memory, as it was when the supervisor last looked.
    mappings: Rc<[mappings::Mapping]>,
}

impl Code {
    pub(super) fn new(view: Option<File>) -> io::Result<Code> {
        let read = |file| serde_json::from_reader::<_, Option<Probes>>(BufReader::new(file));
        let probes = view.as_ref().map(read).transpose()?.flatten();
        Ok(Code { view, reach: probes.map(reach::Reach::new), ..Code::default() })
    }

    pub(super) fn functions_of(&mut self, program: usize) -> &Functions {
        self.files.0[program].functions()
    }
}

impl World {
    pub(super) fn end_view(&mut self) -> io::Result<()> {
        self.name_crash_places();
        self.list_unusable_functions();
        let Some(mut file) = self.code.view.take() else { return Ok(()) };
        self.list_entries();
        file.set_len(0).and_then(|()| file.rewind())?;
        let mut file = BufWriter::new(file);
        serde_json::to_writer(&mut file, &self.code.sights)?;
        file.flush()
    }
}
