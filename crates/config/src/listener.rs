//! `[[listeners]]`: the ports for Kafka clients, one for each way to reach a node.
//!
//! Every node has the listener [`DEFAULT_LISTENER`], at `bind.kafka`. Clients are told, for every node, the address of
//! the listener to which they have connected. So clients inside and outside a container network, or with and without
//! TLS, each stay on their own listener.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use chronik_sasl::Mechanism;

use super::NodeConfig;
use super::addresses::is_everywhere;
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Layer, Located, Origin, Setting};
use super::section::{Section, parse};
use super::shown::at;
use super::tls::{TlsFiles, TlsSettings};
use crate::DEFAULT_LISTENER;
use crate::{PrincipalMapping, TrustedProxies};
use chronik_util::HostPort;

/// The longest name of a listener, in bytes.
const MAX_NAME: usize = 64;

/// A listener: a port for Kafka clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KafkaListener {
    /// Its name, the same on all nodes.
    pub name: String,
    /// The address on which the node listens.
    pub bind: HostPort,
    /// The address that clients of this listener are told.
    pub advertise: HostPort,
    /// The certificate files; `None`: the listener does not use TLS.
    pub tls: Option<TlsFiles>,
    /// How the subject of a client's certificate becomes the name of the user, if the client does not log in by other
    /// means.
    pub principal_mapping: PrincipalMapping,
    /// The enabled SASL mechanisms; empty if SASL is not required.
    pub sasl: Vec<Mechanism>,
}

/// TLS and authentication of the listener that every node has.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Protection {
    /// As in [`KafkaListener`].
    pub tls: Option<TlsFiles>,
    /// As in [`KafkaListener`].
    pub principal_mapping: PrincipalMapping,
    /// As in [`KafkaListener`].
    pub sasl: Vec<Mechanism>,
}

impl fmt::Display for KafkaListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tls = match &self.tls {
            None => "",
            Some(TlsFiles { client_ca_file: None, .. }) => " with TLS",
            Some(TlsFiles { client_cert_optional: true, .. }) => " with TLS, client certificates requested",
            Some(_) => " with TLS, client certificates required",
        };
        write!(f, "{} on {} as {}{tls}", self.name, self.bind, self.advertise)?;
        let names: Vec<_> = self.sasl.iter().map(|mechanism| mechanism.name()).collect();
        if names.is_empty() { Ok(()) } else { write!(f, ", authentication by {}", names.join(" or ")) }
    }
}

/// A table of `[[listeners]]`, as the file has it.
#[derive(Debug, Clone)]
pub(super) struct ListenerSettings {
    name: Located<String>,
    pub(super) bind: Setting<HostPort>,
    pub(super) advertise: Setting<HostPort>,
    tls: TlsSettings,
    certificates: CertificateSettings,
    sasl: Vec<Mechanism>,
    proxies: TrustedProxies,
}

/// What the `tls` of a listener can say about client certificates, beside the files that every port with TLS has.
#[derive(Debug, Clone, Default)]
struct CertificateSettings {
    /// `ssl.client.auth`.
    are_optional: Setting<bool>,
    /// `ssl.principal.mapping.rules`.
    mapping: Setting<PrincipalMapping>,
}

impl CertificateSettings {
    fn from_section(section: &mut Section<'_>) -> Result<Self, ConfigError> {
        let are_optional = match section.text("client_auth")? {
            None => None,
            Some(Located { value, origin }) if value == "requested" => Some(Located::new(true, origin)),
            Some(Located { value, origin }) if value == "required" => Some(Located::new(false, origin)),
            Some(Located { value, origin }) => {
                let remedy = "use \"required\" or \"requested\"; without client_ca_file no client certificate is requested";
                let problem = format!("unknown value \"{value}\"");
                return Err(ConfigError::new(Kind::BadValue, &origin, problem, remedy));
            }
        };
        let rules = section.text("principal_mapping_rules")?;
        let mapping = rules.map(|rules| parse(rules, "write rules as RULE:pattern/replacement/, or DEFAULT"));
        Ok(Self { are_optional, mapping: mapping.transpose()? })
    }

    /// Rejects these settings if clients are not asked for certificates, because they would have no effect.
    fn check(&self, tls: &TlsSettings) -> Result<(), ConfigError> {
        match at(&self.are_optional).or(at(&self.mapping)) {
            Some(origin) if !tls.knows_clients() => Err(ConfigError::new(
                Kind::NoEffect,
                origin,
                "it has no effect: client certificates are not requested",
                "set client_ca_file too, or remove this",
            )),
            _ => Ok(()),
        }
    }
}

