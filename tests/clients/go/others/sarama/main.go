// Driver of sarama. With -modfile=sarama-1.38.mod it is built with version 1.38.1.
package main

import (
	"bufio"
	"context"
	"os"
	"time"

	"chronik-tests/others/driver"
	"github.com/IBM/sarama"
)

func main() {
	driver.Main(map[string]driver.Command{
		"create": create, "delete": remove, "topics": topics, "produce": produce, "consume": consume, "offset": offset,
		"stream": stream,
	})
}

func connect(args driver.Arguments) sarama.Client {
	config := sarama.NewConfig()
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Flush.Frequency = 200 * time.Millisecond
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	if args.Codec != "" {
		driver.Check(config.Producer.Compression.UnmarshalText([]byte(args.Codec)))
	}
	if args.Version != "" {
		version, err := sarama.ParseKafkaVersion(args.Version)
		driver.Check(err)
		config.Version = version
	}
	client, err := sarama.NewClient(args.Brokers, config)
	driver.Check(err)
	return client
}

func admin(args driver.Arguments) sarama.ClusterAdmin {
	admin, err := sarama.NewClusterAdminFromClient(connect(args))
	driver.Check(err)
	return admin
}

func create(_ context.Context, args driver.Arguments) error {
	detail := sarama.TopicDetail{NumPartitions: int32(args.Partitions), ReplicationFactor: int16(args.Replication)}
	return admin(args).CreateTopic(args.Topic, &detail, false)
}

func remove(_ context.Context, args driver.Arguments) error {
	return admin(args).DeleteTopic(args.Topic)
}

// ListTopics also describes the configuration of each topic.
func topics(_ context.Context, args driver.Arguments) error {
	details, err := admin(args).ListTopics()
	names := []string{}
	for name := range details {
		names = append(names, name)
	}
	driver.Say(map[string]any{"topics": names})
	return err
}

func produce(_ context.Context, args driver.Arguments) error {
	producer, err := sarama.NewSyncProducerFromClient(connect(args))
	driver.Check(err)
	var messages []*sarama.ProducerMessage
	for _, record := range args.Records {
		message := sarama.ProducerMessage{Topic: args.Topic, Value: sarama.StringEncoder(record.Value), Timestamp: record.Time()}
		if record.Key != nil {
			message.Key = sarama.StringEncoder(*record.Key)
		}
		messages = append(messages, &message)
	}
	return producer.SendMessages(messages)
}

func stream(_ context.Context, args driver.Arguments) error {
	config := sarama.NewConfig()
	config.Net.TLS.Enable, config.Net.TLS.Config = true, args.Login.TLS()
	config.Net.SASL.Enable, config.Net.SASL.Mechanism = true, sarama.SASLTypeSCRAMSHA512
	config.Net.SASL.User, config.Net.SASL.Password = args.Login.User, args.Login.Password
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &driver.Scram{} }
	producer, err := sarama.NewAsyncProducer(args.Brokers, config)
	driver.Check(err)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			producer.Input() <- &sarama.ProducerMessage{Topic: args.Topic, Value: sarama.StringEncoder(lines.Text())}
		}
		producer.AsyncClose()
	}()
	for failure := range producer.Errors() {
		driver.Say(map[string]any{"error": failure.Err.Error()})
	}
	return nil
}

// A member of a group that reads a number of records from a topic with one partition.
type member struct{ left int }

func (*member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		driver.SayRecord(int(message.Partition), message.Offset, message.Key, message.Value)
		session.MarkMessage(message, "")
		if member.left--; member.left == 0 {
			break
		}
	}
	return nil
}

func consume(ctx context.Context, args driver.Arguments) error {
	group, err := sarama.NewConsumerGroupFromClient(args.Group, connect(args))
	driver.Check(err)
	for member := (member{args.Count}); member.left > 0; {
		driver.Check(ctx.Err())
		driver.Check(group.Consume(ctx, []string{args.Topic}, &member))
	}
	return group.Close()
}

func offset(_ context.Context, args driver.Arguments) error {
	at := map[any]int64{"earliest": sarama.OffsetOldest, "latest": sarama.OffsetNewest}[args.At]
	if timestamp, ok := args.At.(float64); ok {
		at = int64(timestamp)
	}
	found, err := connect(args).GetOffset(args.Topic, int32(args.Partition), at)
	driver.Say(map[string]any{"offset": found})
	return err
}
