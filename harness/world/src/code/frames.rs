//! Steps from a function to its caller: by `.eh_frame`, or by Go's frame pointers.

use std::collections::BTreeMap;

use gimli::{
    BaseAddresses, CfaRule, CieOrFde, EhFrame, EhFrameOffset, LittleEndian, RegisterRule,
    UnwindContext, UnwindSection, X86_64,
};

use super::binary::Section;
use super::{Binary, FUNCTIONS_MAX};

/// Largest number of instructions whose rules are kept.
const RULES_MAX: usize = 100_000;

/// Registers that a step needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) instruction: u64,
    pub(crate) stack: u64,
    pub(crate) frame: u64,
}

/// Layout of a frame. It ends just above the address to which the function returns.
#[derive(Clone, Copy)]
pub(crate) struct Rule {
    /// Whether its end is relative to the frame pointer, and not to the stack pointer.
    uses_frame_pointer: bool,
    end: i64,
    /// Place of the caller's frame pointer, relative to the end.
    saved_frame: Option<i64>,
}

const OF_GO: Rule = Rule { uses_frame_pointer: true, end: 16, saved_frame: Some(-16) };

/// Rules of one file.
pub(crate) struct Frames {
    table: Section,
    /// Beginning and end of each function in the table, with the place of its entry; in order.
    index: Vec<(u64, u64, usize)>,
    is_go: bool,
    rules: BTreeMap<u64, Option<Rule>>,
}

impl Frames {
    pub(crate) fn of(binary: &mut Binary) -> Frames {
        let table =
            binary.section(".eh_frame").unwrap_or(Section { address: 0, bytes: Vec::new() });
        let section = EhFrame::new(&table.bytes, LittleEndian);
        let bases = BaseAddresses::default().set_eh_frame(table.address);
        let (mut entries, mut index) = (section.entries(&bases), Vec::new());
        while let Ok(Some(entry)) = entries.next()
            && index.len() < FUNCTIONS_MAX
        {
            if let CieOrFde::Fde(entry) = entry
                && let Ok(entry) = entry.parse(EhFrame::cie_from_offset)
            {
                index.push((entry.initial_address(), entry.end_address(), entry.offset()));
            }
        }
        index.sort_unstable();
        Frames { table, index, is_go: binary.is_go(), rules: BTreeMap::new() }
    }

    /// Rule at the instruction with this address in the file; `None` if its caller is unknown.
    pub(crate) fn rule(&mut self, address: u64) -> Option<Rule> {
        if let Some(rule) = self.rules.get(&address) {
            return *rule;
        }
        let before = &self.index[..self.index.partition_point(|it| it.0 <= address)];
        let rule = match before.last().filter(|it| address < it.1) {
            Some((.., entry)) => self.read_rule(*entry, address),
            None => self.is_go.then_some(OF_GO),
        };
        if self.rules.len() < RULES_MAX {
            self.rules.insert(address, rule);
        }
        rule
    }

    fn read_rule(&self, entry: usize, address: u64) -> Option<Rule> {
        let section = EhFrame::new(&self.table.bytes, LittleEndian);
        let bases = BaseAddresses::default().set_eh_frame(self.table.address);
        let entry = section.fde_from_offset(&bases, EhFrameOffset(entry), EhFrame::cie_from_offset);
        let mut context = UnwindContext::new();
        let row =
            entry.ok()?.unwind_info_for_address(&section, &bases, &mut context, address).ok()?;
        let place = |register| match row.register(register) {
            Some(RegisterRule::Offset(offset)) => Some(offset),
            _ => None,
        };
        let &CfaRule::RegisterAndOffset { register, offset } = row.cfa() else { return None };
        let is_plain = [X86_64::RSP, X86_64::RBP].contains(&register);
        (is_plain && place(X86_64::RA) == Some(-8)).then(|| Rule {
            uses_frame_pointer: register == X86_64::RBP,
            end: offset,
            saved_frame: place(X86_64::RBP),
        })
    }
}

impl Rule {
    /// Registers of the caller. `read` gives the word at an address of the stack.
    pub(crate) fn caller(
        self,
        from: Position,
        read: &mut dyn FnMut(u64) -> Option<u64>,
    ) -> Option<Position> {
        let base = if self.uses_frame_pointer { from.frame } else { from.stack };
        let stack = base.checked_add_signed(self.end).filter(|it| *it > from.stack)?;
        let mut word = |offset| read(stack.checked_add_signed(offset)?);
        let frame = self.saved_frame.map_or(Some(from.frame), &mut word)?;
        Some(Position { instruction: word(-8)?, stack, frame })
    }
}
