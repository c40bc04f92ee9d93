//! Comparison of the default model with ext4 on a loop device, whose cut is a copy of its image.

use crate::rig::{MountPoint, Rig, need, shell};

const BEFORE: &str = "printf old > f; printf o > o; sync f o .";
const READ: &str = "cat f || printf none";

/// Scripts, with the content of `f` after the harshest cut of the model.
const CASES: &[(&str, &str)] = &[
    ("printf new | dd of=f conv=notrunc", "old"),
    ("printf new | dd of=f conv=notrunc,fdatasync", "new"),
    ("printf new > t; mv t f; sync .", "new"),
    ("printf new > t; sync t; mv t f", "old"),
    ("printf new > t; sync t; mv t f; sync .", "new"),
    ("printf new > t; sync t; mv t f; printf x >> o; sync o", "new"),
    ("printf new > t; sync t; mv t f; printf x | dd of=o conv=notrunc,fdatasync", "old"),
    ("rm f", "old"),
    ("rm f; printf x >> o; sync o", "none"),
    ("rm f; printf new > f; sync f", "new"),
    ("rm f; printf new > f; sync .", ""),
    ("rm f; mkdir d; ln -s d/t f; printf new > d/t; sync d/t", "new"),
    ("truncate -s 1 f; printf x >> o; sync o", "o"),
    ("printf new > f", "old"),
    ("printf new > f; printf x >> o; sync o", "new"),
    ("{ sync f; printf new; } > f; printf x >> o; sync o", "new"),
    ("rm f; fallocate -l 3 f; printf new | dd of=f conv=notrunc; sync .", "\0\0\0"),
    ("printf new >> f; sync .", "old\0\0\0"),
    ("printf %-4096s new > t; dd if=t of=f bs=4096 oflag=direct conv=notrunc; sync .", "new"),
];

#[test]
fn the_default_model_is_no_harsher_than_ext4() {
    for (script, expected) in CASES {
        let Some(rig) = Rig::new() else { return };
        let latest = rig.run(&format!("{BEFORE}; {script}; {READ}"));
        rig.restart(true);
        assert_eq!(rig.run(READ), *expected, "{script}");

        // A sync of the whole machine makes ext4 keep more, so a difference must repeat.
        let mut kept = Vec::new();
        loop {
            let Some(content) = cut_ext4(&rig, script) else { return };
            if content == *expected || *expected == latest {
                break;
            }
            kept.push(content);
            assert!(kept.len() < 3, "ext4 keeps {kept:?} after {script}");
        }
    }
}

fn cut_ext4(rig: &Rig, script: &str) -> Option<String> {
    let top = rig.top.path();
    let _in_memory = MountPoint(top.join("images"));
    let prepare = "mkdir -p images; mount -t tmpfs none images; cd images; mkdir live after
        truncate -s 16M image; mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=1 image
        mount -o loop,commit=600 image live";
    need("ext4 on a loop device", shell(top, prepare))?;
    let cut = "cd ..; cp image copy; mount -o loop copy after; cd after";
    Some(shell(top, &format!("cd images/live; {BEFORE}; {script}; {cut}; {READ}")).unwrap())
}
