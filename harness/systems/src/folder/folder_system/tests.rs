//! Tests of a system that a folder describes.

use tribunal_history::{BugSet, Promise, Schedule, Seed};

use super::*;

const SHOP: &str = r#"
name = "shop"
image = "shop:2"
workloads = ["register"]
[ports]
http = 80
[options]
weak = 0
[[process]]
program = "shop-server"
args = ["{listen.http}"]
[client]
port = "http"
speaks = "redis"
[[claim]]
options = { weak = 0 }
promise = "linearizable"
[[claim]]
promise = "nothing-invented"
"#;

fn system(text: &str, here: &Path) -> FolderSystem {
    let described = super::super::description::parse("s.toml".as_ref(), text).unwrap();
    FolderSystem::new(described, here.into(), None)
}

fn plan(cluster: &str, options: &[(&str, &str)]) -> Plan {
    let options = options.iter().map(|(name, value)| ((*name).into(), (*value).into()));
    Plan {
        tribunal_plan: Plan::VERSION,
        system: "shop".into(),
        options: options.collect(),
        bugs: BugSet::default(),
        workload: "register".into(),
        nemesis: "none".into(),
        cluster: cluster.into(),
        nodes: 3,
        concurrency: 1,
        rate: 1,
        time_limit: Nanos::from_secs(1),
        operation_timeout: Nanos::from_secs(1),
        recovery_limit: Nanos::from_secs(1),
        seed: Seed(1),
        schedule: Schedule::default(),
        system_digest: None,
        mix: None,
        strict_claim: false,
        script: None,
    }
}

#[test]
fn a_plan_alone_needs_the_programs_of_all_own_faults() {
    let fault = "[[fault]]\nname = 'rare'\nstart = ['absent-program']\n";
    let shop = system(&format!("{}\n{fault}", SHOP.replace("shop-server", "sh")), "/".as_ref());
    assert_eq!(shop.missing_program(&plan("process", &[])).as_deref(), Some("absent-program"));
    assert_eq!(shop.missing_program_with(&plan("process", &[]), &[]), None);
}

#[test]
fn programs_of_an_image_need_not_be_on_this_machine() {
    let shop = system(SHOP, "/".as_ref());
    assert_eq!(shop.missing_program(&plan("process", &[])).as_deref(), Some("shop-server"));
    assert_eq!(shop.missing_program(&plan("docker", &[])), None);
    let started = |cluster: &str, program: &str| {
        let shop = system(&SHOP.replace("shop-server", program), "/home/shop".as_ref());
        let context = example_context(&shop.described.ports, 3);
        (shop.spec(&plan(cluster, &[])))(&context).program.display().to_string()
    };
    assert!(started("process", "sh").ends_with("/sh"), "found in PATH of this machine");
    assert_eq!(started("docker", "sh"), "sh", "found by the container");
    assert_eq!(shop.missing_program(&plan("ssh", &[])), None);
    assert_eq!(started("ssh", "sh"), "sh", "found by the host");
    assert_eq!(started("ssh", "./start.sh"), "system/./start.sh");
    assert_eq!(started("docker", "/bin/sh"), "/bin/sh");
    assert_eq!(started("docker", "./start.sh"), "/system/./start.sh");
}

#[test]
fn hosts_get_the_folder_and_the_named_files_of_its_neighbours() {
    let root = tempfile::tempdir().unwrap();
    for name in ["shop/a", "other/b", "other/c", ".keys/d"] {
        let path = root.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, "").unwrap();
    }
    let names = |argument: &str| -> Vec<String> {
        let shop = system(&SHOP.replace("{listen.http}", argument), &root.path().join("shop"));
        let shop = FolderSystem { digest: Some(Digest(1)), ..shop };
        let files = shop.uploads(&plan("ssh", &[])).unwrap();
        files.iter().map(|(_, name)| name.display().to_string()).collect()
    };
    assert!(names("plain").is_empty());
    assert_eq!(names("{here}/../other/b"), ["system/a", "other/b"]);
    assert_eq!(names("{here}/../.keys/d"), ["system/a"]);
}

#[test]
fn containers_get_the_folder_if_their_programs_need_it() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("start.sh"), "").unwrap();
    let files = |text: &str| system(text, folder.path()).image().unwrap().files;
    assert!(files(SHOP).is_empty());
    let copied = vec![(folder.path().join("start.sh"), PathBuf::from("/system/start.sh"))];
    assert_eq!(files(&SHOP.replace("{listen.http}", "{here}/start.sh")), copied);
    assert_eq!(files(&SHOP.replace("shop-server", "./start.sh")), copied);
}

#[test]
fn a_claim_can_depend_on_options() {
    let shop = system(SHOP, "/".as_ref());
    let promises = |options: &[(&str, &str)]| {
        let claim = shop.claim_of(&plan("docker", options));
        claim.rungs.iter().map(|level| level.promise).collect::<Vec<_>>()
    };
    assert_eq!(promises(&[]), [Promise::Linearizable, Promise::NothingInvented]);
    assert_eq!(promises(&[("weak", "1")]), [Promise::NothingInvented]);
    let text = SHOP.replace("{ weak = 0 }", "{ week = 0 }");
    let error = super::super::description::parse("s.toml".as_ref(), &text).unwrap_err();
    assert!(error.message.contains("the option 'week'"), "{error}");
}

#[test]
fn mutated_descriptions_give_commands_or_an_error_with_its_line() {
    let existing = "name = \"a\"\nworkloads = [\"register\"]\n[client]\nspeaks = \"redis\"\n\
            [[node]]\naddress = \"127.0.0.1:6379\"\nkill = [\"a\", \"b\"]\nstart = [\"c\"]\n\
            [[workload]]\nname = \"w\"\nobject = \"register\"\noperations = 50\n\
            functions = { read = 9, write = 1 }\n";
    let read = |name| {
        let systems = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../systems");
        let text = std::fs::read_to_string(systems.join(name).join("system.toml")).unwrap();
        text.lines().filter(|line| !line.starts_with('#')).flat_map(|it| [it, "\n"]).collect()
    };
    let examples: [String; 5] =
        [SHOP.into(), existing.into(), read("zookeeper"), read("nats"), read("patroni")];
    crate::mutator::mutate_text(&examples, 500, |text| {
        let parsed = super::super::description::parse("s.toml".as_ref(), text);
        let Ok(described) = parsed.inspect_err(|error| {
            assert!(error.line <= Some(text.lines().count() + 1) && !error.help.is_empty());
        }) else {
            return false;
        };
        let plan = Plan { nodes: described.nodes.default, ..plan("process", &[]) };
        let system = FolderSystem::new(described, "/nowhere".into(), None);
        assert!(!system.commands(&plan).is_empty());
        system.spec(&plan)(&example_context(&system.described.ports, plan.nodes));
        true
    });
}
