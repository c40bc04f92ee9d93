//! Replays for sets.

use tribunal_history::{Call, Function, Values};

use super::{Refuted, is_done, list_of, require, require_source};

/// Evidence that a final read has all that was acknowledged, and only what was added.
pub(crate) struct FinalContents {
    /// The final read.
    pub read: usize,
    /// For each element of the read, the add that put it in.
    pub sources: Vec<u32>,
    /// For each acknowledged add, a read that shows its element, and the place in that read.
    pub sightings: Vec<(u32, u32)>,
}

impl FinalContents {
    /// O(calls + elements of the read).
    pub(crate) fn replay(&self, calls: &[Call], values: &Values) -> Result<(), Refuted> {
        let last = calls.get(self.read).filter(|call| is_done(call, Function::Read));
        let last = last.ok_or(Refuted("the final read did not end ok"))?;
        let elements = list_of(last, values)?;
        require(elements.len() == self.sources.len(), "an element has no source")?;
        for (element, source) in elements.iter().zip(&self.sources) {
            require_source((calls, *source), (Function::Add, *element), last)?;
        }
        let unseen = Refuted("no read shows an acknowledged element");
        let mut sightings = self.sightings.iter();
        for add in calls.iter().filter(|call| is_done(call, Function::Add)) {
            let (read, place) = sightings.next().ok_or(unseen)?;
            let read = calls.get(*read as usize).filter(|it| it.function == Function::Read);
            let read = read.ok_or(unseen)?;
            // Another read counts only for an add that the final read need not show.
            let is_late = add.completed > last.invoked && read.completed > last.invoked;
            let shows = list_of(read, values)?.get(*place as usize) == Some(&add.argument);
            require(shows && (read.invoked == last.invoked || is_late), unseen.0)?;
        }
        Ok(())
    }
}

/// Evidence that a set kept its elements through all reads. One add stands for each element.
pub(crate) struct Contents {
    /// For each acknowledged add, the add that stands for its element.
    pub of_adds: Vec<u32>,
    /// The same for each element of each read that ended `ok`.
    pub of_reads: Vec<u32>,
}

/// Events that concern one element.
#[derive(Clone, Copy)]
struct Life {
    /// First completion of a call that shows the element.
    known: u32,
    /// Last completion of a read that shows it; 0 without one.
    shown: u32,
    /// Completion of the read that was replayed last among those that show it.
    reader: u32,
}

impl Contents {
    /// An element is due in all reads that begin after it was last shown, or after it was first
    /// known if no read shows it or the set is `linearizable`. One read that can have been the
    /// last must have all that was known by then. O(n log n + elements of all reads).
    pub(crate) fn replay(
        &self,
        calls: &[Call],
        values: &Values,
        linearizable: bool,
    ) -> Result<(), Refuted> {
        let missing = Refuted("an element has no source");
        let mut lives = vec![Life { known: u32::MAX, shown: 0, reader: 0 }; calls.len()];
        let mut of_adds = self.of_adds.iter();
        for add in calls.iter().filter(|call| is_done(call, Function::Add)) {
            let source = *of_adds.next().ok_or(missing)?;
            require_source((calls, source), (Function::Add, add.argument), add)?;
            let life = &mut lives[source as usize];
            life.known = life.known.min(add.completed);
        }
        let (mut reads, mut rest) = (Vec::new(), &self.of_reads[..]);
        for read in calls.iter().filter(|call| is_done(call, Function::Read)) {
            let elements = list_of(read, values)?;
            let sources;
            (sources, rest) = rest.split_at_checked(elements.len()).ok_or(missing)?;
            for (element, source) in elements.iter().zip(sources) {
                require_source((calls, *source), (Function::Add, *element), read)?;
                let (life, end) = (&mut lives[*source as usize], read.completed);
                require(life.reader != end, "a read shows an element twice")?;
                *life =
                    Life { known: life.known.min(end), shown: life.shown.max(end), reader: end };
            }
            reads.push((read, sources));
        }
        let due =
            |life: &Life| if linearizable || life.shown == 0 { life.known } else { life.shown };
        let members = lives.iter().zip(calls).filter(|(life, _)| life.known != u32::MAX);
        let (mut dues, mut elements): (Vec<_>, Vec<_>) =
            members.map(|(life, add)| (due(life), add.argument)).unzip();
        dues.sort_unstable();
        elements.sort_unstable();
        require(elements.is_sorted_by(|one, next| one < next), "two adds stand for one element")?;
        let end = reads.last().map_or(0, |(read, _)| read.invoked);
        let is_known = |life: &&Life| life.known < end;
        let known = lives.iter().filter(is_known).count();
        let is_last = |(read, sources): &(&Call, &[u32])| {
            let shown = sources.iter().map(|it| &lives[*it as usize]).filter(is_known);
            read.completed > end && shown.count() == known
        };
        require(reads.iter().rev().any(is_last), "no last read has all known elements")?;
        for (read, sources) in reads {
            let begin = read.invoked;
            let shown = sources.iter().filter(|it| due(&lives[**it as usize]) < begin).count();
            require(shown == dues.partition_point(|due| *due < begin), "a read lacks an element")?;
        }
        Ok(())
    }
}
