//! A store with watches, and a table into which clients insert.

use super::super::datum::Datum;
use super::{Call, Keys, Object, State};

/// The cell of key -1 has the events. Ranges are left out, because renaming changes them.
pub(crate) const WATCHED_STORE: Object = Object {
    keys: Keys::OfWrites,
    closing: &["read", "poll 1"],
    ..Object::new("watches", &["put N", "put N", "delete", "read", "poll I", "poll 5"], watched)
};

pub(crate) const INSERTS: Object =
    Object::new("inserts", &["write N", "write N", "read"], |state, call| {
        let rows = &mut state.cell_mut(call.op.key, 0).items;
        if call.op.function == "read" {
            return Some(Datum::Members(rows.clone()));
        }
        rows.push(call.op.argument.clone());
        Some(Datum::Echo)
    });

fn watched(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    let (key, argument) = (call.op.key, &call.op.argument);
    let (revision, exists) = (Datum::Int(state.revision), state.cell(key, 0).value != Datum::Nil);
    match call.op.function {
        "read" => {
            let cells = state.cells.iter().filter(|(_, cell)| cell.value != Datum::Nil);
            let rows = cells.map(|((key, _), cell)| {
                Datum::List(vec![Datum::Key(*key), cell.value.clone(), Datum::Int(cell.number)])
            });
            Some(Datum::pair(revision, Datum::Members(rows.collect())))
        }
        "poll" => {
            let most = if call.may(2) { call.random.below(4) as usize } else { usize::MAX };
            let events = state.cell(-1, 0).items.iter().skip(argument.number()? as usize - 1);
            Some(Datum::Items(events.take(most).cloned().collect()))
        }
        "delete" if !exists => Some(Datum::pair(Datum::Int(0), revision)),
        function => {
            state.revision += 1;
            let (number, revision) = (state.revision, Datum::Int(state.revision));
            let cell = state.cell_mut(key, 0);
            (cell.value, cell.number) = (argument.clone(), number);
            let event = vec![revision.clone(), Datum::Key(key), argument.clone()];
            state.cell_mut(-1, 0).items.push(Datum::List(event));
            let first = if function == "put" { argument.clone() } else { Datum::Int(1) };
            Some(Datum::pair(first, revision))
        }
    }
}