impl ListenerSettings {
    /// Reads one table of `[[listeners]]`.
    pub(super) fn from_section(mut section: Section<'_>) -> Result<Self, ConfigError> {
        let name = section.text("name")?;
        let name = section.required("name", name)?;
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if name.value.len() > MAX_NAME || !name.value.chars().all(is_allowed) {
            let problem = format!("\"{}\" is not a valid listener name", name.value);
            let remedy = format!("use at most {MAX_NAME} letters, digits, - and _");
            return Err(ConfigError::new(Kind::BadValue, &name.origin, problem, remedy));
        }
        let (bind, advertise) = (section.address("bind")?, section.address("advertise")?);
        let table = section.origin_of("tls");
        let (tls, certificates) = match section.table("tls")? {
            Some(mut tls) => {
                let certificates = CertificateSettings::from_section(&mut tls)?;
                (TlsSettings::from_section(tls, table)?, certificates)
            }
            None => Default::default(),
        };
        certificates.check(&tls)?;
        let mut sasl = Vec::new();
        for mechanism in section.texts("sasl")? {
            let known = parse::<Mechanism>(mechanism, "list the SASL mechanisms")?.value;
            if !sasl.contains(&known) {
                sasl.push(known);
            }
        }
        let proxies = TrustedProxies::from_section(&mut section)?;
        section.finish()?;
        Ok(Self { name, bind, advertise, tls, certificates, sasl, proxies })
    }

    pub(super) fn is_default(&self) -> bool {
        self.name.value == DEFAULT_LISTENER
    }

    pub(super) fn origin(&self) -> &Origin {
        &self.name.origin
    }
}

/// Returns the protection of the default listener, and all further listeners. Clients of a further listener are told
/// the host `advertised`, unless its table sets another one.
pub(super) fn listeners(
    layer: &Layer,
    advertised: &HostPort,
) -> Result<(Protection, Vec<KafkaListener>), ConfigError> {
    let (mut names, mut default, mut further) = (BTreeSet::new(), Protection::default(), Vec::new());
    for settings in &layer.listeners {
        let ListenerSettings { name, bind, advertise: configured, tls, certificates, sasl, .. } =
            settings.clone();
        if !names.insert(name.value.clone()) {
            let problem = format!("two listeners are named {}", name.value);
            return Err(ConfigError::new(
                Kind::Contradiction,
                &name.origin,
                problem,
                "give each its own name",
            ));
        }
        if sasl.contains(&Mechanism::OAuthBearer) && !layer.oauthbearer.is_set() {
            let problem = "OAUTHBEARER is enabled but no token signing keys are configured";
            let remedy = "set oauthbearer.jwks_endpoint_url, or remove OAUTHBEARER";
            return Err(ConfigError::new(Kind::Missing, &name.origin, problem, remedy));
        }
        let mut tls = tls.resolve("tls", &format!("the listener {}", name.value))?;
        if let Some(tls) = &mut tls {
            tls.client_cert_optional = certificates.are_optional.is_some_and(|set| set.value);
        }
        let principal_mapping = certificates.mapping.map_or_default(|set| set.value);
        if settings.is_default() {
            default = Protection { tls, principal_mapping, sasl };
            continue;
        }
        let Some(bind) = bind else {
            let problem = format!("the listener {} has no bind address", name.value);
            let remedy = "add bind = \"0.0.0.0:PORT\"";
            return Err(ConfigError::new(Kind::Missing, &name.origin, problem, remedy));
        };
        if let Some(Located { value, origin }) =
            configured.as_ref().filter(|configured| is_everywhere(&configured.value.host))
        {
            let problem = format!("{value} is a bind address, not an address that clients can connect to");
            let remedy = "advertise a host name or an IP address";
            return Err(ConfigError::new(Kind::Contradiction, origin, problem, remedy));
        }
        let configured =
            configured.map_or_else(|| advertised.with_port(bind.value.port), |configured| configured.value);
        further.push(KafkaListener {
            name: name.value,
            bind: bind.value,
            advertise: configured,
            tls,
            principal_mapping,
            sasl,
        });
    }
    Ok((default, further))
}

/// Returns the proxies of the listeners that have any, by the listener's name.
pub(super) fn proxies(layer: &Layer) -> BTreeMap<String, TrustedProxies> {
    let proxied = layer.listeners.iter().filter(|listener| !listener.proxies.is_empty());
    proxied.map(|listener| (listener.name.value.clone(), listener.proxies.clone())).collect()
}

impl NodeConfig {
    /// Returns the proxies from which the listener of this name accepts the PROXY protocol.
    pub fn trusted_proxies(&self, listener: &str) -> TrustedProxies {
        self.origins.proxies.get(listener).cloned().unwrap_or_default()
    }

    /// Describes each listener for operators.
    pub(super) fn describe_listeners(&self) -> Vec<String> {
        let describe = |listener: &KafkaListener| match self.origins.proxies.get(&listener.name) {
            Some(proxies) => format!("{listener}, PROXY protocol from {proxies}"),
            None => listener.to_string(),
        };
        self.kafka_listeners().iter().map(describe).collect()
    }

