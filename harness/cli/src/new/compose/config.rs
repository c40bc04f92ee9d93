//! A Compose project. Tribunal reads it without the program Compose, whose older versions refuse
//! newer keys, and cannot tell the values of env files from those of the Compose file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};

use super::environment::Environment;
use super::lines::find_key;
use super::loader::{Loader, read_env_file, wrong_file};
use super::long_forms::LongForms;
use super::text::{Text, WORD_END};
use super::volumes_from;
use super::yaml::{entries, is_on, items, scalar};
use crate::exit::Failure;

/// Content of the Compose files. It holds secrets, so it is never printed or stored.
pub(super) struct Config {
    /// Name of the project, which the names of its images and containers begin with.
    pub(super) name: String,
    /// Character that follows this name in the name of a built image.
    pub(super) image_separator: char,
    pub(super) folder: PathBuf,
    pub(super) environment: Environment,
    /// The project in long forms, with variables in commands, `environment` and configs.
    pub(super) written: Value,
    /// The same. Services after [`Config::resolve`] have the values of variables and env files.
    pub(super) resolved: Value,
    /// Paths and texts of the files.
    pub(super) files: Vec<(PathBuf, String)>,
}

impl Config {
    pub(super) fn read(paths: &[PathBuf], mut environment: Environment) -> Result<Config, Failure> {
        let here = std::env::current_dir().unwrap_or_default();
        let mut folder =
            LongForms { environment: &environment, folder: &here.join(&paths[0]) }.path("");
        folder.pop();
        // People start Compose in the project's folder.
        environment.values.insert("PWD".into(), folder.to_string_lossy().into());
        if folder.join(".env").is_file() {
            for (name, value) in read_env_file(&folder.join(".env"), &environment, false)? {
                environment.values.entry(name).or_insert(value);
            }
        }
        let load = |environment| {
            let mut loader = Loader { environment, files: Vec::new(), included: BTreeMap::new() };
            loader.project(paths, &folder, 0).map(|project| (project, loader))
        };
        // The files can both give the project's name and use it, so they are read twice.
        let named = environment.expand(scalar(&load(environment.clone())?.0["name"]));
        let name = [
            environment.values.get("COMPOSE_PROJECT_NAME").cloned(),
            Some(named.map_err(|it| wrong_file(format!("{}: `name`: {it}", paths[0].display())))?),
            folder.file_name().map(|it| it.to_string_lossy().into()),
        ];
        let mut name = name.into_iter().flatten().find(|it| !it.is_empty()).unwrap_or_default();
        name.retain(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        let name = name.trim_start_matches(['-', '_']).to_ascii_lowercase();
        environment.values.insert("COMPOSE_PROJECT_NAME".into(), name.clone());
        let (mut written, Loader { environment, files, .. }) = load(environment)?;
        volumes_from::expand(&mut written["services"])
            .map_err(|it| wrong_file(format!("`volumes_from` of {it}: it has too many mounts")))?;
        Ok(Config {
            name,
            image_separator: '-',
            folder,
            environment,
            resolved: written.clone(),
            written,
            files,
        })
    }

    /// File beside the first one that Compose reads by default, if the user did not name it.
    pub(super) fn unread_override(&self) -> Option<PathBuf> {
        let paths = ["override.yml", "override.yaml"].map(|it| self.files[0].0.with_extension(it));
        let is_read =
            |path: &Path| self.files.iter().any(|it| it.0.file_name() == path.file_name());
        paths.into_iter().find(|it| it.is_file() && !is_read(it))
    }

    /// Names of all services, in the order of the files.
    pub(super) fn service_names(&self) -> Vec<String> {
        let services = entries(&self.written["services"]);
        let mut names: Vec<String> = services.iter().map(|it| it.0.into()).collect();
        names.sort_by_cached_key(|name| {
            let found = self.files.iter().map(|it| find_key(&it.1, &["services", name]));
            found.enumerate().find(|(_, (depth, _))| *depth == 2)
        });
        names
    }

    /// Gives a service its values, and the dependencies that its links imply.
    pub(super) fn resolve(&mut self, name: &str) -> Result<(), Failure> {
        let written = &self.written["services"][name];
        let mut keys = written.clone();
        let expand = |key, value: &Value| {
            let text = Text::parse(scalar(value), &self.environment);
            text.map(|it| it.present_value()).map_err(|it| self.wrong(name, &[key], it))
        };
        let words = |key, value: &Value| match value {
            Value::Null => Ok(Value::Null),
            Value::Array(list) => list.iter().map(|it| expand(key, it)).collect(),
            line => expand(key, line).map(|it| {
                Text::literal(&it).into_words().plain.split_terminator(WORD_END).collect()
            }),
        };
        for key in ["entrypoint", "command"] {
            keys[key] = words(key, &written[key])?;
        }
        keys["healthcheck"]["test"] = words("healthcheck", &written["healthcheck"]["test"])?;
        let mut variables = Map::new();
        for file in items(&written["env_file"]) {
            let path = Path::new(scalar(&file["path"]));
            if file["required"] != "false" || path.exists() {
                let read = read_env_file(path, &self.environment, file["format"] == "raw")?;
                variables.extend(read.into_iter().map(|(name, value)| (name, value.into())));
            }
        }
        for (name, value) in entries(&written["environment"]) {
            let value = match value {
                Value::Null => self.environment.values.get(name).cloned(),
                text => Some(expand("environment", text)?),
            };
            variables.insert(name.into(), value.into());
        }
        keys["environment"] = variables.into();
        for mount in keys.get_mut("volumes").and_then(Value::as_array_mut).into_iter().flatten() {
            if let Some(first) = self.first_key_of_volume(scalar(&mount["source"])) {
                mount["source"] = first.into();
            }
        }
        for other in items(&written["links"]).iter().filter_map(|it| scalar(it).split(':').next()) {
            if keys["depends_on"][other].is_null() {
                keys["depends_on"][other] = json!({});
            }
        }
        if scalar(&keys["image"]).is_empty() && keys["build"].is_null() {
            return Err(self.wrong(name, &["image"], "a service needs `image` or `build`"));
        }
        self.resolved["services"][name] = keys;
        Ok(())
    }

    /// Several keys of `volumes` can name one volume of the engine.
    fn first_key_of_volume(&self, key: &str) -> Option<&str> {
        let volumes = &self.written["volumes"];
        let name = |key: &str| {
            let keys = &volumes[key];
            let named = keys["name"].as_str().or(keys["external"]["name"].as_str());
            let named = named.or(is_on(&keys["external"]).then_some(key));
            named.map_or_else(|| format!("{}_{key}", self.name), String::from)
        };
        let own = name(key);
        entries(volumes).into_iter().map(|it| it.0).find(|it| name(it) == own)
    }

    /// `FILE:LINE` of a key of a service, or of the nearest key around it.
    pub(super) fn place(&self, service: &str, keys: &[&str]) -> String {
        let keys = [&["services", service], keys].concat();
        let found = self.files.iter().map(|(path, text)| (path, find_key(text, &keys)));
        let best = found.max_by_key(|(_, (depth, _))| *depth);
        best.map_or_else(String::new, |(path, (_, line))| format!("{}:{line}", path.display()))
    }

    /// Line of an error about a key of a service.
    pub(super) fn problem(&self, service: &str, keys: &[&str], reason: &str) -> String {
        format!("{}: `{}` of {service}: {reason}", self.place(service, keys), keys.join(": "))
    }

    pub(super) fn wrong(&self, service: &str, keys: &[&str], reason: &str) -> Failure {
        wrong_file(self.problem(service, keys, reason))
    }
}
