//! The name of the host, and whether a restart may change it.

/// The variables that Kubernetes and Amazon ECS set in their containers.
const POD_VARIABLES: [&str; 2] = ["KUBERNETES_SERVICE_HOST", "ECS_CONTAINER_METADATA_URI_V4"];
/// The number of hexadecimal digits in a host name that Docker or Podman has generated.
const CONTAINER_ID_DIGITS: usize = 12;

/// The name of the host on which a node runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HostName {
    /// It stays, so another name is another host.
    Machine(String),
    /// The next container gets another one.
    Container(String),
    /// The next pod may get another one, and another IP address.
    Pod(String),
}

impl HostName {
    /// The name of this process's host.
    pub fn of_this_host() -> Self {
        let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
        if POD_VARIABLES.iter().any(|variable| std::env::var_os(variable).is_some()) {
            Self::Pod(name)
        } else if name.len() == CONTAINER_ID_DIGITS && name.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            Self::Container(name)
        } else {
            Self::Machine(name)
        }
    }
}
