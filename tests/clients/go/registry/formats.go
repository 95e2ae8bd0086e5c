package main

import (
	"encoding/json"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov3"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type format interface {
	serialize(registry schemaregistry.Client, it topic) []byte
	deserialize(registry schemaregistry.Client, it topic, value []byte) any
}

var formats = map[string]format{"AVRO": avroFormat{}, "JSON": jsonFormat{}, "PROTOBUF": protobufFormat{}}

// The serializers of Avro and JSON derive no schema with references from a value, so it is registered first.
func useRegistered(config *serde.SerializerConfig, registry schemaregistry.Client, it topic) {
	config.AutoRegisterSchemas = false
	config.UseSchemaID = must(registry.Register(it.Name+"-value", it.Schema, false))
}

func fields(it topic) (record map[string]any) {
	check(json.Unmarshal(it.Record, &record))
	return record
}

type avroFormat struct{}

func (avroFormat) serialize(registry schemaregistry.Client, it topic) []byte {
	config := avrov3.NewSerializerConfig()
	useRegistered(&config.SerializerConfig, registry, it)
	return must(must(avrov3.NewSerializer(registry, serde.ValueSerde, config)).Serialize(it.Name, new(fields(it))))
}

func (avroFormat) deserialize(registry schemaregistry.Client, it topic, value []byte) any {
	var record map[string]any
	deserializer := must(avrov3.NewDeserializer(registry, serde.ValueSerde, avrov3.NewDeserializerConfig()))
	check(deserializer.DeserializeInto(it.Name, value, &record))
	return record
}

type jsonFormat struct{}

func (jsonFormat) serialize(registry schemaregistry.Client, it topic) []byte {
	config := jsonschema.NewSerializerConfig()
	config.EnableValidation = true
	useRegistered(&config.SerializerConfig, registry, it)
	return must(must(jsonschema.NewSerializer(registry, serde.ValueSerde, config)).Serialize(it.Name, new(fields(it))))
}

func (jsonFormat) deserialize(registry schemaregistry.Client, it topic, value []byte) any {
	var record map[string]any
	config := jsonschema.NewDeserializerConfig()
	config.EnableValidation = true
	check(must(jsonschema.NewDeserializer(registry, serde.ValueSerde, config)).DeserializeInto(it.Name, value, &record))
	return record
}

type protobufFormat struct{}

func messageOf(it topic, name string) *dynamicpb.Message {
	var files descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(it.Descriptors, &files))
	found := must(must(protodesc.NewFiles(&files)).FindDescriptorByName(protoreflect.FullName(name)))
	return dynamicpb.NewMessage(found.(protoreflect.MessageDescriptor))
}

func (protobufFormat) serialize(registry schemaregistry.Client, it topic) []byte {
	message := messageOf(it, "shop.Order")
	check(protojson.Unmarshal(it.Record, message))
	return must(must(protobuf.NewSerializer(registry, serde.ValueSerde, protobuf.NewSerializerConfig())).Serialize(it.Name, message))
}

func (protobufFormat) deserialize(registry schemaregistry.Client, it topic, value []byte) any {
	deserializer := must(protobuf.NewDeserializer(registry, serde.ValueSerde, protobuf.NewDeserializerConfig()))
	// The deserializer takes the name from the registry's schema.
	deserializer.MessageFactory = func(_, name string) (any, error) { return messageOf(it, name), nil }
	message := must(deserializer.Deserialize(it.Name, value))
	return json.RawMessage(must(protojson.Marshal(message.(proto.Message))))
}
