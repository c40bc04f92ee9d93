//! Choice of a fault's argument from the lines that a command prints.

use super::{Conduct, Evidence, FaultRecipe, Halt, one_line};

/// Maximum size of the list.
const LIST_BYTES_MAX: usize = 1 << 20;
/// Maximum length of an argument.
const LINE_BYTES_MAX: usize = 200;

impl Conduct {
    /// Steps of the fault, with its argument once that is chosen.
    pub(super) fn steps(&self) -> &FaultRecipe {
        self.point.recipe.get().unwrap_or(&self.recipe)
    }

    pub(super) fn lacks_argument(&self) -> bool {
        self.recipe.arguments.is_some() && self.point.recipe.get().is_none()
    }

    pub(super) async fn choose_argument(&self, evidence: &mut Evidence) -> Result<(), Halt> {
        let Some((list, recipe_for)) = &self.recipe.arguments else { return Ok(()) };
        let (mut command, file) = (self.commands.fill(list), format!(".arguments-{}", self.id.0));
        let name = command.name.clone();
        command.save = Some(file.clone());
        let end = self.ask(command).await;
        let printed = self.commands.take_saved(&file);
        let read = printed.as_deref().map_err(|error| format!("cannot be read: {error}"));
        let refusal = match read.and_then(lines) {
            _ if end.code != Some(0) => one_line(&end, 1),
            Err(flaw) => {
                let text = format!("the output of {name} {flaw}");
                self.report_harness_error(format!("{text}; print one argument on each line"));
                text
            }
            Ok(lines) if lines.is_empty() => format!("{name} printed nothing"),
            Ok(lines) => match self.point.argument.as_ref().and_then(|it| it.choose(&lines)) {
                Some(line) => {
                    evidence.push(format!("argument '{line}' of {}", lines.len()));
                    self.point.line.get_or_init(|| line.to_owned());
                    self.point.recipe.get_or_init(|| recipe_for(line));
                    return Ok(());
                }
                // A schedule from somebody else must not put its own text into a command.
                None => format!("{name} did not print the schedule's `argument`"),
            },
        };
        evidence.push(refusal);
        Err(Halt::Refused)
    }
}

/// The lines that are not blank, or the flaw of the list.
fn lines(printed: &[u8]) -> Result<Vec<&str>, String> {
    if printed.len() > LIST_BYTES_MAX {
        return Err(format!("has more than {} MiB", LIST_BYTES_MAX >> 20));
    }
    let lines = str::from_utf8(printed).map_err(|_| "is not UTF-8")?.lines().map(str::trim);
    let lines =
        lines.map(|it| if crate::assertions::is_sdk_notice(it.as_bytes()) { "" } else { it });
    let is_bad = |line: &str| line.len() > LINE_BYTES_MAX || line.contains(char::is_control);
    match lines.clone().position(is_bad) {
        Some(at) => Err(format!(
            "has a control character or more than {LINE_BYTES_MAX} bytes in line {}",
            at + 1
        )),
        None => Ok(lines.filter(|line| !line.is_empty()).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_short_lines_of_text() {
        assert_eq!(lines(b" a b\r\n\nc"), Ok(vec!["a b", "c"]));
        for bad in [&b"a\0"[..], b"\xff", &[b'a'; 201], &b"a\n".repeat(LIST_BYTES_MAX)] {
            assert!(lines(bad).is_err());
        }
    }
}
