//! Questions to the engine that have large answers. Only the fields that Tribunal uses are read,
//! because the readers of `bollard`'s complete types take long to compile.

use std::collections::HashMap;
use std::io;

use bollard::errors::Error;
use bollard::models::{ContainerConfig, HostConfig, Ipam, PortMap};
use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tribunal_cluster::BoxFuture;

use super::Engine;

/// Largest size of an answer.
const ANSWER_BYTES_MAX: usize = 64 << 20;

/// All characters but those of the names of images and containers.
const ENCODED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'/').remove(b':').remove(b'@');

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Container {
    pub(crate) id: Option<String>,
    pub(crate) state: Option<ContainerState>,
    pub(crate) config: Option<ContainerConfig>,
    pub(crate) host_config: Option<HostConfig>,
    pub(crate) network_settings: Option<NetworkSettings>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct ContainerState {
    pub(crate) running: Option<bool>,
    pub(crate) paused: Option<bool>,
    #[serde(rename = "OOMKilled")]
    pub(crate) oom_killed: Option<bool>,
    pub(crate) exit_code: Option<i64>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct NetworkSettings {
    pub(crate) ports: Option<PortMap>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct ListedContainer {
    pub(crate) id: Option<String>,
    pub(crate) names: Option<Vec<String>>,
    pub(crate) labels: Option<HashMap<String, String>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct ListedNetwork {
    pub(crate) id: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) labels: Option<HashMap<String, String>>,
    #[serde(rename = "IPAM")]
    pub(crate) ipam: Option<Ipam>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct StoredImage {
    pub(crate) id: Option<String>,
    pub(crate) repo_tags: Option<Vec<String>>,
    /// Lists lack it.
    pub(crate) config: Option<ContainerConfig>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Info {
    pub(crate) docker_root_dir: Option<String>,
}

impl Engine {
    pub(crate) async fn info(&self) -> Result<Info, Error> {
        self.get("/info".into()).await
    }

    pub(crate) async fn container(&self, name: &str) -> Result<Container, Error> {
        self.get(format!("/containers/{}/json", utf8_percent_encode(name, ENCODED))).await
    }

    pub(crate) async fn image(&self, name: &str) -> Result<StoredImage, Error> {
        self.get(format!("/images/{}/json", utf8_percent_encode(name, ENCODED))).await
    }

    /// Running and stopped containers with a label, given as `name` or `name=value`.
    pub(crate) async fn containers(&self, label: &str) -> Result<Vec<ListedContainer>, Error> {
        self.get(format!("/containers/json?all=true&{}", filter(label))).await
    }

    /// Networks with a label, or all of them.
    pub(crate) async fn networks(&self, label: Option<&str>) -> Result<Vec<ListedNetwork>, Error> {
        let query = label.map(|label| format!("?{}", filter(label)));
        self.get(format!("/networks{}", query.unwrap_or_default())).await
    }

    pub(crate) async fn images(&self, label: &str) -> Result<Vec<StoredImage>, Error> {
        self.get(format!("/images/json?{}", filter(label))).await
    }

    async fn get<T: DeserializeOwned>(&self, path: String) -> Result<T, Error> {
        Ok(serde_json::from_slice(&self.body_of(path).await?)?)
    }

    /// Body of a successful answer. Other answers give the errors that `bollard` gives.
    fn body_of(&self, path: String) -> BoxFuture<'_, Result<Bytes, Error>> {
        Box::pin(self.bounded(async {
            let request = hyper::Request::get(path).body(bollard::body_full(Bytes::new()))?;
            let (head, body) = self.transport.clone().send(request).await?.into_parts();
            let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await;
            let body = body.map_err(io::Error::other)?.to_bytes();
            if head.status.is_success() {
                return Ok(body);
            }
            let json: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
            let text = String::from_utf8_lossy(&body);
            let message = json["message"].as_str().unwrap_or(&text).to_owned();
            Err(Error::DockerResponseServerError { status_code: head.status.as_u16(), message })
        }))
    }
}

fn filter(label: &str) -> String {
    let json = serde_json::json!({ "label": [label] }).to_string();
    format!("filters={}", utf8_percent_encode(&json, ENCODED))
}

#[cfg(test)]
mod tests {
    use super::super::{error_text, fake, status};
    use super::ANSWER_BYTES_MAX;

    #[tokio::test]
    async fn names_and_labels_cannot_change_the_request() {
        let (engine, requests) = fake::connected(Vec::new()).await;
        requests.lock().unwrap().clear();
        engine.image("shop/db:1.0 ?#").await.unwrap_err();
        engine.containers("a=b&c").await.unwrap_err();
        engine.images("a").await.unwrap_err();
        engine.networks(Some("a")).await.unwrap_err();
        engine.networks(None).await.unwrap_err();
        let expected = [
            "GET /images/shop/db:1.0%20%3F%23/json",
            "GET /containers/json?all=true&filters=%7B%22label%22:%5B%22a%3Db%26c%22%5D%7D",
            "GET /images/json?filters=%7B%22label%22:%5B%22a%22%5D%7D",
            "GET /networks?filters=%7B%22label%22:%5B%22a%22%5D%7D",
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
    async fn an_answer_that_is_too_long_is_refused() {
        let body = (" ".repeat(ANSWER_BYTES_MAX) + "{}").leak();
        let (engine, _) = fake::connected(vec![("GET /info", 200, body)]).await;
        assert_eq!(error_text(&engine.info().await.unwrap_err()), "length limit exceeded");
    }

    #[tokio::test]
    async fn a_container_in_an_unknown_state_is_listed() {
        let list = r#"[{"Id":"a","State":"initialized","Labels":null}]"#;
        let (engine, _) = fake::connected(vec![("GET /containers/json", 200, list)]).await;
        assert_eq!(engine.containers("a").await.unwrap()[0].id.as_deref(), Some("a"));
    }
}
