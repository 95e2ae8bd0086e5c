package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	shareGroups = flag.String("share-groups", "", "accept -consume records in these share groups, separated by commas")
	members     = flag.Int("members", 1, "of each share group")
	failover    = flag.Bool("failover", false, "accept records slowly for -duration, and tolerate errors")
)

const (
	retryPause = 20 * time.Millisecond
	pollPause  = 20 * time.Millisecond
)

type shareResult struct {
	Records          int64   `json:"records"`
	RecordsPerSecond float64 `json:"records_per_second"`
	// The longest time without a confirmed acknowledgement.
	PauseSeconds float64 `json:"pause_seconds"`
}

type confirmations struct {
	sync.Mutex
	last         time.Time
	longestPause time.Duration
}

func (c *confirmations) note() time.Duration {
	c.Lock()
	defer c.Unlock()
	if !c.last.IsZero() {
		c.longestPause = max(c.longestPause, time.Since(c.last))
	}
	c.last = time.Now()
	return c.longestPause
}

func (c *confirmations) callback(_ *kgo.Client, results kgo.ShareAckResults) {
	for _, result := range results {
		if result.Err == nil {
			c.note()
		} else if !*failover {
			check(result.Err)
		}
	}
}

// The members join at once, and poll after a line on standard input. They leave after the result is reported.
func acceptRecords(report func(any)) {
	var confirmed confirmations
	var clients []*kgo.Client
	for group := range strings.SplitSeq(*shareGroups, ",") {
		for range *members {
			clients = append(clients, connect(
				kgo.ShareGroup(group),
				kgo.ConsumeTopics(*topic),
				kgo.ShareAckCallback(confirmed.callback),
				kgo.FetchMaxWait(500*time.Millisecond),
				kgo.MetadataMinAge(retryPause),
				kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
			))
		}
	}
	_, err := bufio.NewReader(os.Stdin).ReadString('\n')
	check(err)

	start := time.Now()
	confirmed.note()
	polling, stop := context.WithTimeout(context.Background(), *duration)
	defer stop()
	var accepted atomic.Int64
	inParallel(clients, func(client *kgo.Client) {
		for polling.Err() == nil {
			records := client.PollFetches(polling).NumRecords()
			client.MarkAcks(kgo.AckAccept)
			if accepted.Add(int64(records)) >= int64(*consumed) {
				stop()
			}
			if *failover {
				time.Sleep(pollPause)
			}
		}
		if !*failover {
			check(client.FlushAcks(context.Background()))
		}
	})
	records := accepted.Load()
	if !*failover && records != int64(*consumed) {
		check(fmt.Errorf("%d records were accepted instead of %d", records, *consumed))
	}
	report(shareResult{records, float64(records) / time.Since(start).Seconds(), confirmed.note().Seconds()})
	inParallel(clients, (*kgo.Client).Close)
}

func inParallel(clients []*kgo.Client, run func(*kgo.Client)) {
	var running sync.WaitGroup
	for _, client := range clients {
		running.Go(func() { run(client) })
	}
	running.Wait()
}
