//! Connection to the Docker engine.

mod transport;

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use bollard::Docker;
use bollard::errors::Error;
use bollard::models::{
    ContainerInspectResponse, ContainerSummary, ImageInspect, ImageSummary, Network, SystemInfo,
};
use bollard::query_parameters::{
    InspectImageOptions, ListContainersOptions, ListImagesOptions, ListNetworksOptions,
};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tribunal_cluster::ClusterError;

use self::transport::Transport;

/// Oldest supported API version, that of Docker 20.10.
pub const API_MIN: (usize, usize) = (1, 41);

/// Time limit for the engine to answer a request. A busy engine takes seconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// Time limit for the import of an image.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(120);

const DOCKER_SOCKET: &str = "/var/run/docker.sock";

/// Socket of Podman, below `/run` for root and below `XDG_RUNTIME_DIR` for other users.
const PODMAN_SOCKET: &str = "podman/podman.sock";

/// A Docker engine that has answered and is new enough.
#[derive(Clone, Debug)]
pub struct Engine {
    docker: Docker,
    pub(crate) is_podman: bool,
    /// Version of the engine, such as `20.10.24` or `5.8.2 (Podman)`.
    pub version: String,
    /// Newest API version of the engine, such as `1.41`.
    pub api: String,
    /// Version of the kernel on which containers run.
    pub kernel: String,
}

impl Engine {
    /// Connects to the engine in `DOCKER_HOST`, or to the usual socket of Docker or else of Podman.
    ///
    /// # Errors
    /// Returns a [`ClusterError::Environment`] if there is no engine, or if it refuses the
    /// connection, is too old, or runs on another machine.
    pub async fn connect() -> Result<Engine, ClusterError> {
        let host = std::env::var("DOCKER_HOST").ok().filter(|host| !host.is_empty());
        let of_user = std::env::var("XDG_RUNTIME_DIR").ok();
        let usual = || usual_host(of_user.as_deref(), &|path| std::path::Path::new(path).exists());
        Engine::connect_to(&host.unwrap_or_else(usual)).await
    }

    /// As [`Engine::connect`], but to the address `host`.
    ///
    /// # Errors
    /// As [`Engine::connect`].
    pub async fn connect_to(host: &str) -> Result<Engine, ClusterError> {
        let docker = client(host)?;
        let answer = docker.version().await.map_err(|error| cannot_reach(host, &error))?;
        let api = answer.api_version.unwrap_or_default();
        let is_podman = answer.components.iter().flatten().any(|it| it.name.starts_with("Podman"));
        let version = answer.version.unwrap_or_default() + if is_podman { " (Podman)" } else { "" };
        if parse_api(&api).is_none_or(|api| api < API_MIN) {
            return Err(ClusterError::Environment {
                what: format!("the Docker engine at {host} is {version} (API {api}), too old"),
                remedy: "use Docker 20.10 or newer, or --cluster process".into(),
            });
        }
        let kernel = answer.kernel_version.unwrap_or_default();
        Ok(Engine { docker, is_podman, version, api, kernel })
    }

    /// Client for requests whose answer begins within [`ANSWER_TIMEOUT`].
    pub(crate) const fn docker(&self) -> &Docker {
        &self.docker
    }

    /// Client with a longer time limit, for importing images: the engine answers only after long
    /// work.
    pub(crate) fn import_client(&self) -> Docker {
        self.docker.clone().with_timeout(IMPORT_TIMEOUT)
    }

    /// Limits the total time of a request. The library limits only the time until the answer
    /// begins.
    pub(crate) async fn bounded<T>(
        &self,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let late = |_| Err(Error::RequestTimeoutError);
        tokio::time::timeout(ANSWER_TIMEOUT, request).await.unwrap_or_else(late)
    }

    pub(crate) async fn info(&self) -> Result<SystemInfo, Error> {
        self.bounded(self.docker.info()).await
    }

