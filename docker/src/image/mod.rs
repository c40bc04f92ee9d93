//! Images for containers. Tribunal creates images that contain only one program and its shared
//! objects. A system can name another image for its nodes.
//!
//! The engine imports an image of Tribunal as one layer from a tar file, without a builder, a base
//! image or a registry. The tag is a hash of the content, so each build of the program needs one
//! image.

mod archive;
mod copies;
mod objects;
mod user_image;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Instant;

use bollard::query_parameters::{CreateImageOptionsBuilder, RemoveImageOptions};
use futures_util::TryStreamExt;
use sha2::{Digest, Sha256};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tribunal_cluster::ClusterError;

use crate::engine::{Engine, cannot, error_text, status};
use crate::labels::IMAGE_LABEL;

pub(crate) use archive::pack_data;
pub use objects::{ObjectsError, program_files};
pub(crate) use user_image::{DATA_BESIDE_IMAGE, UserImage};

/// Repository of the node images.
pub const REPOSITORY: &str = "tribunal-node";

/// Tag that older engines list for an image without a name.
const NO_TAG: &str = "<none>:<none>";

/// Path of the program in the image.
pub(crate) const PROGRAM: &str = "/tribunal";
/// Data directory of a node in its container.
pub(crate) const DATA: &str = "/data";
/// User and group id of a node in its container: `nobody` on most Linux systems.
pub(crate) const NOBODY: u64 = 65_534;

/// An image that exists in the engine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Image {
    /// Name with tag.
    pub name: String,
    /// Whether the image had to be created.
    pub is_new: bool,
    /// Time that it took to find or create the image.
    pub took: std::time::Duration,
}

impl Image {
    /// Creates the image of `program`, unless it exists.
    ///
    /// # Errors
    /// If the program or one of its shared objects cannot be read, or if the engine refuses the
    /// image.
    pub async fn ensure(engine: &Engine, program: &Path) -> Result<Image, ClusterError> {
        let began = Instant::now();
        let path = program.to_owned();
        let packed = spawn_blocking(move || pack(&path)).await;
        let (tag, content) = packed.map_err(|error| ClusterError::Environment {
            what: format!("cannot pack the node image: {error}"),
            remedy: "please report this".into(),
        })??;
        let name = format!("{REPOSITORY}:{tag}");
        let is_there = match engine.image(&name).await {
            Ok(_) => true,
            Err(error) if status(&error) == Some(404) => false,
            Err(error) => return Err(cannot("look for the node image", &error)),
        };
        if !is_there {
            import(engine, &tag, content).await?;
        }
        Ok(Image { name, is_new: !is_there, took: began.elapsed() })
    }
}

/// Image names by program. An image is created when its program is first started.
pub(crate) struct NodeImages {
    names: Mutex<BTreeMap<PathBuf, String>>,
}

impl NodeImages {
    /// Starts with the existing image of `program`.
    pub(crate) fn with(program: PathBuf, image: &Image) -> NodeImages {
        NodeImages { names: Mutex::new(BTreeMap::from([(program, image.name.clone())])) }
    }

    /// Name of the image of `program`, which is created if necessary.
    ///
    /// # Errors
    /// As [`Image::ensure`].
    pub(crate) async fn of(&self, engine: &Engine, program: &Path) -> Result<String, ClusterError> {
        // Hold the lock while the image is created, so that nodes that start together create it
        // once.
        let mut names = self.names.lock().await;
        if let Some(name) = names.get(program) {
            return Ok(name.clone());
        }
        let image = Image::ensure(engine, program).await?;
        names.insert(program.to_owned(), image.name.clone());
        Ok(image.name)
    }
}

/// Tag and tar file of a program's image.
fn pack(program: &Path) -> Result<(String, Vec<u8>), ClusterError> {
    let cannot = |error: &dyn std::fmt::Display| ClusterError::Environment {
        what: format!("cannot pack {} into an image: {error}", program.display()),
        remedy: "use --cluster process, or build for a musl target, which needs no shared objects"
            .into(),
    };
    let files = objects::gather(program).map_err(|error| cannot(&error))?;
    let content = archive::pack(&files).map_err(|error| cannot(&error))?;
    let hash = Sha256::digest(&content);
    Ok((hex::encode(&hash[..8]), content))
}

/// Packs a program and its shared objects into the folder `root` of any image. Returns the command
/// that starts it there, and the tar file.
pub(crate) fn pack_below(program: &Path, root: &str) -> std::io::Result<(Vec<String>, Vec<u8>)> {
    let mut files = objects::gather(program).map_err(std::io::Error::other)?;
    let below = |path: &str| format!("{root}{path}");
    let loader = files.iter().find(|file| file.path == PROGRAM).and_then(objects::loader);
    let loader = loader.map(|it| [below(&it), "--library-path".into(), below(objects::LIBRARIES)]);
    files.iter_mut().for_each(|file| file.path = below(&file.path));
    // Unlike an image, this archive must leave the owner of `/data` alone.
    let files =
        files.iter_mut().map(|it| (Path::new(&it.path), 0o755, std::mem::take(&mut it.content)));
    Ok((
        loader.into_iter().flatten().chain([below(PROGRAM)]).collect::<Vec<_>>(),
        archive::pack_files(&files.collect::<Vec<_>>())?,
    ))
}

