// Driver of kafka-go.
package main

import (
	"context"
	"time"

	"chronik-tests/others/driver"
	"github.com/segmentio/kafka-go"
)

func main() {
	driver.Main(map[string]driver.Command{
		"create": create, "delete": remove, "topics": topics, "produce": produce, "consume": consume, "offset": offset,
	})
}

func dial(args driver.Arguments) *kafka.Conn {
	conn, err := kafka.Dial("tcp", args.Brokers[0])
	driver.Check(err)
	return conn
}

func create(_ context.Context, args driver.Arguments) error {
	return dial(args).CreateTopics(kafka.TopicConfig{Topic: args.Topic, NumPartitions: args.Partitions, ReplicationFactor: args.Replication})
}

func remove(_ context.Context, args driver.Arguments) error {
	return dial(args).DeleteTopics(args.Topic)
}

func topics(ctx context.Context, args driver.Arguments) error {
	client := kafka.Client{Addr: kafka.TCP(args.Brokers...)}
	metadata, err := client.Metadata(ctx, &kafka.MetadataRequest{})
	driver.Check(err)
	names := []string{}
	for _, topic := range metadata.Topics {
		names = append(names, topic.Name)
	}
	driver.Say(map[string]any{"topics": names})
	return nil
}

// Conn, unlike Writer, puts the last timestamp into the batch header instead of the greatest.
func produce(ctx context.Context, args driver.Arguments) error {
	conn, err := kafka.DialLeader(ctx, "tcp", args.Brokers[0], args.Topic, 0)
	driver.Check(err)
	var codec kafka.Compression
	driver.Check(codec.UnmarshalText([]byte(args.Codec)))
	var messages []kafka.Message
	for _, record := range args.Records {
		message := kafka.Message{Value: []byte(record.Value), Time: record.Time()}
		if record.Key != nil {
			message.Key = []byte(*record.Key)
		}
		messages = append(messages, message)
	}
	_, err = conn.WriteCompressedMessages(codec.Codec(), messages...)
	return err
}

func consume(ctx context.Context, args driver.Arguments) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: args.Brokers, Topic: args.Topic, GroupID: args.Group, MaxWait: time.Second})
	for range args.Count {
		message, err := reader.ReadMessage(ctx)
		driver.Check(err)
		driver.SayRecord(message.Partition, message.Offset, message.Key, message.Value)
	}
	return reader.Close()
}

func offset(ctx context.Context, args driver.Arguments) error {
	conn, err := kafka.DialLeader(ctx, "tcp", args.Brokers[0], args.Topic, args.Partition)
	driver.Check(err)
	var found int64
	switch args.At {
	case "earliest":
		found, err = conn.ReadFirstOffset()
	case "latest":
		found, err = conn.ReadLastOffset()
	default:
		found, err = conn.ReadOffset(time.UnixMilli(int64(args.At.(float64))))
	}
	driver.Say(map[string]any{"offset": found})
	return err
}
