//! Volumes, binds, configs and secrets of a service. A run never writes to the user's files.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::inputs::named_files;
use super::products::KAFKA;
use super::selection::Kind;
use super::service::Service;
use super::toml::{list, quoted};
use super::variables::free_name;
use super::words::{base_name, has_word, is_listed};
use super::yaml::{is_on, items, scalar};

/// Words in the path of a folder that a server fills, and words that say the opposite.
const DATA_WORDS: &str =
    "data datalog pgdata db configdb lib log logs storage store bitnami mnesia wal";
const INPUT_WORDS: &str = "etc conf config initdb scripts certs secrets plugins import";

/// Endings of files that a server only reads at its first start.
const INPUT_ENDINGS: &str =
    "conf cfg cnf ini yml yaml toml xml hcl properties sh js py sql pem key crt";

/// Files of this machine that only set the time zone.
const TIME_ZONE_FILES: &str = "/etc/localtime /etc/timezone";

impl Service<'_> {
    pub(super) fn mounts(&mut self) {
        let mut volumes = Vec::new();
        let without_options = |it| scalar(it).split(':').next().unwrap_or_default().to_owned();
        let mut tmpfs: Vec<_> = items(&self.keys["tmpfs"]).iter().map(without_options).collect();
        let mounts = items(&self.keys["volumes"]);
        if items(&self.keys["tmpfs"]).iter().any(|it| scalar(it).contains(':'))
            || mounts.iter().any(|it| it["tmpfs"].is_object())
        {
            self.note("the size and other options of a tmpfs are ignored");
        }
        for (at, mount) in mounts.iter().enumerate() {
            let (source, target) = (scalar(&mount["source"]), scalar(&mount["target"]));
            if mounts[at + 1..].iter().any(|it| it["target"] == target) {
                continue;
            }
            if is_listed(TIME_ZONE_FILES, target) {
                self.note("keeps the time zone of its image");
                continue;
            }
            if base_name(target) == "docker.sock" && self.member.survey.is_known_server() {
                self.note(match self.member.survey.product {
                    // Some of its images ask the engine for their port.
                    Some(KAFKA) => {
                        "runs without the engine's socket, so it needs its advertised listeners"
                    }
                    _ => "runs without the engine's socket",
                });
                continue;
            }
            let kind = self.kind_of(mount);
            if matches!(kind, Ok(Mount::Volume)) {
                self.warn_of_volume(mount);
            }
            match kind {
                Ok(Mount::Volume) if self.users(mount).0 > 1 => self.share(target, source),
                Ok(Mount::Volume) => volumes.push(target.to_owned()),
                Ok(Mount::Memory) => tmpfs.push(target.to_owned()),
                Ok(Mount::Copy) => self.copy("copy", target, source),
                Err(reason) => self.refuse(&["volumes", target], reason),
            }
        }
        for (key, paths) in [("volumes", volumes), ("tmpfs", tmpfs)] {
            if !paths.is_empty() {
                self.container += &format!("{key} = {}\n", list(&paths));
            }
        }
        self.files("configs", "/", "copy");
        self.files("secrets", "/run/secrets", "secrets");
    }

    fn warn_of_volume(&mut self, mount: &Value) {
        let (source, target) = (scalar(&mount["source"]), scalar(&mount["target"]));
        if is_on(&mount["volume"]["nocopy"]) {
            self.note("`nocopy` is ignored");
        }
        if self.config.resolved["volumes"][source]["driver"]
            .as_str()
            .is_some_and(|it| it != "local")
        {
            self.note("the `driver` of a volume is ignored");
        }
        let mut all = self.layout.members.iter().flat_map(|it| items(&it.survey.keys["volumes"]));
        let is_inside = all.any(|it| {
            it["type"] == "bind"
                && it["source"] != source
                && Path::new(source).starts_with(scalar(&it["source"]))
        });
        let is_repeated = self.users(mount).0 == 1
            && items(&self.keys["volumes"])
                .iter()
                .any(|it| it["source"] == source && it["target"] != target);
        if is_inside || is_repeated {
            self.note(&format!("{target} is apart from the other mount that has its files"));
        }
    }

    /// Number of containers that mount the same source, and the kinds of those that may write.
    fn users(&self, mount: &Value) -> (u64, Vec<Kind>) {
        let (mut count, mut writers) = (0_u64, Vec::new());
        for member in &self.layout.members {
            if let Some(own) = member.survey.mount_of(&mount["source"]) {
                count = count.saturating_add(member.survey.replicas);
                writers.extend((!is_on(&own["read_only"])).then_some(member.kind));
            }
        }
        (count, writers)
    }

    fn kind_of(&mut self, mount: &Value) -> Result<Mount, &'static str> {
        let source = scalar(&mount["source"]);
        let volume = &self.config.resolved["volumes"][source];
        match scalar(&mount["type"]) {
            "tmpfs" => Ok(Mount::Memory),
            "bind"
                if source.ends_with(".sock")
                    || is_listed("/ /run /var/run", source)
                    || ["/dev", "/proc", "/sys"]
                        .iter()
                        .any(|it| Path::new(source).starts_with(it)) =>
            {
                Err("nodes get no sockets or devices of this machine")
            }
            "bind" => Ok(self.kind_of_bind(mount)),
            "volume" if !mount["volume"]["subpath"].is_null() => Err("mount the whole volume"),
            "volume" => {
                let is_external = is_on(&volume["external"]) || volume["external"].is_object();
                if is_external || !volume["driver_opts"].is_null() {
                    self.note("each run has new volumes, without `external` and `driver_opts`");
                }
                Ok(Mount::Volume)
            }
            _ => Err("system.toml has no mount of this type"),
        }
    }

    fn kind_of_bind(&mut self, mount: &Value) -> Mount {
        let (source, target) = (Path::new(scalar(&mount["source"])), scalar(&mount["target"]));
        let (users, writers) = self.users(mount);
        let is_file = match source.exists() {
            true => !source.is_dir(),
            false => base_name(target).contains('.') && !target.ends_with(".d"),
        };
        if is_file || writers.is_empty() {
            return Mount::Copy;
        }
        let is_content = |it: std::fs::DirEntry| {
            !is_listed(".gitkeep .gitignore .keep", &it.file_name().to_string_lossy())
        };
        let has_content = source.read_dir().is_ok_and(|it| it.flatten().any(is_content));
        let is_data = has_word(target, DATA_WORDS) && !has_word(target, INPUT_WORDS);
        if has_content && !is_data {
            let guess = match users > 1 && writers.contains(&Kind::Job) {
                true => "is a copy, without what a job writes there; else list it in `shared`",
                false => "is a copy of your folder; if it holds old data, list it in `volumes`",
            };
            self.found.guess(self.name, &format!("{target} {guess}"));
            return Mount::Copy;
        }
        if has_content || !is_data {
            let guess = format!("{target} is new for each run; for your files, list it in `copy`");
            self.found.guess(self.name, &guess);
        }
        for file in named_files(mount, &self.member.survey.settings) {
            let inner = Path::new(target).join(&file).display().to_string();
            if is_listed(INPUT_ENDINGS, inner.rsplit('.').next().unwrap_or_default())
                // Redis Cluster keeps its state in such a file.
                && !base_name(&inner).starts_with("nodes")
                && items(&self.keys["volumes"]).iter().all(|it| it["target"] != inner)
            {
                self.copy("copy", &inner, &source.join(file).to_string_lossy());
            }
        }
        Mount::Volume
    }

    fn share(&mut self, target: &str, source: &str) {
        let shared = &mut self.found.shared;
        let name = base_name(source).replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        let name = free_name(name.trim_start_matches('-'), '-', &|name| {
            name.is_empty() || shared.iter().any(|it| it.1 == name && it.0 != source)
        });
        self.container += &format!("shared.{} = \"{name}\"\n", quoted(target));
        shared.push((source.into(), name));
        self.note("a shared volume is writable for all, and gets no disk faults if nodes share it");
    }

    /// Translates `configs` or `secrets`, whose relative targets are in `folder`.
    fn files(&mut self, kind: &str, folder: &str, table: &str) {
        for file in items(&self.keys[kind]) {
            if ["uid", "gid", "mode"].iter().any(|it| !file[it].is_null()) {
                self.note(&format!("`uid`, `gid` and `mode` of `{kind}` are ignored"));
            }
            let name = scalar(&file["source"]);
            let target = Path::new(folder).join(file["target"].as_str().unwrap_or(name));
            let (target, path) = (target.display().to_string(), [kind, name]);
            let source = &self.config.resolved[kind][name];
            let content = self.config.written[kind][name]["content"].as_str();
            let text = match (source["file"].as_str(), source["environment"].as_str(), content) {
                (Some(file), ..) => {
                    self.copy(table, &target, file);
                    continue;
                }
                (_, Some(variable), _) => {
                    self.found.variables.passed(variable, &self.config.place(self.name, &path))
                }
                (.., Some(content)) if kind == "configs" => {
                    let text = self.text(&path, content);
                    self.template(&path, &text)
                }
                _ => {
                    self.refuse(&path, "it is external; give it a `file`");
                    continue;
                }
            };
            self.container += &format!("texts.{} = {}\n", quoted(&target), quoted(&text));
        }
    }

    /// The folder only refers to the source, which may hold secrets.
    fn copy(&mut self, table: &str, target: &str, source: &str) {
        if !Path::new(source).exists() {
            self.note(&format!("the source of {target} is missing; create it before a run"));
        }
        let here = std::env::current_dir().unwrap_or_default();
        let inner = Path::new(source).strip_prefix(here);
        let source = inner.map_or_else(|_| PathBuf::from(source), |it| Path::new("..").join(it));
        self.container +=
            &format!("{table}.{} = {}\n", quoted(target), quoted(&source.to_string_lossy()));
    }
}

enum Mount {
    Volume,
    Memory,
    Copy,
}
