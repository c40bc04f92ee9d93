//! View into native programs: the `stacks` of their calls, and `probes` at their functions.
//!
//! Programs must not notice it. It takes no virtual time, and draws nothing from the seed.

mod mappings;
mod probes;
mod stacks;

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Seek, Write};
use std::rc::Rc;

use super::World;
use crate::{CodeSights, Probes};
pub(super) use stacks::LastEvent;

#[derive(Default)]
pub(super) struct Code {
    /// File with the request, which gets the result.
    view: Option<File>,
    sights: CodeSights,
    files: mappings::Files,
    probes: Option<probes::ProbedPrograms>,
    stacks: stacks::Stacks,
}

/// State of the program that a process runs. A child inherits it.
#[derive(Clone, Default)]
pub(super) struct ProcessCode {
    /// Position of its program among the files; `None` unless that is a node's, and native.
    program: Option<usize>,
    /// Its executable memory, as it was when the supervisor last looked.
    mappings: Rc<[mappings::Mapping]>,
}

impl Code {
    pub(super) fn new(view: Option<File>) -> io::Result<Code> {
        let read = |file| serde_json::from_reader::<_, Option<Probes>>(BufReader::new(file));
        let probes = view.as_ref().map(read).transpose()?.flatten();
        Ok(Code { view, probes: probes.map(probes::ProbedPrograms::new), ..Code::default() })
    }
}

impl World {
    pub(super) fn end_view(&mut self) -> io::Result<()> {
        self.name_crash_places();
        let Some(mut file) = self.code.view.take() else { return Ok(()) };
        self.list_entries();
        file.set_len(0).and_then(|()| file.rewind())?;
        let mut file = BufWriter::new(file);
        serde_json::to_writer(&mut file, &self.code.sights)?;
        file.flush()
    }
}
