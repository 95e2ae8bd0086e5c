// Load generator of the benchmarks. It produces or consumes records of 1,000 bytes with franz-go, and prints one line of JSON.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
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
	"sync/atomic"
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
	caFile     = flag.String("ca-file", "", "connect with TLS, and trust the certificates in this PEM file")
	topic      = flag.String("topic", "", "the topic")
	consumed   = flag.Int("consume", 0, "read this many records from the beginning instead of producing")
	producers  = flag.Int("producers", 1, "clients, each with its own connections")
	batchBytes = flag.Int("batch-bytes", 16384, "the largest batch")
	keyed      = flag.Bool("keyed", false, "give each record a random key")
	codec      = flag.String("compression", "none", "none, lz4 or zstd; with a codec, the values are JSON that differs between records")
	rate       = flag.Float64("rate", 0, "records per second of all producers; 0 for no limit")
	burst      = flag.Int("burst", 1, "with a rate: how many records are due at the same time")
	warmUp     = flag.Duration("warm-up", 0, "load before the measurement")
	duration   = flag.Duration("duration", time.Second, "of the measurement")

	recordLimit        = flag.Int("records", 0, "each producer stops after this many; 0 for no limit")
	keyCount           = flag.Uint64("keys", 1<<63, "the number of different keys")
	transactionRecords = flag.Int("transaction-records", 0, "records per transaction of one producer; every tenth aborts")
	windows            = flag.Int("windows", 1, "parts of the measurement, each with its own p99")
	consumers          = flag.Int("consumers", 1, "clients that each read -consume records, or the members of -group")
	onlyPartition      = flag.Int("partition", -1, "with -consume and without -group: read only this partition")
	fetchMinBytes      = flag.Int("fetch-min-bytes", 1, "with -consume and without -group: fetch.min.bytes")
	consumerGroup      = flag.String("group", "", "with -consume: read in this group for -duration")
	lifetime           = flag.Duration("lifetime", time.Minute, "the mean time until a member is replaced; the first one stays")
)

type result struct {
	// All records that were acknowledged or read, including those of the warm-up.
	Records          int     `json:"records"`
	RecordsPerSecond float64 `json:"records_per_second"`
	// With a rate: from the time at which a record was due until its acknowledgement.
	// For consumers: the age of the oldest record in each partition of a response.
	P50       float64   `json:"p50_ms"`
	P99       float64   `json:"p99_ms"`
	WindowP99 []float64 `json:"window_p99_ms"`
	// Produce requests, including those of the warm-up.
	Requests int64 `json:"requests"`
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
	if *caFile != "" {
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: trustedCertificates()}))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*bootstrap, ",")...))...)
	check(err)
	return client
}

func trustedCertificates() *x509.CertPool {
	text, err := os.ReadFile(*caFile)
	check(err)
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		check(fmt.Errorf("%s has no certificate in PEM format", *caFile))
	}
	return pool
}

// What one client has counted. franz-go calls the callbacks of one client one at a time.
type tally struct {
	records, measured int
	// By window.
	latencies [][]time.Duration
	requests  atomic.Int64
}

func (t *tally) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	const produceKey = 0
	if key == produceKey && err == nil {
		t.requests.Add(1)
	}
}

// Runs the clients side by side. `elapsed` returns the time in which they counted `measured`.
func runClients(count int, run func(int, *tally), elapsed func() time.Duration) (all result) {
	tallies := make([]tally, count)
	var running sync.WaitGroup
	for index := range tallies {
		tallies[index].latencies = make([][]time.Duration, *windows)
		running.Go(func() { run(index, &tallies[index]) })
	}
	running.Wait()
	seconds, byWindow := elapsed().Seconds(), make([][]time.Duration, *windows)
	for index := range tallies {
		one := &tallies[index]
		all.Records += one.records
		all.RecordsPerSecond += float64(one.measured) / seconds
		all.Requests += one.requests.Load()
		for window, latencies := range one.latencies {
			byWindow[window] = append(byWindow[window], latencies...)
		}
	}
	for _, latencies := range byWindow {
		all.WindowP99 = append(all.WindowP99, percentile(latencies, 99))
	}
	latencies := slices.Concat(byWindow...)
	all.P50, all.P99 = percentile(latencies, 50), percentile(latencies, 99)
	return all
}

func produce() result {
	start := time.Now()
	elapsed := func() time.Duration { return min(*duration, time.Since(start)-*warmUp) }
	return runClients(*producers, func(_ int, t *tally) { t.produce(start) }, elapsed)
}

