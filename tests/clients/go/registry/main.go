// Writes and reads records with Confluent's serializers and franz-go. tests/cluster/test_registry_clients.py describes the commands.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strings"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/twmb/franz-go/pkg/kgo"
)

type request struct {
	Command     string
	Bootstrap   string
	Registries  []string
	RetryWaitMs int
	Topics      []topic
}

type topic struct {
	Name        string
	Format      string
	Schema      schemaregistry.SchemaInfo
	Descriptors []byte
	Record      json.RawMessage
	Count       int
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func main() {
	var wanted request
	check(json.NewDecoder(os.Stdin).Decode(&wanted))
	config := schemaregistry.NewConfig(strings.Join(wanted.Registries, ","))
	config.RetriesWaitMs = wanted.RetryWaitMs
	registry := must(schemaregistry.NewClient(config))
	kafka := must(kgo.NewClient(
		kgo.SeedBrokers(strings.Split(wanted.Bootstrap, ",")...),
		kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()), // kafkajs cannot read the default, Snappy
	))
	defer kafka.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	if wanted.Command == "write" {
		for _, it := range wanted.Topics {
			value := formats[it.Format].serialize(registry, it)
			check(kafka.ProduceSync(ctx, &kgo.Record{Topic: it.Name, Value: value}).FirstErr())
		}
		return
	}
	values := map[string][][]byte{}
	for _, it := range wanted.Topics {
		kafka.AddConsumeTopics(it.Name)
	}
	records := map[string][]any{}
	for _, it := range wanted.Topics {
		for len(values[it.Name]) < it.Count {
			fetches := kafka.PollFetches(ctx)
			check(fetches.Err())
			for record := range fetches.RecordsAll() {
				values[record.Topic] = append(values[record.Topic], record.Value)
			}
		}
		for _, value := range values[it.Name] {
			records[it.Name] = append(records[it.Name], formats[it.Format].deserialize(registry, it, value))
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(records))
}