    pub(crate) async fn container(&self, name: &str) -> Result<ContainerInspectResponse, Error> {
        let answer = self.bounded(self.docker.inspect_container(name, None)).await;
        answer.or_else(|error| read_without(&["/State/Status", "/State/Health"], error))
    }

    pub(crate) async fn image(&self, name: &str) -> Result<ImageInspect, Error> {
        self.bounded(self.docker.inspect_image(name, None::<InspectImageOptions>)).await
    }

    /// Running and stopped containers with a label, given as `name` or `name=value`.
    pub(crate) async fn containers(&self, label: &str) -> Result<Vec<ContainerSummary>, Error> {
        let options =
            ListContainersOptions { all: true, filters: Some(filter(label)), ..Default::default() };
        let answer = self.bounded(self.docker.list_containers(Some(options))).await;
        answer.or_else(|error| read_without(&["/State", "/Health"], error))
    }

    /// Networks with a label, or all of them.
    pub(crate) async fn networks(&self, label: Option<&str>) -> Result<Vec<Network>, Error> {
        let options = label.map(|label| ListNetworksOptions { filters: Some(filter(label)) });
        self.bounded(self.docker.list_networks(options)).await
    }

    pub(crate) async fn images(&self, label: &str) -> Result<Vec<ImageSummary>, Error> {
        let options = ListImagesOptions { filters: Some(filter(label)), ..Default::default() };
        self.bounded(self.docker.list_images(Some(options))).await
    }
}

fn filter(label: &str) -> HashMap<String, Vec<String>> {
    HashMap::from([("label".into(), vec![label.into()])])
}

/// Reads a refused answer about containers again, without the fields at these JSON pointers.
/// Podman has states that the library does not know, such as `stopped` just after a kill.
fn read_without<T: DeserializeOwned>(unused: &[&str], error: Error) -> Result<T, Error> {
    let Error::JsonDataError { contents, .. } = error else { return Err(error) };
    let mut answer: Value = serde_json::from_str(&contents)?;
    let containers = match &mut answer {
        Value::Array(all) => all.as_mut_slice(),
        one => std::slice::from_mut(one),
    };
    for container in containers {
        for pointer in unused {
            container.pointer_mut(pointer).map(Value::take);
        }
    }
    // The library reads these large types from bytes. `from_value` would compile them again.
    Ok(serde_json::from_slice(&serde_json::to_vec(&answer)?)?)
}

/// Address of the first usual socket that exists; Docker's if none does.
fn usual_host(runtime_folder: Option<&str>, exists: &dyn Fn(&str) -> bool) -> String {
    let of_podman =
        runtime_folder.into_iter().chain(["/run"]).map(|it| format!("{it}/{PODMAN_SOCKET}"));
    let found = [DOCKER_SOCKET.to_owned()].into_iter().chain(of_podman).find(|path| exists(path));
    format!("unix://{}", found.as_deref().unwrap_or(DOCKER_SOCKET))
}

/// Client that gives each request a connection of its own, so none is sent twice.
fn client(host: &str) -> Result<Docker, ClusterError> {
    let (seconds, version) = (ANSWER_TIMEOUT.as_secs(), &transport::OLDEST_VERSION);
    let transport = if let Some(path) = host.strip_prefix("unix://") {
        if !std::path::Path::new(path).exists() {
            return Err(ClusterError::Environment {
                what: format!("no Docker engine: {path} does not exist"),
                remedy: "install and start Docker 20.10 or newer, or Podman's socket (systemctl \
                         start podman.socket); set DOCKER_HOST; or use --cluster process"
                    .into(),
            });
        }
        Transport::Unix(path.into())
    } else if let Some(address) = host.strip_prefix("tcp://") {
        let is_port = |text: &str| text.trim_end_matches('/').parse::<u16>().is_ok();
        let is_local = address == "localhost"
            || address.strip_prefix("localhost:").is_some_and(is_port)
            || address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback())
            || address.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
        if !is_local {
            return Err(not_local(host));
        }
        Transport::tcp(address).map_err(|error| cannot_reach(host, &error.into()))?
    } else {
        return Err(not_local(host));
    };
    let send = move |request| transport.clone().send(request);
    Docker::connect_with_custom_transport(send, Some("http://localhost"), seconds, version)
        .map_err(|error| cannot_reach(host, &error))
}

