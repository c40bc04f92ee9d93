//! Defects of `defects.txt`, and the cases in which they are planted.

use super::cases::Case;
use super::judge::with_each_model;

/// Script of operations whose answers violate a model, whatever happens before and after it.
#[derive(Clone, Copy)]
pub(super) struct Defect {
    pub name: &'static str,
    script: &'static str,
}

impl Defect {
    pub(super) fn steps(self) -> impl Iterator<Item = &'static str> {
        self.script.split(';').map(str::trim)
    }

    pub(super) fn is_first(self) -> bool {
        self.script.starts_with("start")
    }

    pub(super) fn is_last(self) -> bool {
        self.script.ends_with("end") || self.is_unseen()
    }

    /// Whether no read can have shown the defect, so that *unknown* is the right verdict.
    pub(super) fn is_unseen(self) -> bool {
        self.script.ends_with("unseen")
    }
}

/// Defects of the case's object that violate its model, or a model that this one implies.
pub(super) fn of(case: &Case) -> Vec<Defect> {
    let (_, section) =
        include_str!("defects.txt").split_once(&format!("\n[{}]\n", case.object.defects)).unwrap();
    let lines: Vec<&str> = section.lines().take_while(|line| !line.is_empty()).collect();
    let weaker = case.judge.weaker();
    let planted = |entry: &[&'static str]| {
        let (name, models) = entry[0].split_once(": ").unwrap();
        let defect = Defect { name, script: entry[1].trim() };
        let is_violated = |model: &str| match model.strip_prefix("only ") {
            Some(model) => model == case.judge.0,
            None => model == case.judge.0 || weaker.iter().any(|it| it.0 == model),
        };
        let applies = with_each_model(models).iter().any(|list| list.split(", ").any(is_violated));
        (applies && !(defect.is_first() && case.initial.is_some())).then_some(defect)
    };
    lines.chunks(2).filter_map(planted).collect()
}
