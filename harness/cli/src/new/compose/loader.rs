//! Joins Compose files: overrides, `extends` and `include`.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::environment::Environment;
use super::lines::find_key;
use super::long_forms::{LongForms, as_map, one_or_more};
use super::words::is_listed;
use super::yaml::{self, REPLACES, entries, items, scalar};
use crate::exit::{Exit, Failure};

/// Maximum size of a file.
const BYTES_MAX: u64 = 4 << 20;

/// Maximum number of times that a project reads a Compose file.
const READS_MAX: usize = 500;

/// Maximum number of services in a file.
const SERVICES_MAX: usize = 500;

/// Longest chain of `extends` or `include`.
const CHAIN_MAX: usize = 16;

const TOP_KEYS: &str = "version name include services networks volumes configs secrets models";

/// Reader of the files of one project.
pub(super) struct Loader {
    pub(super) environment: Environment,
    /// Paths and texts of the files so far.
    pub(super) files: Vec<(PathBuf, String)>,
    /// Variables that only the env files of included projects set.
    pub(super) included: BTreeMap<String, String>,
}

impl Loader {
    /// Project of these files, of which each overrides the earlier ones.
    pub(super) fn project(
        &mut self,
        paths: &[PathBuf],
        folder: &Path,
        depth: usize,
    ) -> Result<Value, Failure> {
        let mut project = json!({"services": {}});
        for path in paths {
            let file = self.files.len();
            for mut document in self.documents(path)? {
                for entry in items(&document["include"]) {
                    merge(&mut project, self.include(entry, file, folder, depth)?, "");
                }
                let services = document["services"].clone();
                for (name, _) in entries(&services) {
                    document["services"][name] = self.service(&services, name, file, folder, 0)?;
                }
                let forms = LongForms { environment: &self.environment, folder };
                for kind in ["networks", "volumes", "configs", "secrets"] {
                    for (name, keys) in entries(&document[kind].clone()) {
                        let mut keys = as_map(keys, "name");
                        let content = keys["content"].take();
                        let keys = forms.expanded(&keys);
                        let keys = keys.map_err(|it| self.wrong(file, &[kind, name], &it))?;
                        document[kind][name] = forms.located(&keys, "file");
                        document[kind][name]["content"] = content;
                    }
                }
                merge(&mut project, document, "");
            }
        }
        Ok(project)
    }

    /// Maps at the top of a file.
    fn documents(&mut self, path: &Path) -> Result<Vec<Value>, Failure> {
        let text = read_text(path).map_err(|error| {
            let message = format!("cannot read {}: {error}", path.display());
            Failure::new(Exit::Usage, message, "give the path of a Compose file")
        })?;
        let mut documents = yaml::parse(&text).map_err(|it| {
            wrong_line(path, it.marker().line(), &with_no_break_space(it.info(), &text))
        })?;
        let file = self.files.len();
        self.files.push((path.into(), text));
        if file >= READS_MAX {
            return Err(wrong_line(path, 1, &format!("a project has at most {READS_MAX} files")));
        }
        documents.retain(|it| !it.is_null());
        for document in &mut documents {
            if !document.is_object() {
                return Err(wrong_line(path, 1, "a Compose file is a map with the key `services`"));
            }
            // The first format had the services at the top.
            let is_service = |it: &Value| it["image"].is_string() || it["build"].is_string();
            if entries(document).iter().all(|it| !it.0.starts_with("x-") && is_service(it.1)) {
                *document = json!({"services": document});
            }
            let is_known = |key: &str| is_listed(TOP_KEYS, key) || key.starts_with("x-");
            if let Some((key, _)) = entries(document).into_iter().find(|it| !is_known(it.0)) {
                return Err(self.wrong(file, &[key], "a Compose file has no such key at its top"));
            }
            let services = &document["services"];
            if services.as_object().map_or(!services.is_null(), |it| it.len() > SERVICES_MAX) {
                let reason = format!("it must be a map of at most {SERVICES_MAX} services");
                return Err(self.wrong(file, &["services"], &reason));
            }
        }
        Ok(documents)
    }

    /// Long form of a service, with the keys of the service that it extends.
    fn service(
        &mut self,
        services: &Value,
        name: &str,
        file: usize,
        folder: &Path,
        depth: usize,
    ) -> Result<Value, Failure> {
        let Some(mut keys) = services[name].as_object().cloned() else {
            return Err(self.wrong(file, &["services", name], "it is missing, or is no map"));
        };
        let forms = LongForms { environment: &self.environment, folder };
        for (key, value) in &mut keys {
            let long = forms.of(key, value);
            *value = long.map_err(|it| self.wrong(file, &["services", name, key], &it))?;
        }
        let Some(extends) = keys.remove("extends") else { return Ok(keys.into()) };
        if depth >= CHAIN_MAX {
            return Err(self.wrong(file, &["services", name, "extends"], "it forms a cycle"));
        }
        let other = scalar(&extends["service"]);
        let mut base = match extends["file"].as_str().map(Path::new) {
            Some(path) => {
                let (file, folder) = (self.files.len(), path.parent().unwrap_or(folder));
                let document = self.documents(path)?.pop().unwrap_or_default();
                self.service(&document["services"], other, file, folder, depth + 1)?
            }
            None => self.service(services, other, file, folder, depth + 1)?,
        };
        merge(&mut base, keys.into(), "");
        Ok(base)
    }

