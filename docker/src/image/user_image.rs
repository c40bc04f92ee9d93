//! Image that a system names, and the files that are copied into its containers.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bollard::models::ImageConfig;
use bytes::Bytes;
use tribunal_cluster::container::ContainerSettings;
use tribunal_cluster::{ClusterError, SystemImage};

use super::DATA;
use super::archive::pack_files;
use super::copies::pack_copies;
use crate::engine::{Engine, cannot, status};
use crate::fixed_addresses::FixedAddresses;
use crate::shared_volumes::SharedVolumes;

/// Maximum total size of the files that are copied into a container, in bytes.
const FILES_BYTES_MAX: u64 = 64 << 20;

/// Data directory in a container with settings, whose image may have its own use for [`DATA`].
pub(crate) const DATA_BESIDE_IMAGE: &str = "/tribunal-data";

/// Image that a system names for its nodes, and that the engine has.
#[derive(Clone)]
pub(crate) struct UserImage {
    pub(crate) name: String,
    /// Id of the image. All nodes of a run are created from this id, so they have the same image
    /// even if the name moves to another one.
    pub(crate) id: String,
    /// Tar file with the system's files, which is unpacked at the root of each node's container;
    /// `None` if the system has no files.
    pub(crate) files: Option<Bytes>,
    pub(crate) config: ImageConfig,
    pub(crate) fixed: Arc<FixedAddresses>,
    pub(crate) shared: Arc<SharedVolumes>,
    /// Settings of one node's container, and the tar file with their copies.
    pub(crate) settings: Option<ContainerSettings>,
    pub(crate) copies: Option<Bytes>,
}

impl UserImage {
    /// Looks for the image, and packs the system's files.
    ///
    /// # Errors
    /// If the engine does not have the image, or a file cannot be read.
    pub(crate) async fn find(
        engine: &Engine,
        image: &SystemImage,
    ) -> Result<UserImage, ClusterError> {
        let name = image.name.clone();
        let found = match engine.image(&name).await {
            Ok(found) => found,
            Err(bollard::errors::Error::InvalidRequestPathError { .. }) => {
                return Err(missing(&name));
            }
            Err(error) if matches!(status(&error), Some(400 | 404)) => return Err(missing(&name)),
            Err(error) => return Err(cannot(&format!("look for the image '{name}'"), &error)),
        };
        let id = found.id.unwrap_or_else(|| name.clone());
        let files = match image.files.is_empty() {
            true => None,
            false => Some(pack_system_files(&image.files)?.into()),
        };
        let config = found.config.unwrap_or_default();
        let (fixed, shared) = Default::default();
        Ok(UserImage { name, id, files, config, fixed, shared, settings: None, copies: None })
    }

    /// Command of the image's health check.
    ///
    /// # Errors
    /// If it has none.
    pub(crate) fn health_check(&self) -> Result<Vec<String>, ClusterError> {
        match self.config.healthcheck.as_ref().and_then(|it| it.test.as_deref()) {
            Some([kind, words @ ..]) if kind == "CMD" => Ok(words.to_vec()),
            Some([kind, line]) if kind == "CMD-SHELL" => {
                let shell = self.config.shell.clone();
                let shell = shell.unwrap_or_else(|| vec!["/bin/sh".into(), "-c".into()]);
                Ok([shell, vec![line.clone()]].concat())
            }
            _ => Err(ClusterError::Environment {
                what: format!("the image '{}' has no HEALTHCHECK", self.name),
                remedy: "replace `image-check` in system.toml by another kind of `ready`".into(),
            }),
        }
    }

    /// This image for a node with these settings.
    ///
    /// # Errors
    /// If a file cannot be copied.
    pub(crate) fn with(
        &self,
        settings: Option<&ContainerSettings>,
        fixed: Arc<FixedAddresses>,
        shared: Arc<SharedVolumes>,
    ) -> Result<UserImage, ClusterError> {
        let with_files = settings.filter(|it| it.copies.len() + it.texts.len() > 0);
        let copies = with_files.map(|it| pack_copies(it, &fixed)).transpose()?.map(Bytes::from);
        Ok(UserImage { settings: settings.cloned(), copies, fixed, shared, ..self.clone() })
    }

