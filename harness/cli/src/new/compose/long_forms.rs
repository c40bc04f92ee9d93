//! Gives each key of a service one form, with absolute paths.

use std::path::{Component, Path, PathBuf};

use serde_json::{Map, Value, json};

use super::environment::Environment;
use super::words::{is_listed, port_number};
use super::yaml::{entries, items, scalar};

/// Keys whose value is one text.
const SINGLE: &str = "image user working_dir hostname domainname container_name network_mode \
    restart scale mem_limit cpus pids_limit shm_size";

/// Keys whose value is a list of texts.
const LISTS: &str = "expose links profiles tmpfs volumes_from cap_add security_opt";

/// Number of ports that are taken from the start of a range.
const RANGE_PORTS_MAX: usize = 16;

/// Context of one Compose file.
pub(super) struct LongForms<'a> {
    pub(super) environment: &'a Environment,
    /// Folder in which relative paths begin.
    pub(super) folder: &'a Path,
}

impl LongForms<'_> {
    /// Long form of a key. Variables stay in commands and in `environment`.
    pub(super) fn of(&self, key: &str, value: &Value) -> Result<Value, String> {
        match key {
            _ if value.is_null() || key.starts_with("x-") => return Ok(Value::Null),
            "labels" | "logging" | "annotations" => return Ok(Value::Null),
            "command" | "entrypoint" => return texts(value).map(|_| value.clone()),
            "environment" => return self.variables(value),
            "healthcheck" => return self.health_check(value),
            _ => {}
        }
        let mut value = value.clone();
        if let ("build", Some(build)) = (key, value.as_object_mut()) {
            build.retain(|key, _| is_listed("context dockerfile target", key));
        }
        let value = self.expanded(&value)?;
        let list = || value.as_array().ok_or("it must be a list");
        Ok(match key {
            "depends_on" | "networks" if !value.is_object() => {
                texts(&value)?.into_iter().map(|it| (it, json!({}))).collect()
            }
            "extra_hosts" | "sysctls" if !value.is_object() => {
                texts(&value)?.into_iter().filter_map(|it| it.split_once(['=', ':'])).collect()
            }
            "ports" => {
                let all: Option<Vec<_>> = list()?.iter().map(ports).collect();
                all.ok_or("a port is not [[HOST:]PORT:]PORT; are its variables set?")?
                    .concat()
                    .into()
            }
            "volumes" => list()?.iter().map(|it| self.mount(it)).collect::<Result<_, _>>()?,
            "configs" | "secrets" => list()?.iter().map(|it| as_map(it, "source")).collect(),
            "env_file" => one_or_more(&value).iter().map(|it| self.located(it, "path")).collect(),
            "build" => self.located(&value, "context"),
            "extends" => self.located(&as_map(&value, "service"), "file"),
            "deploy" | "ulimits" if !value.is_object() => return Err("it must be a map".into()),
            _ if is_listed(LISTS, key) => texts(&value)?.into(),
            _ if is_listed(SINGLE, key) && !value.is_string() => {
                return Err("it must be a single value".into());
            }
            _ => value,
        })
    }

    /// The value with the values of all its variables.
    pub(super) fn expanded(&self, value: &Value) -> Result<Value, String> {
        match value {
            Value::String(text) => self.environment.expand(text).map(Value::from),
            Value::Array(list) => list.iter().map(|it| self.expanded(it)).collect(),
            Value::Object(map) => map.iter().map(|it| Ok((it.0, self.expanded(it.1)?))).collect(),
            other => Ok(other.clone()),
        }
    }

    /// The value as a map, with an absolute path at `key`.
    pub(super) fn located(&self, value: &Value, key: &str) -> Value {
        let mut map = as_map(value, key);
        if let Some(path) = map[key].as_str() {
            map[key] = self.path(path).to_string_lossy().into();
        }
        map
    }

    pub(super) fn path(&self, written: &str) -> PathBuf {
        // A path of Windows stays absolute, so that it is missing instead of being another one.
        let root = if has_drive(written) { "/" } else { "" };
        let written = &format!("{root}{}", written.replace('\\', "/"));
        let home = self.environment.values.get("HOME").zip(written.strip_prefix('~'));
        let written = home.map_or_else(|| written.into(), |(home, rest)| format!("{home}{rest}"));
        let mut path = PathBuf::new();
        for part in self.folder.join(written).components() {
            if part == Component::ParentDir {
                path.pop();
            } else {
                path.push(part);
            }
        }
        path
    }

    fn variables(&self, value: &Value) -> Result<Value, String> {
        if value.is_object() && entries(value).iter().all(|it| it.1.is_string() || it.1.is_null()) {
            return Ok(value.clone());
        }
        let mut map = Map::new();
        for entry in texts(value).map_err(|_| "write NAME: VALUE, or a list of NAME=VALUE")? {
            let (name, value) =
                entry.split_once('=').map_or((entry, None), |it| (it.0, Some(it.1)));
            let name = self.environment.expand(name)?;
            if name.contains('=') {
                return Err("a variable holds a name and a value; write NAME=${VALUE}".into());
            }
            map.extend((!name.is_empty()).then(|| (name, value.into())));
        }
        Ok(map.into())
    }

    fn health_check(&self, value: &Value) -> Result<Value, String> {
        let mut check = value.as_object().ok_or("it must be a map")?.clone();
        let test = check.remove("test");
        let mut check = self.expanded(&check.into())?;
        match test {
            Some(Value::String(line)) => check["test"] = json!(["CMD-SHELL", line]),
            Some(test) if is_listed("CMD CMD-SHELL NONE", scalar(&test[0])) => check["test"] = test,
            Some(_) => return Err("`test` must begin with CMD, CMD-SHELL or NONE".into()),
            None => {}
        }
        Ok(check)
    }

    fn mount(&self, value: &Value) -> Result<Value, &'static str> {
        let text = scalar(value);
        let mut parts: Vec<_> = text.split(':').collect();
        // Without a second path, the letter is the name of a volume.
        if has_drive(text) && parts.get(2).is_some_and(|it| it.starts_with('/')) {
            let drive = parts.remove(0);
            parts[0] = &text[..=drive.len() + parts[0].len()];
        }
        let mut mount = match parts[..] {
            _ if value.is_object() => value.clone(),
            [source, target, ref modes @ ..] => {
                let is_path = source.starts_with(['.', '~']) || source.contains(['/', '\\']);
                let kind = if is_path { "bind" } else { "volume" };
                let has = |mode| modes.join(",").split(',').any(|it| it == mode).to_string();
                json!({"type": kind, "source": source, "target": target, "read_only": has("ro"),
                    "volume": {"nocopy": has("nocopy")}})
            }
            _ => json!({"type": "volume", "target": value}),
        };
        if !scalar(&mount["target"]).starts_with('/') {
            return Err("a path in a container must begin with '/'");
        }
        mount = self.located(&mount, "target");
        Ok(if mount["type"] == "bind" { self.located(&mount, "source") } else { mount })
    }
}