    fn include(
        &mut self,
        entry: &Value,
        file: usize,
        folder: &Path,
        depth: usize,
    ) -> Result<Value, Failure> {
        let forms = LongForms { environment: &self.environment, folder };
        let entry = forms.expanded(&as_map(entry, "path"));
        let entry = entry.map_err(|it| self.wrong(file, &["include"], &it))?;
        let [paths, mut env_files, mut folders] =
            ["path", "env_file", "project_directory"].map(|key| {
                one_or_more(&entry[key]).iter().map(|it| forms.path(scalar(it))).collect::<Vec<_>>()
            });
        let Some(first) = paths.first().filter(|_| depth < CHAIN_MAX) else {
            return Err(self.wrong(file, &["include"], "it has no path, or forms a cycle"));
        };
        let folder = folders.pop().unwrap_or_else(|| first.with_file_name(""));
        if env_files.is_empty() {
            env_files.extend(Some(folder.join(".env")).filter(|it| it.is_file()));
        }
        let mut own = BTreeMap::new();
        for path in env_files {
            own.extend(read_env_file(&path, &self.environment, false)?);
        }
        for (name, value) in own {
            if self.included.get(&name).is_some_and(|it| *it != value) {
                let reason = format!("two included projects give {name} different values");
                return Err(self.wrong(file, &["include"], &reason));
            }
            self.environment.values.entry(name).or_insert_with_key(|name| {
                self.included.insert(name.clone(), value.clone());
                value
            });
        }
        let mut project = self.project(&paths, &folder, depth + 1)?;
        project["name"].take();
        Ok(project)
    }

    fn wrong(&self, file: usize, keys: &[&str], reason: &str) -> Failure {
        let (path, text) = &self.files[file];
        let reason = with_no_break_space(&format!("`{}`: {reason}", keys.join(": ")), text);
        wrong_line(path, find_key(text, keys).1, &reason)
    }
}

/// Adds the first line of `text` that has a no-break space, which YAML takes for a letter. That
/// changes the structure, so the error may be at another line.
fn with_no_break_space(reason: &str, text: &str) -> String {
    let has_one = |line: &str| line.split('#').next().is_some_and(|it| it.contains('\u{a0}'));
    match text.lines().position(has_one) {
        Some(at) => format!("{reason}; line {} has a no-break space (U+00A0)", at + 1),
        None => reason.to_owned(),
    }
}

fn wrong_line(path: &Path, line: usize, reason: &str) -> Failure {
    wrong_file(format!("{}:{line}: {reason}", path.display()))
}

/// Error for a file that Compose refuses too.
pub(super) fn wrong_file(message: String) -> Failure {
    Failure::new(Exit::Usage, message, "correct the file, or set its variables")
}

/// Follows the chapter "Merge and override" of the Compose specification.
fn merge(base: &mut Value, over: Value, key: &str) {
    match (base, over) {
        (Value::Object(base), Value::Object(over)) => {
            base.retain(|name, _| !over.contains_key(&format!("{REPLACES}{name}")));
            for (name, value) in over {
                let slot = base.entry(&name).or_insert(Value::Null);
                if key == "environment" || is_listed("command entrypoint", &name) && value.is_null()
                {
                    slot.take();
                }
                merge(slot, value, &name);
            }
        }
        (Value::Array(base), Value::Array(over)) if !is_listed("command entrypoint test", key) => {
            for value in over {
                let target = value["target"].as_str();
                base.retain(|it| *it != value && target.is_none_or(|path| it["target"] != path));
                base.push(value);
            }
        }
        (_, Value::Null) => {}
        (base, over) => *base = over,
    }
}

pub(super) fn read_env_file(
    path: &Path,
    environment: &Environment,
    is_raw: bool,
) -> Result<BTreeMap<String, String>, Failure> {
    let text = read_text(path).map_err(|error| {
        let message = format!("cannot read the env file {}: {error}", path.display());
        Failure::new(Exit::Usage, message, "create it, as Compose needs it too")
    })?;
    environment.parse_file(&text, is_raw).map_err(|(line, reason)| wrong_line(path, line, reason))
}

/// Content of a regular file. A pipe is refused, because it may never end.
pub(super) fn read_text(path: &Path) -> io::Result<String> {
    let metadata = path.metadata()?;
    if !metadata.is_file() || metadata.len() > BYTES_MAX {
        return Err(io::Error::other("it is not a file of at most 4 MiB"));
    }
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
