//! Keys of a service that are ignored or refused. A key that is not listed here is refused.

use serde_json::Value;
use tribunal_cluster::container::CAPABILITIES;

use super::config::{entries, items, scalar};
use super::service::Service;

/// Keys that other modules translate.
const TRANSLATED: &str = "image build entrypoint command environment env_file user working_dir \
    hostname container_name links ports expose healthcheck depends_on volumes tmpfs configs \
    secrets scale mem_limit cpus pids_limit shm_size ulimits deploy.replicas \
    deploy.resources.limits.cpus deploy.resources.limits.memory deploy.resources.limits.pids";

/// Keys that do not change what the service does in a test.
const IGNORED: &str = "labels label_file annotations logging profiles pull_policy platform develop \
    attach init tty stdin_open stop_signal stop_grace_period mem_reservation cpu_shares \
    deploy.mode deploy.labels deploy.placement deploy.update_config deploy.rollback_config \
    deploy.resources.reservations.cpus deploy.resources.reservations.memory";

const SHARES_MACHINE: &str = "nodes get no privileges, devices or namespaces of this machine";

impl Service<'_> {
    /// Refuses the keys below `path` that cannot be honoured.
    pub(super) fn check_keys(&mut self, path: &[&str], keys: &Value) {
        for (key, value) in entries(keys) {
            let path = [path, &[key]].concat();
            let name = path.join(".");
            let is_known = TRANSLATED.split(' ').chain(IGNORED.split(' ')).any(|it| it == name);
            if is_known || key.starts_with("x-") || value.is_null() || *value == false {
                continue;
            }
            let all =
                |is_so: &dyn Fn(&str) -> bool| items(value).iter().all(|it| is_so(&scalar(it)));
            match path[..] {
                ["deploy" | "networks"]
                | ["networks", _]
                | ["deploy", "resources"]
                | ["deploy", "resources", _] => {
                    self.check_keys(&path, value);
                }
                ["networks", _, "aliases" | "priority"] => {}
                ["networks", ..] => {
                    self.refuse(&path, "each run has new addresses; use host names")
                }
                ["restart"] if value == "no" => {}
                ["restart"] | ["deploy", "restart_policy"] => {
                    self.note("`restart` is ignored: a node that ends by itself has crashed");
                }
                ["read_only" | "cap_drop"] => self.note(&format!("`{key}` is ignored")),
                ["cap_add"] if all(&|it| CAPABILITIES.contains(&it.trim_start_matches("CAP_"))) => {
                }
                ["security_opt"] if all(&|it| it.starts_with("no-new-privileges")) => {}
                ["privileged" | "cap_add" | "security_opt" | "devices" | "pid" | "ipc"] => {
                    self.refuse(&path, SHARES_MACHINE);
                }
                ["network_mode" | "extra_hosts" | "external_links" | "dns"] => {
                    self.refuse(
                        &path,
                        "all nodes are in the run's network, where links can be cut",
                    );
                }
                _ => self.refuse(&path, "system.toml has nothing like it"),
            }
        }
    }
}
