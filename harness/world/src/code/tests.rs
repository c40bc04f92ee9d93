use std::fs;

use tribunal_history::Seed;

use super::*;

#[inline(never)]
fn landmark() -> Functions {
    Functions::of_file(&std::env::current_exe().unwrap())
}

#[test]
fn a_program_has_its_own_functions_by_their_addresses() {
    let functions = landmark();
    let is_landmark = |it: &&Function| it.symbol.contains("landmark");
    let function = functions.own().find(is_landmark).unwrap();
    let Scope { package, name, .. } = function.scope().unwrap();
    assert_eq!([package, name], ["tribunal_world::code", "tribunal_world::code::tests::landmark"]);
    let around = |offset| functions.around(function.address + offset).filter(is_landmark).is_some();
    assert_eq!([0, function.size - 1, function.size].map(around), [true, true, false]);
}

#[test]
fn a_damaged_program_causes_no_panic() {
    let (whole, folder) = (fs::read("/bin/sh").unwrap(), tempfile::tempdir().unwrap());
    let (path, mut random) = (folder.path().join("damaged"), Seed(1).random());
    let mut rules = 0;
    for _ in 0..40 {
        let mut bytes = whole[..whole.len() >> u8::from(random.chance(1, 10))].to_vec();
        // Headers and symbols stand near the two ends.
        for length in [4_096, bytes.len()].repeat(20) {
            let at = random.below(length as u64) as usize;
            let at = if random.chance(1, 2) { at } else { bytes.len() - 1 - at };
            bytes[at] = [0, 0xff, random.bits() as u8][at % 3];
        }
        fs::write(&path, bytes).unwrap();
        let Some(mut binary) = Binary::open(&path) else { continue };
        Functions::of(&mut binary).own().for_each(|it| drop(it.scope()));
        let mut frames = Frames::of(&mut binary);
        let addresses = (0..whole.len() as u64).step_by(512).filter_map(|it| binary.address_of(it));
        rules += addresses.filter_map(|it| frames.rule(it)).count();
    }
    assert!(rules > 0, "no damaged copy was read at all");
}