fn has_drive(path: &str) -> bool {
    matches!(path.as_bytes(), [letter, b':', b'/' | b'\\', ..] if letter.is_ascii_alphabetic())
}

/// A map, or the short form of one, which is the value of `key`.
pub(super) fn as_map(value: &Value, key: &str) -> Value {
    if value.is_object() { value.clone() } else { json!({key: value}) }
}

pub(super) fn one_or_more(value: &Value) -> &[Value] {
    if value.is_array() || value.is_null() { items(value) } else { std::slice::from_ref(value) }
}

fn texts(value: &Value) -> Result<Vec<&str>, String> {
    let all: Option<_> = one_or_more(value).iter().map(Value::as_str).collect();
    all.ok_or_else(|| "it must be a text or a list of texts".into())
}

/// TCP ports of one element of `ports`.
fn ports(value: &Value) -> Option<Vec<Value>> {
    let [target, published, protocol] = match value.as_str() {
        Some(text) => {
            let (text, protocol) = text.split_once('/').unwrap_or((text, ""));
            let mut parts = text.rsplit(':');
            [parts.next()?, parts.next().unwrap_or_default(), protocol]
        }
        None => ["target", "published", "protocol"].map(|it| scalar(&value[it])),
    };
    let mut published = port_range(published).unwrap_or_default().into_iter();
    let targets = port_range(target)?.into_iter().filter(|_| !is_listed("udp sctp", protocol));
    Some(targets.map(|it| json!({"target": it, "published": published.next()})).collect())
}

/// Ports of `80` or `80-82`.
pub(super) fn port_range(text: &str) -> Option<Vec<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some((port_number(first.trim())?..=port_number(last.trim())?).take(RANGE_PORTS_MAX).collect())
}
