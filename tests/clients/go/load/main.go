// Load generator of the benchmarks. It produces or consumes records of 1,000 bytes with franz-go, and prints one line of JSON.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytes = 1000
	// Of all producers together. It is the default of one Java producer.
	bufferBytes = 32 << 20
)

var (
	bootstrap  = flag.String("bootstrap", "", "brokers, separated by commas")
	topic      = flag.String("topic", "", "the topic")
	consumed   = flag.Int("consume", 0, "read this many records from the beginning instead of producing")
	producers  = flag.Int("producers", 1, "clients, each with its own connections")
	batchBytes = flag.Int("batch-bytes", 16384, "the largest batch")
	keyed      = flag.Bool("keyed", false, "give each record a random key")
	rate       = flag.Float64("rate", 0, "records per second of all producers; 0 for no limit")
	warmUp     = flag.Duration("warm-up", 0, "load before the measurement")
	duration   = flag.Duration("duration", time.Second, "of the measurement")
)

type result struct {
	// All records that were acknowledged or read, including those of the warm-up.
	Records          int     `json:"records"`
	RecordsPerSecond float64 `json:"records_per_second"`
	// With a rate: from the time at which a record was due until its acknowledgement.
	P50 float64 `json:"p50_ms"`
	P99 float64 `json:"p99_ms"`
}

func main() {
	flag.Parse()
	// The heap is small, so the default would collect it many times a second.
	debug.SetGCPercent(400)
	report := func(result any) { check(json.NewEncoder(os.Stdout).Encode(result)) }
	switch {
	case *shareGroups != "":
		acceptRecords(report)
	case *consumed > 0:
		report(consume())
	default:
		report(produce())
	}
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*bootstrap, ",")...))...)
	check(err)
	return client
}

// What one producer has counted. franz-go calls the callbacks of one client one at a time.
type tally struct {
	acknowledged, measured int
	latencies              []time.Duration
}

func produce() result {
	tallies := make([]tally, *producers)
	start := time.Now()
	var running sync.WaitGroup
	for index := range tallies {
		running.Go(func() { tallies[index].produce(start) })
	}
	running.Wait()
	var all tally
	for _, one := range tallies {
		all = tally{all.acknowledged + one.acknowledged, all.measured + one.measured, append(all.latencies, one.latencies...)}
	}
	slices.Sort(all.latencies)
	return result{all.acknowledged, float64(all.measured) / duration.Seconds(), all.percentile(50), all.percentile(99)}
}

// Idempotent, with acks=all. Both are the defaults of franz-go.
func (t *tally) produce(start time.Time) {
	client := connect(
		kgo.DefaultProduceTopic(*topic),
		kgo.ProducerLinger(time.Millisecond),
		kgo.ProducerBatchMaxBytes(int32(*batchBytes)),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(bufferBytes/recordBytes / *producers),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)),
	)
	defer client.Close()
	value := make([]byte, recordBytes)
	for index := range value {
		value[index] = byte(rand.Uint32())
	}
	from, until := start.Add(*warmUp), start.Add(*warmUp+*duration)
	acknowledge := func(record *kgo.Record, err error) {
		check(err)
		now := time.Now()
		t.acknowledged++
		if now.After(from) && now.Before(until) {
			t.measured++
		}
		if *rate > 0 && record.Timestamp.After(from) {
			t.latencies = append(t.latencies, now.Sub(record.Timestamp))
		}
	}
	for sent := 0; ; sent++ {
		due := time.Now()
		if *rate > 0 {
			due = start.Add(time.Duration(float64(sent**producers) / *rate * float64(time.Second)))
			time.Sleep(time.Until(due))
		}
		if due.After(until) {
			break
		}
		record := &kgo.Record{Value: value, Timestamp: due}
		if *keyed {
			record.Key = binary.BigEndian.AppendUint64(nil, rand.Uint64())
		}
		client.Produce(context.Background(), record, acknowledge)
	}
	check(client.Flush(context.Background()))
}

func (t *tally) percentile(percent int) float64 {
	if len(t.latencies) == 0 {
		return 0
	}
	return t.latencies[len(t.latencies)*percent/100].Seconds() * 1000
}

// The time includes connecting, and finding the partitions.
func consume() result {
	start := time.Now()
	client := connect(kgo.ConsumeTopics(*topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer client.Close()
	read := 0
	for read < *consumed {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		read += fetches.NumRecords()
	}
	return result{Records: read, RecordsPerSecond: float64(read) / time.Since(start).Seconds()}
}
