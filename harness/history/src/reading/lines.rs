//! Loop over the lines of a format that has one entry or step in each line.

use super::assemble::Assembler;
use super::direct::{Entries, Layout};
use super::source::{ReadFailure, Source};
use super::unpack::explain;
use super::{PartJudge, ReadError};

/// Reader of such a format.
pub(super) trait LineReader {
    const LAYOUT: Layout;

    /// Reads one line, which has this number.
    fn read(&mut self, line: &[u8], number: u64, to: &mut Assembler) -> Result<(), ReadError>;

    /// Consumes the next lines of `source`, which another thread has parsed. It may stop early.
    fn take(
        &mut self,
        parsed: &mut Entries,
        source: &mut Source<'_>,
        to: &mut Assembler,
    ) -> Result<(), ReadError>;

    /// Whether it has read lines that the assembler has not got yet.
    fn holds_lines(&self) -> bool {
        false
    }

    /// Consumes some of the next lines without copying them, if the format has a parser for that.
    fn take_buffered(&mut self, _: &mut Source<'_>, _: &mut Assembler) -> Result<(), ReadError> {
        Ok(())
    }
}

/// Passes each line to `reader`. An error in a last line without a line feed only means that
/// the file is cut.
pub(super) fn each_line<R: LineReader>(
    source: &mut Source<'_>,
    assembler: &mut Assembler,
    judge: &mut Option<&mut dyn PartJudge>,
    reader: &mut R,
) -> Result<(), ReadError> {
    let mut line = Vec::new();
    while assembler.goes_on(judge) {
        let number = source.line();
        source.read_ahead(R::LAYOUT, assembler.has_plain_steps);
        let has_block = source.next_block();
        if matches!(has_block, Ok(true)) {
            let mut parsed = std::mem::take(&mut source.entries);
            reader.take(&mut parsed, source, assembler)?;
            source.entries = parsed;
            continue;
        }
        if has_block.is_ok() {
            reader.take_buffered(source, assembler)?;
            if source.line() > number {
                continue;
            }
        }
        let is_finished = match has_block.and_then(|_| take_line(source, &mut line)) {
            Ok(Some(is_finished)) => is_finished,
            Ok(None) => break,
            Err(ReadFailure::Io(error)) => return Err(explain(error)),
            Err(ReadFailure::Ended | ReadFailure::Bad(..)) => {
                let max = source.form_max();
                let reason = format!("longer than {max} bytes; this is not a history");
                assembler.reject(number, None, &reason)?;
                skip_line(source)?;
                continue;
            }
        };
        match reader.read(&line, number, assembler) {
            Err(ReadError::Line { line, .. })
                if !is_finished && (assembler.has_begun() || reader.holds_lines()) =>
            {
                assembler.cut(format!("line {line} is unfinished and was cut"));
            }
            Err(ReadError::Line { line, column, reason }) => {
                assembler.reject(line, column, &reason)?;
            }
            other => other?,
        }
    }
    Ok(())
}

/// Reads a line without its line feed. Returns true if there was a line feed, false if the file
/// ends without one, and `None` at the end of the file. A line that is too long is an error, and
/// its rest stays unread.
fn take_line(source: &mut Source<'_>, line: &mut Vec<u8>) -> Result<Option<bool>, ReadFailure> {
    line.clear();
    if source.peek()?.is_none() {
        return Ok(None);
    }
    source.mark();
    source.take_while(Some(line), |byte| byte != b'\n')?;
    let is_finished = source.peek()?.is_some();
    if is_finished {
        source.bump();
    }
    Ok(Some(is_finished))
}

/// Skips the rest of a line that was too long.
fn skip_line(source: &mut Source<'_>) -> Result<(), ReadError> {
    match source.skip_line() {
        Err(ReadFailure::Io(error)) => Err(explain(error)),
        Ok(()) | Err(ReadFailure::Ended | ReadFailure::Bad(..)) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use crate::reading::ReadOptions;
    use crate::reading::ahead::Division;
    use crate::reading::read::read_literally_by;
    use crate::reading::stream::Readers;
    use crate::{Random, Seed};

    /// Compares one thread with several, on files of `usual` lines and a few `odd` ones.
    fn compare(usual: fn(u64, &mut Random) -> String, odd: &[&str]) {
        for round in 0..24 {
            let mut random = Seed(round).random();
            // Detection reads a whole buffer, and the blocks begin after it.
            let mut text = usual(0, &mut random) + "\n" + &" ".repeat((1 << 16) - 200) + "\n";
            for number in 1..200 {
                let line = match random.chance(round % 3, 30) {
                    true => random.pick(odd).unwrap().to_string(),
                    false => usual(number, &mut random),
                };
                text += &(line + if round % 5 == 0 { "\r\n" } else { "\n" });
            }
            text.truncate(text.len() - round as usize % 4);
            let options = ReadOptions { lenient: round % 2 == 0, ..ReadOptions::default() };
            let block_bytes = random.between(10, 900) as usize;
            let [alone, together] = [0, 2].map(|threads| {
                let division = Division { after_bytes: 0, block_bytes, threads: Some(threads) };
                let parsed =
                    read_literally_by(Readers::Divided(division), text.as_bytes(), &options);
                let parsed = parsed.map_err(|error| error.to_string())?;
                let values =
                    parsed.history.events().iter().map(|it| parsed.history.value(it.value));
                Ok::<_, String>(format!("{parsed:?} {:?}", values.collect::<Vec<_>>()))
            });
            assert_eq!(alone, together, "{round}");
            assert!(round % 3 > 0 || alone.is_ok(), "{alone:?}");
        }
    }

    #[test]
    fn threads_do_not_change_the_history_of_plume() {
        let line = |number: u64, random: &mut Random| {
            let (name, txn) = (random.pick(&["r", "w"]).unwrap(), number / 3);
            let value = 10_u64.pow(random.below(12) as u32) + number;
            format!("{name}({},{value},{},{txn})", random.below(200), txn % 4)
        };
        let odd =
            ["", "w(1,2,3,-1)", "r(1, 0, 9, 900)", "r(1,,2,3)", "w(1,0,0,0)", "r(01,2,8,800)x"];
        compare(line, &odd);
    }

    #[test]
    fn threads_do_not_change_the_history_of_a_log() {
        let line = |number: u64, random: &mut Random| {
            let values = ["nil", "7", "\"a\"", "\"b\"", "[1 [:x]]", "[:y 2]", "#{\"b\" \"a\"}"];
            let (process, value) = (number % 5, random.pick(&values).unwrap());
            format!("INFO jepsen.util - {process} :invoke :read nil\n{process} :ok :read {value}")
        };
        let odd =
            ["", "a remark", ":nemesis :info :start {:a 1}", "9 :ok :read 1", "8 :invoke :f [1"];
        compare(line, &odd);
    }
}
