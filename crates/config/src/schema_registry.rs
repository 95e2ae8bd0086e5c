//! The port of the schema registry. It has the TLS and the logins of one Kafka listener.
//!
//! Must never: let more hosts reach the registry without a login than reach that listener.

use chronik_util::HostPort;

use super::addresses::{is_everywhere, is_loopback};
use super::declaration::DeclaredValues;
use super::layer::Origin;
use super::resolve::{Result, contradiction};
use super::settings::{SCHEMA_REGISTRY_BIND, SCHEMA_REGISTRY_ENABLED, SCHEMA_REGISTRY_LISTENER};
use super::{DEFAULT_LISTENER, KafkaListener, NodeConfig};

/// The port that Confluent's clients expect.
pub(super) const PORT: u16 = 8081;

impl NodeConfig {
    /// Returns the registry's Kafka listener with the registry's address; `None` if the registry is not enabled.
    pub fn registry_listener(&self) -> Option<KafkaListener> {
        let listener = self.listener_of_registry().filter(|_| self.get(&SCHEMA_REGISTRY_ENABLED))?;
        let bind = self.get(&SCHEMA_REGISTRY_BIND).unwrap_or_else(|| listener.bind.with_port(PORT));
        Some(KafkaListener { advertise: listener.advertise.with_port(bind.port), bind, ..listener })
    }

    fn listener_of_registry(&self) -> Option<KafkaListener> {
        let name = self.get(&SCHEMA_REGISTRY_LISTENER);
        self.kafka_listeners().into_iter().find(|it| it.name == name.as_deref().unwrap_or(DEFAULT_LISTENER))
    }
}

/// Checks that an enabled registry has a Kafka listener, and is no more open than that.
pub(super) fn check(config: &NodeConfig, declared: &DeclaredValues) -> Result<()> {
    if !config.get(&SCHEMA_REGISTRY_ENABLED) {
        return Ok(());
    }
    let (Some(kafka), Some(registry)) = (config.listener_of_registry(), config.registry_listener()) else {
        let names: Vec<_> = config.kafka_listeners().into_iter().map(|listener| listener.name).collect();
        let origin = declared.origin(&SCHEMA_REGISTRY_LISTENER).unwrap_or(&Origin::Nowhere);
        let remedy = format!("name one of {}", names.join(", "));
        return contradiction(origin, "this node has no Kafka listener of that name".into(), remedy);
    };
    if kafka.requires_login() || is_within(&registry.bind, &kafka.bind) {
        return Ok(());
    }
    contradiction(
        declared.origin(&SCHEMA_REGISTRY_BIND).unwrap_or(&Origin::Nowhere),
        format!(
            "the schema registry would serve anonymous clients at {}, but the listener {} serves them only at {}",
            registry.bind, kafka.name, kafka.bind
        ),
        "use the same host, or set schema_registry.listener to a listener with a login",
    )
}

fn is_within(inner: &HostPort, outer: &HostPort) -> bool {
    inner.host == outer.host || is_loopback(&inner.host) || is_everywhere(&outer.host)
}

#[cfg(test)]
mod tests {
    use crate::tests::reference::configured;

    const ENABLED: &str = "[schema_registry]\nenabled = true\n";
    const OUTSIDE: &str =
        "listener = \"outside\"\n[[listeners]]\nname = \"outside\"\nbind = \"0.0.0.0:9094\"\n";

    fn address(text: &str) -> Result<Option<String>, String> {
        let config = configured(text, &[]).map_err(|error| error.to_string())?;
        Ok(config.registry_listener().map(|listener| listener.bind.to_string()))
    }

    #[test]
    fn the_port_opens_only_on_request_and_on_the_host_of_its_listener() {
        assert_eq!(address("[bind]\nschema_registry = \"127.0.0.1:1\"\n"), Ok(None));
        assert_eq!(address(ENABLED), Ok(Some("127.0.0.1:8081".into())));
        assert_eq!(address(&format!("{ENABLED}{OUTSIDE}")), Ok(Some("0.0.0.0:8081".into())));
    }

    #[test]
    fn mistakes_name_their_cause() {
        for (rest, cause) in [
            ("listener = \"other\"\n", "no Kafka listener of that name"),
            ("[bind]\nschema_registry = \"0.0.0.0:8081\"\n", "would serve anonymous clients"),
            ("[bind]\nschema_registry = \"127.0.0.1:9092\"\n", "both Kafka and the schema registry"),
        ] {
            let error = address(&format!("{ENABLED}{rest}")).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }

    #[test]
    fn passwords_need_tls_although_scram_does_not() {
        let config = configured(&format!("{ENABLED}{OUTSIDE}sasl = [\"SCRAM-SHA-256\"]\n"), &[]).unwrap();
        let errors: Vec<_> = config.start_errors().iter().map(ToString::to_string).collect();
        assert!(matches!(&errors[..], [error] if error.contains("schema registry")), "{errors:?}");
    }
}
