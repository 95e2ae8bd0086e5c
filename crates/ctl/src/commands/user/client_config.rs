//! `--client-config`: the settings with which an application connects as a user.
//!
//! Everything that can fail happens before the user gets its password, which is shown only once.

use std::path::PathBuf;

use chronik_admin_types::v1::{LIST_NODES, ListenerView, NODE_CONFIG, NodeInfo};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::CommandError;
use chronik_config::DEFAULT_LISTENER;
use chronik_util::HostPort;
use clap::{Args, ValueEnum};

use crate::support::call::Call;
use crate::support::files::unusable;

/// The mechanisms that use a password, the best first.
const MECHANISMS: [&str; 3] = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"];

/// The arguments that request settings.
#[derive(Debug, Clone, Args)]
pub struct ClientConfigArgs {
    /// Print complete settings for this client library, instead of only the password
    #[arg(long, value_name = "LIBRARY", value_enum, ignore_case = true)]
    client_config: Option<Library>,

    /// The listener in those settings [default: the first that accepts a password]
    #[arg(long, value_name = "NAME", requires = "client_config")]
    listener: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Library {
    /// A properties file for Kafka's own clients and tools
    Java,
    /// A file for kcat -F, with the settings of the clients for C, Go, .NET and Python
    Librdkafka,
}

/// The settings without the credentials.
pub(super) struct ClientConfig {
    library: Library,
    listener: ListenerView,
    mechanism: &'static str,
    addresses: Vec<HostPort>,
    /// The path and the certificates of the CAs; `None` for those of the system.
    authorities: Option<(PathBuf, String)>,
}

impl ClientConfigArgs {
    /// Returns `None` if no settings were requested.
    pub(super) async fn fetch(
        &self,
        call: &Call<'_>,
        client: &AdminClient,
        user: &str,
        password: Option<&str>,
    ) -> Result<Option<ClientConfig>, CommandError> {
        let Some(library) = self.client_config else { return Ok(None) };
        let is_unfit = |text: &str| {
            text.contains(char::is_control) || (library == Library::Librdkafka && text.trim() != text)
        };
        if is_unfit(user) || password.is_some_and(is_unfit) {
            let text = "the name or password has a control character or surrounding white space, which such a file cannot hold";
            return Err(CommandError::Usage(format!("{text}; choose another, or omit --client-config")));
        }
        let mut nodes = client.fetch(&LIST_NODES, [], &[]).await?.nodes;
        nodes.retain(|it| it.node.role.is_some());
        let id = nodes
            .iter()
            .map(|it| &it.node)
            .find(|node| node.alive)
            .map_or_default(|node| node.node_id.to_string());
        let (listener, mechanism) = self
            .choose(client.fetch(&NODE_CONFIG, [&id], &[]).await?.listeners)
            .map_err(CommandError::Usage)?;
        let address = |it: &NodeInfo| match listener.name.as_str() {
            DEFAULT_LISTENER => Some(it.node.kafka.clone()),
            name => it.listeners.get(name)?.parse().ok(),
        };
        let read = |path: PathBuf| {
            let absolute = std::path::absolute(&path).map_err(|error| unusable(&path, &error))?;
            let text = chronik_tls::pem::read_text(&path).map_err(CommandError::usage)?;
            Ok::<_, CommandError>((absolute, only_certificates(&text)))
        };
        let authorities = call
            .common
            .trusted_authorities(call.session.environment)
            .filter(|_| listener.tls)
            .map(read)
            .transpose()?;
        if listener.tls && !listener.has_admin_certificate {
            call.note("Warning: the listener and the admin API have different certificates. Check that the settings name the listener's CA.");
        }
        if listener.requires_client_certificate {
            call.note("Warning: the listener also requires a client certificate. Add it to the settings.");
        }
        Ok(Some(ClientConfig {
            library,
            mechanism,
            addresses: nodes.iter().filter_map(address).collect(),
            listener,
            authorities,
        }))
    }

