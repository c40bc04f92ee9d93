//! Keys of a service that are ignored or refused. A key that is not listed here is refused.

use serde_json::Value;
use tribunal_cluster::container::CAPABILITIES;

use super::service::Service;
use super::volumes_from::lender;
use super::words::{has_word, is_listed};
use super::yaml::{entries, items, scalar};

/// Keys that other modules translate.
const TRANSLATED: &str = "image entrypoint command environment env_file user working_dir hostname \
    domainname container_name links ports expose healthcheck depends_on volumes tmpfs configs \
    secrets mem_limit cpus pids_limit shm_size ulimits sysctls extra_hosts restart profiles \
    deploy.restart_policy deploy.resources.limits.cpus deploy.resources.limits.memory \
    deploy.resources.limits.pids";

/// Keys that the service itself does not notice.
const UNNOTICED: &str = "label_file pull_policy pull_refresh_after develop attach deploy.labels";

/// Keys that are ignored with a note.
const IGNORED: &str = "platform init tty stdin_open stop_signal stop_grace_period pre_stop \
    read_only cap_drop security_opt group_add userns_mode mac_address dns dns_opt dns_search \
    external_links mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj \
    cpu_shares cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpuset \
    blkio_config storage_opt cgroup cgroup_parent isolation runtime log_driver log_opt \
    deploy.mode deploy.endpoint_mode deploy.placement deploy.update_config deploy.rollback_config \
    deploy.resources.reservations.cpus deploy.resources.reservations.memory \
    deploy.resources.reservations.pids volume_driver";

impl Service<'_> {
    /// Whether it looks like a server, and not like a tool, an engine or a whole machine.
    fn is_ordinary_server(&self) -> bool {
        let survey = self.member.survey;
        let alike = self.layout.members.iter().filter(|it| it.survey.image == survey.image);
        let serves = survey.publishes()
            || !self.keys["expose"].is_null()
            || survey.replicas > 1
            || alike.count() > 1;
        let is_machine = has_word(&survey.image, "dind systemd kindest")
            || survey.image.contains("k3s")
            || survey.command.contains("sbin/init");
        survey.product.is_some() || serves && !is_machine
    }

    /// Refuses the keys below `path` that cannot be honoured.
    pub(super) fn check_keys(&mut self, path: &[&str], keys: &Value) {
        for (key, value) in entries(keys) {
            let path = [path, &[key]].concat();
            let (name, text) = (path.join("."), scalar(value));
            let is_known = is_listed(TRANSLATED, &name) || is_listed(UNNOTICED, &name);
            if is_known || key.starts_with("x-") || value.is_null() || text == "false" {
                continue;
            }
            match path[..] {
                ["deploy" | "networks"]
                | ["networks", _]
                | ["deploy", "resources"]
                | ["deploy", "resources", _] => self.check_keys(&path, value),
                ["privileged"] if self.is_ordinary_server() => {
                    self.note("`privileged` is ignored, as a server rarely needs it");
                }
                ["build"] | ["networks", _, "aliases" | "ipv4_address"] => {}
                ["scale"] | ["deploy", "replicas"] if text.parse::<u64>().is_ok() => {}
                ["scale"] | ["deploy", "replicas"] => self.refuse(&path, "give a whole number"),
                ["networks", ..] => self.note(&format!("`{key}` is ignored")),
                _ if is_listed(IGNORED, &name) => self.note(&format!("`{name}` is ignored")),
                ["cap_add"] => {
                    let all = items(value).iter().map(|it| scalar(it).trim_start_matches("CAP_"));
                    for capability in all.filter(|it| !CAPABILITIES.contains(it)) {
                        self.note(&format!("runs without the capability {capability}"));
                    }
                }
                ["network_mode" | "ipc"] if is_listed("bridge default private shareable", text) => {
                }
                ["privileged" | "devices" | "gpus" | "pid" | "ipc" | "uts"] => {
                    let reason = "nodes get no privileges, devices or namespaces of this machine";
                    self.refuse(&path, reason);
                }
                ["network_mode" | "net"] => {
                    self.refuse(&path, "each node needs its own address, so that links can be cut");
                }
                ["volumes_from"] => {
                    let services = &self.config.written["services"];
                    if items(value).iter().any(|it| lender(services, it).is_none()) {
                        self.refuse(&path, "it must name services of this project");
                    }
                    self.note("`volumes_from` omits the volumes that only an image declares");
                }
                ["pre_start" | "post_start"] => self.refuse(&path, "write it as a [[step]]"),
                _ => self.refuse(&path, "system.toml has nothing like it"),
            }
        }
    }
}
