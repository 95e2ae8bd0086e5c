//! The flags that choose the schemas of `topic produce`.

use chronik_admin_types::ErrorCode::Unavailable;
use chronik_common::admin::command::CommandError;
use chronik_schema::{Encoder, SchemaChoice, SchemaId, SetupError};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, value_parser};

use crate::support::call::Call;
use crate::support::proto_files::ProtoArgs;
use crate::support::schema_registry::RegistrySettings;

const HEADING: &str = "Encoding";

/// How keys and values are encoded.
#[derive(Debug, Clone, Default, Args)]
pub struct SchemaArgs {
    /// Write keys and values as they are, even if the topic has a schema
    #[arg(long, help_heading = HEADING, conflicts_with_all = [
        "subject", "schema_version", "schema_id", "key_subject", "key_schema_version", "key_schema_id", "proto",
        "proto_message", "proto_key_message", "proto_prefix",
    ])]
    pub raw: bool,

    /// Subject of the values' schema [default: TOPIC-value, if the registry has it]
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new(), help_heading = HEADING)]
    pub subject: Option<String>,

    /// Version of that subject [default: the latest]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=i32::MAX.into()), help_heading = HEADING)]
    pub schema_version: Option<u32>,

    /// Id or GUID of the values' schema
    #[arg(long, value_name = "ID", conflicts_with_all = ["subject", "schema_version"], help_heading = HEADING)]
    pub schema_id: Option<SchemaId>,

    /// Subject of the keys' schema [default: TOPIC-key, if the registry has it]
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new(), help_heading = HEADING)]
    pub key_subject: Option<String>,

    /// Version of that subject [default: the latest]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=i32::MAX.into()), help_heading = HEADING)]
    pub key_schema_version: Option<u32>,

    /// Id or GUID of the keys' schema
    #[arg(long, value_name = "ID", conflicts_with_all = ["key_subject", "key_schema_version"], help_heading = HEADING)]
    pub key_schema_id: Option<SchemaId>,

    /// The schema registry.
    #[command(flatten)]
    pub registry: RegistrySettings,

    /// Local Protobuf schemas.
    #[command(flatten)]
    pub proto: ProtoArgs,
}

impl SchemaArgs {
    /// Returns `None` if the bytes are written as they are: with `--raw`, or without a registry and local schemas.
    pub(super) async fn encoder(
        &self,
        call: &Call<'_>,
        topic: &str,
    ) -> Result<Option<Encoder>, CommandError> {
        if self.raw {
            return Ok(None);
        }
        let choices = [
            SchemaChoice {
                subject: self.key_subject.clone(),
                version: self.key_schema_version,
                id: self.key_schema_id,
            },
            SchemaChoice { subject: self.subject.clone(), version: self.schema_version, id: self.schema_id },
        ];
        let (registry, files) = (call.registry(&self.registry).await?, self.proto.given());
        if registry.is_none() && files.is_none() && choices == <[SchemaChoice; 2]>::default() {
            return Ok(None);
        }
        match Encoder::new(registry, files, topic, choices).await {
            Ok(encoder) => Ok(Some(encoder)),
            Err(SetupError::Usage(text)) => Err(CommandError::Usage(text)),
            Err(SetupError::Registry(cause)) => Err(CommandError::Foreign {
                text: format!(
                    "the schema of topic {topic} is unknown, so nothing was written: {cause}. To write without a schema, pass --raw"
                ),
                code: Unavailable,
                exit_code: 1,
            }),
        }
    }
}
