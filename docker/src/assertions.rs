//! Folder through which the programs in a container report their assertions.

use bollard::errors::Error;
use bollard::models::{ContainerCreateBody, Mount, MountType};
use tribunal_cluster::Ledger;
use tribunal_cluster::assertions::{MOUNT_POINT, NodeAssertions};

use crate::containers;
use crate::engine::{Engine, status};

/// As [`containers::create`], with the folder if the engine can mount it. It cannot if Tribunal
/// itself runs in a container. `env` has the variables of the container's program.
pub(crate) async fn create(
    (engine, ledger): (&Engine, &Ledger),
    name: &str,
    mut body: ContainerCreateBody,
    assertions: Option<&NodeAssertions>,
    env: &[(String, String)],
) -> Result<String, Error> {
    if let Some(assertions) = assertions {
        let ((folder, added), mut body) = (assertions.mount(env), body.clone());
        let user = body.user.as_deref().and_then(|it| it.split(':').next()?.parse().ok());
        if let Some(user) = user {
            assertions.give_to_user(user);
        }
        let added = added.iter().map(|(name, value)| format!("{name}={value}"));
        body.env.get_or_insert_default().extend(added);
        body.host_config.get_or_insert_default().mounts.get_or_insert_default().push(Mount {
            typ: Some(MountType::BIND),
            source: Some(folder.display().to_string()),
            target: Some(MOUNT_POINT.into()),
            ..Default::default()
        });
        match containers::create(engine, ledger, name, body).await {
            // Engines differ in their status for a refused mount. 409 is a name in use.
            Err(error) if status(&error).is_some_and(|it| it != 409) => {}
            made => return made,
        }
    }
    // The variables of a job lead into the folder already.
    body.env.iter_mut().for_each(|env| env.retain(|it| !it.contains(MOUNT_POINT)));
    let id = containers::create(engine, ledger, name, body).await?;
    assertions.inspect(|it| it.give_up("the container engine cannot mount the run's folder"));
    Ok(id)
}