    fn choose(&self, listeners: Vec<ListenerView>) -> Result<(ListenerView, &'static str), String> {
        if listeners.is_empty() {
            return Err("this node does not report its listeners; upgrade it, or omit --client-config".into());
        }
        let mechanism = |it: &ListenerView| {
            MECHANISMS.into_iter().find(|name| it.sasl.iter().any(|offered| offered == name))
        };
        let usable: Vec<_> =
            listeners.into_iter().filter_map(|it| mechanism(&it).map(|mechanism| (it, mechanism))).collect();
        let names = usable.iter().map(|(it, _)| it.name.as_str()).collect::<Vec<_>>().join(", ");
        let chosen =
            usable.into_iter().find(|(it, _)| self.listener.as_ref().is_none_or(|name| *name == it.name));
        chosen.ok_or_else(|| match names.as_str() {
            "" => "no listener accepts a password, so clients need only bootstrap.servers; omit --client-config, or add sasl to a listener".to_owned(),
            names => format!("no listener of that name accepts a password; pass one of these to --listener: {names}"),
        })
    }
}

/// A file of CAs may also hold a private key.
fn only_certificates(pem: &str) -> String {
    const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
    const END: &str = "-----END CERTIFICATE-----";
    let bodies = pem
        .split(BEGIN)
        .skip(1)
        .filter_map(|rest| Some(rest.split_once(END)?.0.split_whitespace().collect::<String>()));
    bodies.map(|body| [BEGIN, &body, END, ""].join("\n")).collect()
}

impl ClientConfig {
    pub(super) fn render(&self, user: &str, password: &str) -> String {
        let listed = |address: &dyn Fn(&HostPort) -> String| {
            self.addresses.iter().map(address).collect::<Vec<_>>().join(",")
        };
        let (protocol, scheme) =
            if self.listener.tls { ("SASL_SSL", "https") } else { ("SASL_PLAINTEXT", "http") };
        let registry = self
            .listener
            .schema_registry_port
            .map(|port| listed(&|it| format!("{scheme}://{}", it.with_port(port))));
        let mut settings = vec![
            ("bootstrap.servers", listed(&HostPort::to_string)),
            ("security.protocol", protocol.to_owned()),
            ("sasl.mechanism", self.mechanism.to_owned()),
        ];
        if self.library == Library::Librdkafka {
            settings.extend([("sasl.username", user.to_owned()), ("sasl.password", password.to_owned())]);
            if let Some((path, _)) = &self.authorities {
                settings.push((
                    "# Copy the following CA file to the application's host.\nssl.ca.location",
                    path.display().to_string(),
                ));
            }
            // librdkafka rejects the settings of a registry's client.
            settings.extend(registry.map(|urls| {
                ("# The schema registry accepts the same user, password and CA.\n# schema.registry.url", urls)
            }));
            return settings.iter().map(|(name, value)| [name, "=", value, "\n"].concat()).collect();
        }
        let module =
            if self.mechanism == "PLAIN" { "plain.PlainLoginModule" } else { "scram.ScramLoginModule" };
        let [quoted_user, quoted_password] =
            [user, password].map(|text| text.replace('\\', "\\\\").replace('"', "\\\""));
        let login = format!(
            "org.apache.kafka.common.security.{module} required username=\"{quoted_user}\" password=\"{quoted_password}\";"
        );
        settings.push(("sasl.jaas.config", login));
        let trust = |kind, certificates| {
            self.authorities
                .iter()
                .flat_map(move |(_, pem)| [(kind, "PEM".to_owned()), (certificates, pem.clone())])
        };
        settings.extend(trust("ssl.truststore.type", "ssl.truststore.certificates"));
        if let Some(urls) = registry {
            settings.extend([
                ("schema.registry.url", urls),
                ("basic.auth.credentials.source", "USER_INFO".to_owned()),
                ("basic.auth.user.info", format!("{user}:{password}")),
            ]);
            settings.extend(trust(
                "schema.registry.ssl.truststore.type",
                "schema.registry.ssl.truststore.certificates",
            ));
        }
        settings.iter().map(|(name, value)| [name, "=", &property(value), "\n"].concat()).collect()
    }
}

/// Escapes a value for a properties file, which Java reads as ISO 8859-1.
fn property(value: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(b'\\') => "\\\\".to_owned(),
        Ok(b'\n') => "\\n".to_owned(),
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    value.encode_utf16().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn java_settings_escape_the_password_and_omit_a_key_in_the_file_of_the_ca() {
        let pem = "-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----\n-----BEGIN CERTIFICATE-----\r\nAB\r\nCD\r\n-----END CERTIFICATE-----";
        let listener = ListenerView {
            name: "default".into(),
            tls: true,
            has_admin_certificate: true,
            requires_client_certificate: false,
            sasl: Vec::new(),
            schema_registry_port: None,
        };
        let config = ClientConfig {
            library: Library::Java,
            listener,
            mechanism: MECHANISMS[0],
            addresses: vec![HostPort::new("a", 9092), HostPort::new("::1", 9092)],
            authorities: Some((PathBuf::new(), only_certificates(pem))),
        };
        let expected = r#"bootstrap.servers=a:9092,[::1]:9092
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="\\"\\\\\u00e4";
ssl.truststore.type=PEM
ssl.truststore.certificates=-----BEGIN CERTIFICATE-----\nABCD\n-----END CERTIFICATE-----\n
"#;
        assert_eq!(config.render("shop", "\"\\ä"), expected);
    }
}