    /// Tar files that are unpacked at the root of a new container.
    pub(crate) fn archives(&self) -> Vec<Bytes> {
        self.files.iter().chain(&self.copies).cloned().collect()
    }

    /// Data directory of the node.
    pub(crate) const fn data(&self) -> &'static str {
        if self.settings.is_some() { DATA_BESIDE_IMAGE } else { DATA }
    }

    /// Text for reports.
    pub(crate) fn describe(&self) -> String {
        let id: String = self.id.trim_start_matches("sha256:").chars().take(12).collect();
        format!("{}, id {id}", self.name)
    }
}

fn missing(name: &str) -> ClusterError {
    ClusterError::Environment {
        what: format!("the Docker engine has no image '{name}', which system.toml names"),
        remedy: format!(
            "make it with `docker build -t {name} FOLDER`, or get it with `docker pull {name}`; \
             Tribunal does neither"
        ),
    }
}

/// Packs files, given by their paths on this machine and in the container.
fn pack_system_files(files: &[(PathBuf, PathBuf)]) -> Result<Vec<u8>, ClusterError> {
    let mut packed: Vec<(&Path, u32, Vec<u8>)> = Vec::new();
    let mut room = FILES_BYTES_MAX;
    for (source, target) in files {
        let failed =
            |error| ClusterError::File { action: "read", path: source.clone(), source: error };
        let file = std::fs::File::open(source).map_err(failed)?;
        let mode = mode(&file.metadata().map_err(failed)?);
        let mut content = Vec::new();
        file.take(room + 1).read_to_end(&mut content).map_err(failed)?;
        room = room.checked_sub(content.len() as u64).ok_or_else(|| ClusterError::Environment {
            what: format!(
                "the system's folder has more than {} MiB, and each container gets a copy",
                FILES_BYTES_MAX >> 20
            ),
            remedy: "move large files into the image".into(),
        })?;
        packed.push((target, mode, content));
    }
    pack_files(&packed).map_err(|error| ClusterError::Environment {
        what: format!("cannot pack the system's folder: {error}"),
        remedy: "use shorter names".into(),
    })
}

/// Mode of a file in the container: every user can read it, and can run it if its owner can run it
/// on this machine.
fn mode(metadata: &std::fs::Metadata) -> u32 {
    use std::os::unix::fs::PermissionsExt;
    if metadata.permissions().mode() & 0o100 == 0 { 0o644 } else { 0o755 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fake;

    fn image(name: &str, files: Vec<(PathBuf, PathBuf)>) -> SystemImage {
        SystemImage { name: name.into(), files }
    }

    #[tokio::test]
    async fn a_missing_image_is_reported_with_a_remedy() {
        let (engine, requests) = fake::connected(Vec::new()).await;
        let error = UserImage::find(&engine, &image("shop:2", Vec::new())).await.err().unwrap();
        let text = error.to_string();
        assert!(text.contains("no image 'shop:2', which system.toml names"), "{text}");
        assert!(text.contains("`docker build -t shop:2 FOLDER`"), "{text}");
        let asked = requests.lock().unwrap().join(" ");
        assert!(!asked.contains("POST"), "Tribunal pulls no image: {asked}");
    }

    #[tokio::test]
    async fn containers_get_the_id_of_the_image_and_the_files() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("start.sh");
        std::fs::write(&path, "exec true").unwrap();
        let answers = vec![("GET /images/shop/json", 200, r#"{"Id":"sha256:12"}"#)];
        let (engine, _) = fake::connected(answers).await;
        let files = vec![(path, "/system/start.sh".into())];
        let found = UserImage::find(&engine, &image("shop", files)).await.unwrap();
        assert_eq!((found.name.as_str(), found.id.as_str()), ("shop", "sha256:12"));
        let files = found.files.expect("an archive");
        let mut archive = tar::Archive::new(&files[..]);
        let names = archive.entries().unwrap().map(|entry| {
            let entry = entry.unwrap();
            (entry.path().unwrap().display().to_string(), entry.header().mode().unwrap())
        });
        let expected = [("system".to_owned(), 0o755), ("system/start.sh".to_owned(), 0o644)];
        assert_eq!(names.collect::<Vec<_>>(), expected);
    }
}