// Idempotent, with acks=all. Both are the defaults of franz-go.
func (t *tally) produce(start time.Time) {
	options := []kgo.Opt{
		kgo.WithHooks(t),
		kgo.DefaultProduceTopic(*topic),
		kgo.ProducerLinger(time.Millisecond),
		kgo.ProducerBatchMaxBytes(int32(*batchBytes)),
		kgo.ProducerBatchCompression(compression()),
		kgo.MaxBufferedRecords(bufferBytes / recordBytes / *producers),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)),
	}
	if *transactionRecords > 0 {
		options = append(options, kgo.TransactionalID(*topic))
	}
	client := connect(options...)
	defer client.Close()
	values := recordValues()
	from, until := start.Add(*warmUp), start.Add(*warmUp+*duration)
	acknowledge := func(record *kgo.Record, err error) {
		check(err)
		now := time.Now()
		t.records++
		if now.After(from) && now.Before(until) {
			t.measured++
		}
		if *rate > 0 && record.Timestamp.After(from) {
			window := min(int(record.Timestamp.Sub(from)*time.Duration(*windows) / *duration), *windows-1)
			t.latencies[window] = append(t.latencies[window], now.Sub(record.Timestamp))
		}
	}
	for sent := 0; *recordLimit == 0 || sent < *recordLimit; sent++ {
		due := time.Now()
		if *rate > 0 {
			due = start.Add(time.Duration(float64((sent-sent%*burst)**producers) / *rate * float64(time.Second)))
			time.Sleep(time.Until(due))
		}
		if due.After(until) {
			break
		}
		if size := *transactionRecords; size > 0 && sent%size == 0 {
			finishRecords(client, sent/size%10 != 0)
			check(client.BeginTransaction())
		}
		record := &kgo.Record{Value: values[sent%len(values)], Timestamp: due}
		if *keyed {
			record.Key = binary.BigEndian.AppendUint64(nil, rand.Uint64N(*keyCount))
		}
		client.Produce(context.Background(), record, acknowledge)
	}
	finishRecords(client, kgo.TryCommit)
}

func compression() kgo.CompressionCodec {
	codecs := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}
	chosen, isKnown := codecs[*codec]
	if !isKnown {
		check(fmt.Errorf("unknown compression %q: use none, lz4 or zstd", *codec))
	}
	return chosen
}

// The values that a producer sends in turn. A codec gets many different ones, since it would reduce a repeated value to nothing.
func recordValues() [][]byte {
	if *codec == "none" {
		value := make([]byte, recordBytes)
		for index := range value {
			value[index] = byte(rand.Uint32())
		}
		return [][]byte{value}
	}
	values := make([][]byte, 2048)
	for index := range values {
		var value []byte
		for len(value) < recordBytes {
			value = fmt.Appendf(value, `{"product":%d,"quantity":%d,"state":"shipped"},`, rand.N(1_000_000), rand.N(9))
		}
		values[index] = value[:recordBytes]
	}
	return values
}

// Waits for all acknowledgements, and ends the transaction if one is open.
func finishRecords(client *kgo.Client, end kgo.TransactionEndTry) {
	check(client.Flush(context.Background()))
	if *transactionRecords > 0 {
		check(client.EndTransaction(context.Background(), end))
	}
}

func percentile(latencies []time.Duration, percent int) float64 {
	if len(latencies) == 0 {
		return 0
	}
	slices.Sort(latencies)
	return latencies[len(latencies)*percent/100].Seconds() * 1000
}

// The time includes connecting, and finding the partitions. It ends with the last record, before the clients close.
func consume() result {
	start := time.Now()
	ends := make([]time.Duration, *consumers)
	run := func(index int, t *tally) {
		if *consumerGroup != "" {
			t.churn(start.Add(*duration), index == 0)
		} else {
			options := []kgo.Opt{consumedPartitions(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
			if *fetchMinBytes > 1 {
				// The timeout is that of the Java consumer; franz-go would wait 5 s.
				options = append(options, kgo.FetchMinBytes(int32(*fetchMinBytes)), kgo.FetchMaxWait(500*time.Millisecond))
			}
			client := connect(options...)
			defer client.Close()
			t.consume(client, start.Add(*warmUp))
		}
		t.measured, ends[index] = t.records, time.Since(start)
	}
	return runClients(*consumers, run, func() time.Duration { return slices.Max(ends) })
}

func consumedPartitions() kgo.Opt {
	if *onlyPartition < 0 {
		return kgo.ConsumeTopics(*topic)
	}
	return kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{*topic: {int32(*onlyPartition): kgo.NewOffset().AtStart()}})
}

func (t *tally) consume(client *kgo.Client, from time.Time) {
	for t.records < *consumed {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		t.records += fetches.NumRecords()
		fetches.EachPartition(func(partition kgo.FetchTopicPartition) {
			if len(partition.Records) > 0 && partition.Records[0].Timestamp.After(from) {
				t.latencies[0] = append(t.latencies[0], time.Since(partition.Records[0].Timestamp))
			}
		})
	}
}

// Runs one member of the group after another.
func (t *tally) churn(until time.Time, stays bool) {
	for time.Now().Before(until) {
		life := time.Until(until)
		if !stays {
			life = min(life, *lifetime/2+rand.N(*lifetime))
		}
		alive, cancel := context.WithTimeout(context.Background(), life)
		client := connect(kgo.ConsumeTopics(*topic), kgo.ConsumerGroup(*consumerGroup), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		for alive.Err() == nil {
			fetches := client.PollFetches(alive)
			if alive.Err() == nil {
				check(fetches.Err())
			}
			t.records += fetches.NumRecords()
		}
		cancel()
		client.Close()
	}
}
