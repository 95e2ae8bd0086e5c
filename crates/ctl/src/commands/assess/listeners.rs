//! Finds out how clients connect, from the configuration of a broker.

use super::facts::Settings;

/// Returns the security protocols of all listeners except the controllers'.
pub fn protocols(broker: &Settings) -> Vec<String> {
    let setting = |name: &str| broker.get(name).map(String::as_str).unwrap_or_default();
    let controllers: Vec<_> = setting("controller.listener.names").split(',').map(str::trim).collect();
    let map = setting("listener.security.protocol.map");
    let protocol = |listener: &str| {
        let mut pairs = map.split(',').filter_map(|pair| pair.trim().split_once(':'));
        // A listener that the map does not have is named after its protocol.
        pairs.find(|(name, _)| *name == listener).map_or(listener, |(_, protocol)| protocol).to_owned()
    };
    let listeners = setting("listeners").split(',').filter_map(|listener| listener.trim().split_once("://"));
    listeners.map(|(name, _)| name).filter(|name| !controllers.contains(name)).map(protocol).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(settings: &[(&str, &str)]) -> Vec<String> {
        protocols(&settings.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect())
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
