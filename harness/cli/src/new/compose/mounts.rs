//! Volumes, binds, configs and secrets of a service. A run never writes to the user's files.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::config::{items, scalar};
use super::group::{list, quoted};
use super::service::Service;
use super::text::Text;

impl Service<'_> {
    pub(super) fn mounts(&mut self) {
        let mut volumes = Vec::new();
        let without_options = |it| scalar(it).split(':').next().unwrap_or_default().to_owned();
        let mut tmpfs: Vec<_> = items(&self.keys["tmpfs"]).iter().map(without_options).collect();
        for mount in items(&self.keys["volumes"]) {
            let (source, target) = (scalar(&mount["source"]), scalar(&mount["target"]));
            match self.kind_of(mount, &source) {
                Ok(Mount::Volume) => volumes.push(target),
                Ok(Mount::Memory) => tmpfs.push(target),
                Ok(Mount::Copy) => self.copy("copy", &target, &source),
                Err(reason) => self.refuse(&["volumes", &target], reason),
            }
        }
        for (key, paths) in [("volumes", volumes), ("tmpfs", tmpfs)] {
            if !paths.is_empty() {
                self.group.settings += &format!("{key} = {}\n", list(&paths));
            }
        }
        self.files("configs", "/", "copy");
        self.files("secrets", "/run/secrets", "secrets");
    }

    fn kind_of(&self, mount: &Value, source: &str) -> Result<Mount, &'static str> {
        let (path, volume) = (Path::new(source), &self.config.resolved["volumes"][source]);
        let uses = |keys: &Value| items(&keys["volumes"]).iter().any(|it| it["source"] == source);
        let users = self.services.iter().filter(|(_, keys)| uses(keys)).count();
        let is_shared = !source.is_empty() && (users > 1 || self.group.nodes > 1);
        match mount["type"].as_str() {
            Some("tmpfs") => Ok(Mount::Memory),
            Some("bind")
                if source.ends_with(".sock")
                    || source == "/"
                    || ["/dev", "/proc", "/sys"].iter().any(|it| path.starts_with(it)) =>
            {
                Err("nodes get no sockets or devices of this machine")
            }
            Some("bind") if mount["read_only"] == true && !path.exists() => {
                Err("its source does not exist")
            }
            Some("bind") if mount["read_only"] == true || path.is_file() => Ok(Mount::Copy),
            Some("bind") if path.read_dir().map_or(path.exists(), |mut it| it.next().is_some()) => {
                Err(
                    "a writable folder with content; add :ro for a copy, or use a volume for new data",
                )
            }
            Some("volume") if volume["external"] == true || !volume["driver_opts"].is_null() => {
                Err("each run needs new data; use a plain volume")
            }
            Some("bind" | "volume") if is_shared => Err("nodes cannot share a writable folder"),
            Some("bind" | "volume") => Ok(Mount::Volume),
            _ => Err("system.toml has no mount of this type"),
        }
    }

    /// Translates `configs` or `secrets`, whose relative targets are in `folder`.
    fn files(&mut self, kind: &str, folder: &str, table: &str) {
        for file in items(&self.keys[kind]) {
            let name = scalar(&file["source"]);
            let target = Path::new(folder).join(file["target"].as_str().unwrap_or(&name));
            let (target, path) = (target.display().to_string(), [kind, &name]);
            let source = &self.config.resolved[kind][&name];
            let content = self.config.written[kind][&name]["content"].as_str();
            let text = match (source["file"].as_str(), source["environment"].as_str(), content) {
                (Some(file), ..) => {
                    self.copy(table, &target, file);
                    continue;
                }
                (_, Some(variable), _) => {
                    self.found.variables.passed(variable, &self.config.place(self.name, &path))
                }
                (.., Some(content)) if kind == "configs" => {
                    self.template(&path, Text::parse(content))
                }
                _ => {
                    self.refuse(&path, "it is external; give it a `file`");
                    continue;
                }
            };
            self.group.texts += &format!("texts.{} = {}\n", quoted(&target), quoted(&text));
        }
    }

    /// The folder only refers to the source, which may hold secrets.
    fn copy(&mut self, table: &str, target: &str, source: &str) {
        let here = std::env::current_dir().unwrap_or_default();
        let inner = Path::new(source).strip_prefix(here);
        let source = inner.map_or_else(|_| PathBuf::from(source), |it| Path::new("..").join(it));
        self.group.settings +=
            &format!("{table}.{} = {}\n", quoted(target), quoted(&source.to_string_lossy()));
    }
}

enum Mount {
    Volume,
    Memory,
    Copy,
}
