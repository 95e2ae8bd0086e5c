// Package driver has the command line of ../../../python/driver.py for the Go clients in this module.
package driver

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"
)

type Record struct {
	Key   *string
	Value string
	// Milliseconds since 1970; 0 stands for now.
	Timestamp int64
}

func (record Record) Time() time.Time {
	if record.Timestamp == 0 {
		return time.Now()
	}
	return time.UnixMilli(record.Timestamp)
}

type Arguments struct {
	Brokers     []string
	Topic       string
	Partitions  int
	Replication int
	Records     []Record
	Codec       string
	Count       int
	Group       string
	Partition   int
	At          any
	// The Kafka version that sarama assumes; empty for its default.
	Version string
	// "all" overrides kafka-go's default in stream, which is no acknowledgement.
	Acks  string
	Login Login
}

type Command func(context.Context, Arguments) error

func Main(commands map[string]Command) {
	args := Arguments{Brokers: strings.Split(os.Args[1], ",")}
	Check(json.Unmarshal([]byte(os.Args[3]), &args))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	Check(commands[os.Args[2]](ctx, args))
}

func Check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func Say(fields map[string]any) {
	Check(json.NewEncoder(os.Stdout).Encode(fields))
}

func SayRecord(partition int, offset int64, key, value []byte) {
	fields := map[string]any{"partition": partition, "offset": offset, "key": nil, "value": string(value)}
	if key != nil {
		fields["key"] = string(key)
	}
	Say(fields)
}
