//! Finds out how clients connect, from the configuration of a broker.

use super::facts::{Listener, Settings};

/// The key that enables delegation tokens, and its name before Kafka 2.8.
const TOKEN_KEYS: [&str; 2] = ["delegation.token.secret.key", "delegation.token.master.key"];

/// Returns all listeners except the controllers'. `configured` has the settings that do not have their default:
/// the value of a secret is not reported.
pub fn listeners(broker: &Settings, configured: &Settings) -> Vec<Listener> {
    let setting = |name: &str| broker.get(name).map_or_default(String::as_str);
    let controllers: Vec<_> = setting("controller.listener.names").split(',').map(str::trim).collect();
    let has_token_key = TOKEN_KEYS.iter().any(|key| configured.contains_key(*key));
    let listener = |name: &str| {
        let mut pairs = setting("listener.security.protocol.map")
            .split(',')
            .filter_map(|pair| pair.trim().split_once(':'));
        // A listener that the map does not have is named after its protocol.
        let protocol = pairs.find(|(other, _)| *other == name).map_or(name, |(_, protocol)| protocol);
        let own = broker.get(&format!("listener.name.{}.sasl.enabled.mechanisms", name.to_ascii_lowercase()));
        let enabled = own.or(broker.get("sasl.enabled.mechanisms")).filter(|_| protocol.starts_with("SASL"));
        let mechanisms: Vec<_> = enabled
            .iter()
            .flat_map(|all| all.split(','))
            .map(|one| one.trim().to_ascii_uppercase())
            .collect();
        let accepts_tokens = has_token_key && mechanisms.iter().any(|one| one.starts_with("SCRAM"));
        Listener { name: name.to_owned(), protocol: protocol.to_owned(), mechanisms, accepts_tokens }
    };
    let listeners = setting("listeners").split(',').filter_map(|listener| listener.trim().split_once("://"));
    listeners.map(|(name, _)| name).filter(|name| !controllers.contains(name)).map(listener).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(settings: &[(&str, &str)]) -> Vec<String> {
        let settings = settings.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        listeners(&settings, &settings).into_iter().map(|listener| listener.protocol).collect()
    }

    #[test]
    fn listeners_have_the_protocol_of_the_map_or_of_their_name() {
        let listeners = ("listeners", "INSIDE://a:1, SASL_SSL://:2,CONTROLLER://a:3");
        let map = ("listener.security.protocol.map", "CONTROLLER:PLAINTEXT, INSIDE:PLAINTEXT");
        assert_eq!(
            of(&[listeners, map, ("controller.listener.names", "CONTROLLER")]),
            ["PLAINTEXT", "SASL_SSL"]
        );
        assert_eq!(of(&[("listeners", "PLAINTEXT://:9092")]), ["PLAINTEXT"]);
        assert_eq!(of(&[]), [""; 0]);
    }
}