/// Entry of the environment with which [`PROGRAM`] finds its shared objects.
pub(crate) fn library_path() -> String {
    format!("LD_LIBRARY_PATH={}", objects::LIBRARIES)
}

async fn import(engine: &Engine, tag: &str, content: Vec<u8>) -> Result<(), ClusterError> {
    let mut changes = vec![format!("LABEL {IMAGE_LABEL}={tag}")];
    // The library joins changes with line breaks, and Podman takes them for one instruction. So
    // containers do not rely on the other two.
    if !engine.is_podman {
        changes.extend([format!("ENTRYPOINT [\"{PROGRAM}\"]"), format!("ENV {}", library_path())]);
    }
    let options = CreateImageOptionsBuilder::default()
        .from_src("-")
        .repo(REPOSITORY)
        .tag(tag)
        .message("tribunal: the program and its shared objects")
        .changes(changes)
        .build();
    let body = bollard::body_full(content.into());
    let import_client = engine.import_client();
    let imported = import_client.create_image(Some(options), Some(body), None);
    let answers: Vec<_> =
        imported.try_collect().await.map_err(|error| cannot("import the node image", &error))?;
    // If an import fails after its first bytes, the answer has status 200 and contains the error.
    match answers.iter().find_map(|answer| answer.error_detail.as_ref()) {
        Some(detail) => Err(ClusterError::Environment {
            what: format!(
                "cannot import the node image: {}",
                detail.message.as_deref().unwrap_or("no reason given")
            ),
            remedy: "make room: `tribunal clean --images`, `docker system df`".into(),
        }),
        None => Ok(()),
    }
}

/// Removes the node images that no container uses. Returns the names of the removed images, and the
/// names of images that could not be removed, each with the reason.
///
/// # Errors
/// If the engine does not list its images.
pub async fn remove_images(engine: &Engine) -> Result<(Vec<String>, Vec<String>), ClusterError> {
    let images = engine.images(IMAGE_LABEL).await.map_err(|error| cannot("list images", &error))?;
    let (mut removed, mut left) = (Vec::new(), Vec::new());
    for image in images {
        // If two runs create the same image at the same time, one of the two has no name.
        let tag = image.repo_tags.iter().find(|tag| *tag != NO_TAG);
        // Podman lists names with the registry that it assumes.
        let short = tag
            .map(|it| it.trim_start_matches("localhost/").trim_start_matches("docker.io/library/"));
        if short.is_some_and(|tag| !tag.starts_with(&format!("{REPOSITORY}:"))) {
            // A user gave the image another name, so leave it to the user.
            continue;
        }
        let name = tag.cloned().unwrap_or(image.id);
        match engine.docker().remove_image(&name, None::<RemoveImageOptions>, None).await {
            Ok(_) => removed.push(name),
            Err(error) if status(&error) == Some(404) => {}
            Err(error) => left.push(format!("{name}: {}", error_text(&error))),
        }
    }
    Ok((removed, left))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fake;

    async fn refusal(status: u16, body: &'static str) -> String {
        let answers = vec![fake::VERSION, ("POST /images/create", status, body)];
        let engine = Engine::connect_to(&fake::engine(answers).await).await.unwrap();
        import(&engine, "tag", b"content".to_vec()).await.unwrap_err().to_string()
    }

    #[tokio::test]
    async fn unnamed_images_are_removed_and_renamed_ones_are_kept() {
        let images = r#"[
            {"Id":"sha256:1","RepoTags":["tribunal-node:a"]},
            {"Id":"sha256:2","RepoTags":["<none>:<none>"]},
            {"Id":"sha256:3","RepoTags":["theirs:latest"]},
            {"Id":"sha256:4","RepoTags":[]}
        ]"#;
        let images = images.replace(
            "\"RepoTags\"",
            r#""ParentId":"","RepoDigests":[],"Created":0,
            "Size":0,"SharedSize":0,"Labels":{},"Containers":0,"RepoTags""#,
        );
        let (engine, _) = fake::connected(vec![
            ("GET /images/json", 200, images.leak()),
            ("DELETE /images/", 200, "[]"),
        ])
        .await;
        let (removed, left) = remove_images(&engine).await.unwrap();
        assert_eq!(removed, ["tribunal-node:a", "sha256:2", "sha256:4"]);
        assert_eq!(left, [""; 0]);
    }

    #[tokio::test]
    async fn a_full_disk_is_reported_with_a_remedy() {
        let full = r#"{"message":"write /tar: no space left on device"}"#;
        let text = refusal(500, full).await;
        assert!(text.contains("no space left on device; make room: `tribunal clean"), "{text}");
        // The import fails after the answer has begun.
        let late = r#"{"errorDetail":{"message":"no space left on device"},"error":"no space"}"#;
        let text = refusal(200, late).await;
        assert!(text.contains("no space") && text.contains("make room"), "{text}");
    }
}
