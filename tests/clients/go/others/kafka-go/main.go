// Driver of kafka-go.
package main

import (
	"bufio"
	"context"
	"os"
	"sync"
	"time"

	"chronik-tests/others/driver"
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
)

func main() {
	driver.Main(map[string]driver.Command{
		"create": create, "delete": remove, "topics": topics, "produce": produce, "consume": consume, "offset": offset,
		"stream": stream,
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

// The library's own SCRAM package would add three modules.
type mechanism struct{ login driver.Login }
type exchange struct{ scram driver.Scram }

func (mechanism) Name() string { return "SCRAM-SHA-512" }

func (m mechanism) Start(context.Context) (sasl.StateMachine, []byte, error) {
	started := &exchange{}
	driver.Check(started.scram.Begin(m.login.User, m.login.Password, ""))
	first, err := started.scram.Step("")
	return started, []byte(first), err
}

func (e *exchange) Next(_ context.Context, challenge []byte) (bool, []byte, error) {
	response, err := e.scram.Step(string(challenge))
	return e.scram.Done(), []byte(response), err
}

func stream(_ context.Context, args driver.Arguments) error {
	transport := &kafka.Transport{TLS: args.Login.TLS(), SASL: mechanism{args.Login}}
	writer := &kafka.Writer{Addr: kafka.TCP(args.Brokers...), Topic: args.Topic, Transport: transport}
	if args.Acks == "all" {
		writer.RequiredAcks = kafka.RequireAll
	}
	var writes sync.WaitGroup
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		message := kafka.Message{Value: []byte(lines.Text())}
		writes.Go(func() {
			if err := writer.WriteMessages(context.Background(), message); err != nil {
				driver.Say(map[string]any{"error": err.Error()})
			}
		})
	}
	writes.Wait()
	return writer.Close()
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