    /// Returns all listeners for Kafka clients, the default one first.
    pub fn kafka_listeners(&self) -> Vec<KafkaListener> {
        let default = KafkaListener {
            name: DEFAULT_LISTENER.into(),
            bind: self.bind.kafka.clone(),
            advertise: self.advertise.kafka.clone(),
            tls: self.kafka_protection.tls.clone(),
            principal_mapping: self.kafka_protection.principal_mapping.clone(),
            sasl: self.kafka_protection.sasl.clone(),
        };
        std::iter::once(default).chain(self.further_listeners.iter().cloned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{file, resolve};
    use super::*;

    fn configured(text: &str) -> Result<Vec<KafkaListener>, ConfigError> {
        let layer = file::parse_file(&SourceFile { name: "node.toml".into(), text: text.into() })?;
        Ok(resolve::resolve(layer)?.kafka_listeners())
    }

    /// The ports for Kafka clients, as they are shown.
    fn listeners_of(text: &str) -> Vec<String> {
        configured(text).unwrap().iter().map(ToString::to_string).collect()
    }

    /// A listener whose `tls` has these keys beside the node's own files.
    fn with_tls(keys: &str) -> String {
        let tls = format!("tls = {{ cert_file = \"n.pem\", key_file = \"n.key\", {keys} }}");
        format!("[[listeners]]\nname = \"default\"\n{tls}\n")
    }

    #[test]
    fn certificates_of_clients_are_required_unless_the_file_says_that_they_are_requested() {
        let end =
            |keys: &str| listeners_of(&with_tls(keys)).remove(0).split_once("TLS").unwrap().1.to_owned();
        assert_eq!(end("client_ca_file = \"ca.pem\""), ", client certificates required");
        let requested = "client_ca_file = \"ca.pem\", client_auth = \"requested\"";
        assert_eq!(end(requested), ", client certificates requested");
        let mapped =
            "client_ca_file = \"ca.pem\", principal_mapping_rules = \"RULE:^CN=(.*?),.*$/$1/L, DEFAULT\"";
        let listener = configured(&with_tls(mapped)).unwrap().remove(0);
        assert_eq!(listener.principal_mapping.name("CN=Alice,O=us").as_deref(), Some("alice"));
    }

    #[test]
    fn what_is_wrong_with_certificates_of_clients_is_reported() {
        for (keys, expected) in [
            (
                "client_auth = \"requested\"",
                "node.toml, line 3, listeners.tls.client_auth: it has no effect: client certificates are not requested; \
                 set client_ca_file too, or remove this",
            ),
            (
                "client_ca_file = \"ca.pem\", client_auth = \"none\"",
                "node.toml, line 3, listeners.tls.client_auth: unknown value \"none\"; \
                 use \"required\" or \"requested\"; without client_ca_file no client certificate is requested",
            ),
            (
                "client_ca_file = \"ca.pem\", principal_mapping_rules = \"RULE:CN=x\"",
                "node.toml, line 3, listeners.tls.principal_mapping_rules: \"RULE:CN=x\" does not begin with a rule; \
                 write rules as RULE:pattern/replacement/, or DEFAULT",
            ),
        ] {
            assert_eq!(configured(&with_tls(keys)).unwrap_err().to_string(), expected);
        }
    }

    #[test]
    fn a_node_has_one_listener_by_default() {
        assert_eq!(listeners_of(""), ["default on 127.0.0.1:9092 as localhost:9092"]);
    }

    #[test]
    fn further_ones_are_advertised_at_the_host_of_the_first_or_where_the_file_says() {
        let text = r#"
            [advertise]
            kafka = "inside1:9092"
            [[listeners]]
            name = "secure"
            bind = "0.0.0.0:9093"
            tls = { cert_file = "n.pem", key_file = "n.key" }
            [[listeners]]
            name = "outside"
            bind = "0.0.0.0:9094"
            advertise = "kafka1.example.com:30094"
        "#;
        assert_eq!(
            listeners_of(text),
            [
                "default on 127.0.0.1:9092 as inside1:9092",
                "secure on 0.0.0.0:9093 as inside1:9093 with TLS",
                "outside on 0.0.0.0:9094 as kafka1.example.com:30094",
            ]
        );
    }

    #[test]
    fn the_first_one_can_be_described_in_the_same_way() {
        let text = r#"
            [[listeners]]
            name = "default"
            bind = "0.0.0.0:9093"
            advertise = "a:9093"
            tls = { cert_file = "n.pem", key_file = "n.key" }
        "#;
        assert_eq!(listeners_of(text), ["default on 0.0.0.0:9093 as a:9093 with TLS"]);
    }
}