fn not_local(host: &str) -> ClusterError {
    ClusterError::Environment {
        what: format!(
            "DOCKER_HOST is {host}, and nodes publish their ports on the engine's own \
                       loopback address only"
        ),
        remedy: "run tribunal on the engine's machine, with unix:///path or tcp://127.0.0.1:port, \
                 or use --cluster process"
            .into(),
    }
}

fn cannot_reach(host: &str, error: &Error) -> ClusterError {
    let all = with_causes(error);
    let remedy = if host.ends_with(PODMAN_SOCKET) {
        "start it (systemctl start podman.socket) and run as its owner, or use --cluster process"
    } else if all.contains("ermission denied") {
        "join the group docker (newgrp docker) or run as root, or use --cluster process"
    } else {
        "start it (systemctl start docker), check DOCKER_HOST, or use --cluster process"
    };
    ClusterError::Environment {
        what: format!("the Docker engine at {host} does not answer: {all}"),
        remedy: remedy.into(),
    }
}

/// Text of an error and all its causes, because the outermost error has little information.
pub(crate) fn with_causes(error: &(dyn std::error::Error + 'static)) -> String {
    let mut message = error.to_string();
    let mut next = error.source();
    while let Some(cause) = next {
        let text = cause.to_string();
        if !message.contains(&text) {
            message = format!("{message}: {text}");
        }
        next = cause.source();
    }
    message
}

fn parse_api(text: &str) -> Option<(usize, usize)> {
    let (major, minor) = text.split_once('.')?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

/// HTTP status of an error response; `None` for other errors.
pub(crate) fn status(error: &Error) -> Option<u16> {
    match error {
        Error::DockerResponseServerError { status_code, .. } => Some(*status_code),
        _ => None,
    }
}

/// Message of the engine, without the library's prefix.
pub(crate) fn error_text(error: &Error) -> String {
    match error {
        Error::DockerResponseServerError { message, .. } => message.trim().to_owned(),
        Error::RequestTimeoutError => format!("no answer within {} s", ANSWER_TIMEOUT.as_secs()),
        other => with_causes(other),
    }
}

/// Converts an error into a [`ClusterError`] that names the failed action.
pub(crate) fn cannot(what: &str, error: &Error) -> ClusterError {
    let error_text = error_text(error);
    let remedy = if error_text.contains("no space left") {
        "make room: `tribunal clean --images`, `docker system df`"
    } else {
        "see `tribunal doctor`, or use --cluster process"
    };
    ClusterError::Environment {
        what: format!("cannot {what}: {error_text}"),
        remedy: remedy.into(),
    }
}

#[cfg(test)]
pub(crate) mod fake;

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::UnixListener;

    use super::*;

    async fn refusal(host: &str) -> String {
        Engine::connect_to(host).await.unwrap_err().to_string()
    }

    #[tokio::test]
    async fn an_unusable_engine_is_refused_with_a_remedy() {
        let text = refusal("unix:///nowhere/docker.sock").await;
        assert!(text.contains("no Docker engine: /nowhere/docker.sock does not exist"), "{text}");
        for host in ["tcp://192.0.2.1:2375", "ssh://somebody@somewhere", "npipe:////./pipe/x"] {
            let text = refusal(host).await;
            assert!(text.contains("on the engine's machine"), "{text}");
        }
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        std::fs::write(&path, "").unwrap();
        let text = refusal(&format!("unix://{}", path.display())).await;
        assert!(text.contains("does not answer"), "{text}");
    }

    #[test]
    fn podman_is_found_if_docker_has_no_socket() {
        let host = |part: &str| usual_host(Some("/run/user/7"), &|path| path.contains(part));
        assert_eq!(host("sock"), "unix:///var/run/docker.sock");
        assert_eq!(host("podman"), "unix:///run/user/7/podman/podman.sock");
        assert_eq!(host("/run/podman"), "unix:///run/podman/podman.sock");
        assert_eq!(host("nothing"), "unix:///var/run/docker.sock");
    }

    #[tokio::test]
    async fn an_engine_that_is_too_old_is_refused() {
        let body = r#"{"Version":"19.03.1","ApiVersion":"1.40"}"#;
        let host = fake::engine(vec![("GET /version", 200, body)]).await;
        let text = refusal(&host).await;
        assert!(text.contains("is 19.03.1 (API 1.40), too old"), "{text}");
    }

    #[tokio::test]
    async fn names_and_labels_cannot_change_the_request() {
        let (engine, requests) = fake::connected(Vec::new()).await;
        requests.lock().unwrap().clear();
        engine.image("shop/db:1.0 ?#").await.unwrap_err();
        let refused = engine.image("../a/..").await.unwrap_err();
        assert!(matches!(refused, Error::InvalidRequestPathError { .. }), "{refused}");
        engine.containers("a=b&c").await.unwrap_err();
        engine.images("a").await.unwrap_err();
        engine.networks(Some("a")).await.unwrap_err();
        engine.networks(None).await.unwrap_err();
        let expected = [
            "GET /images/shop/db:1.0%20%3F%23/json",
            "GET /containers/json?all=true&size=false\
             &filters=%7B%22label%22%3A%5B%22a%3Db%26c%22%5D%7D",
            "GET /images/json?all=false&filters=%7B%22label%22%3A%5B%22a%22%5D%7D\
             &shared-size=false&digests=false&manifests=false&identity=false",
            "GET /networks?filters=%7B%22label%22%3A%5B%22a%22%5D%7D",
            "GET /networks",
        ];
        assert_eq!(*requests.lock().unwrap(), expected);
    }

    #[tokio::test]
    async fn a_refusal_keeps_its_status_and_its_message() {
        for body in [r#"{"message":"disk full"}"#, "disk full\n"] {
            let (engine, _) = fake::connected(vec![("GET /info", 500, body)]).await;
            let error = engine.info().await.unwrap_err();
            assert_eq!((status(&error), error_text(&error)), (Some(500), "disk full".into()));
        }
    }

    #[tokio::test]
    async fn a_container_in_an_unknown_state_is_read() {
        let list = r#"[{"Id":"a","State":"initialized","Labels":null},{"State":"stopped"}]"#;
        let one = r#"{"State":{"Status":"stopped","Health":{"Status":"reset"},"ExitCode":137}}"#;
        let answers = vec![("GET /containers/json", 200, list), ("GET /containers/a/", 200, one)];
        let (engine, _) = fake::connected(answers).await;
        assert_eq!(engine.containers("a").await.unwrap()[0].id.as_deref(), Some("a"));
        assert_eq!(engine.container("a").await.unwrap().state.unwrap().exit_code, Some(137));
    }

    #[test]
    fn an_address_may_lack_its_port_or_end_with_a_slash() {
        assert!(client("tcp://127.0.0.1").is_ok() && client("tcp://localhost:2375/").is_ok());
        assert!(client("tcp://localhost:port").is_err());
    }

    #[tokio::test]
    async fn an_abandoned_request_closes_its_connection() {
        for head in ["", "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n"] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("socket");
            let listener = UnixListener::bind(&path).unwrap();
            let docker = client(&format!("unix://{}", path.display())).unwrap();
            let request = tokio::spawn(async move { docker.version().await });
            let served = async {
                let mut engine = listener.accept().await.unwrap().0;
                engine.read_u8().await.unwrap();
                engine.write_all(head.as_bytes()).await.unwrap();
                tokio::task::yield_now().await;
                request.abort();
                // A reset ends the connection too.
                let _ = engine.read_to_end(&mut Vec::new()).await;
            };
            tokio::time::timeout(ANSWER_TIMEOUT, served).await.unwrap();
        }
    }
}
