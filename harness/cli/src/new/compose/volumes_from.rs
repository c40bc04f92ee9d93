//! Turns `volumes_from` into the mounts and dependencies that it implies.

use serde_json::{Value, json};

use super::yaml::{entries, items, scalar};

/// Maximum number of mounts that a service takes from others.
const MOUNTS_MAX: usize = 256;

/// Service that an element of `volumes_from` names.
pub(super) fn lender<'a>(services: &'a Value, element: &Value) -> Option<&'a str> {
    let parts: Vec<_> = scalar(element).split(':').collect();
    let found = entries(services).into_iter().find(|(name, keys)| match parts[..] {
        ["container", container, ..] => keys["container_name"] == container,
        ["service", service, ..] | [service, ..] => *name == service,
        [] => false,
    });
    found.map(|it| it.0)
}

/// Gives each service the mounts of its lenders. An error names a service with too many.
pub(super) fn expand(services: &mut Value) -> Result<(), String> {
    let mut rest = Vec::new();
    for (name, keys) in entries(services) {
        let loans = items(&keys["volumes_from"])
            .iter()
            .filter_map(|it| Some((lender(services, it)?.to_owned(), scalar(it).ends_with(":ro"))));
        rest.push((name.to_owned(), loans.collect::<Vec<_>>()));
    }
    rest.retain(|it| !it.1.is_empty());
    while !rest.is_empty() {
        // Lenders come first. A cycle is refused later, as one of `depends_on`.
        let waits = |name: &String| rest.iter().any(|it| it.0 == *name);
        let next = rest.iter().position(|it| !it.1.iter().any(|loan| waits(&loan.0)));
        let ((name, loans), mut mounts) = (rest.remove(next.unwrap_or(0)), Vec::new());
        for (lender, is_read_only) in loans {
            for mount in services[&lender]["volumes"].as_array_mut().into_iter().flatten() {
                if mount["type"] == "volume" && scalar(&mount["source"]).is_empty() {
                    mount["source"] = format!("{lender}:{}", scalar(&mount["target"])).into();
                }
                let mut mount = mount.clone();
                if is_read_only {
                    mount["read_only"] = "true".into();
                }
                mounts.push(mount);
            }
            if mounts.len() > MOUNTS_MAX {
                return Err(name);
            }
            if services[&name]["depends_on"][&lender].is_null() {
                services[&name]["depends_on"][&lender] = json!({});
            }
        }
        mounts.extend_from_slice(items(&services[&name]["volumes"]));
        services[&name]["volumes"] = mounts.into();
    }
    Ok(())
}
