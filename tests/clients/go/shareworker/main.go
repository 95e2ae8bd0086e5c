// A share consumer that does with each record what its value says; see tests/cluster/test_share.py.
// Arguments: BOOTSTRAP GROUP TOPIC MAX_RECORDS
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	maxRecords, err := strconv.Atoi(os.Args[4])
	if err != nil {
		log.Fatal(err)
	}
	var failed atomic.Bool
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ShareGroup(os.Args[2]), kgo.ConsumeTopics(os.Args[3]),
		kgo.ShareMaxRecords(int32(maxRecords)), kgo.ShareMaxRecordsStrict(),
		kgo.FetchMaxWait(100*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if !results.Ok() {
				failed.Store(true)
			}
		}),
	)
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	for {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		var accepted []*kgo.Record
		for _, record := range fetches.Records() {
			fmt.Println("delivered", record.Offset, record.DeliveryCount())
			value, isFirst := string(record.Value), record.DeliveryCount() == 1
			switch {
			case value == "hang" && isFirst:
				time.Sleep(time.Hour)
			case value == "poison", value == "retry" && isFirst:
				record.Ack(kgo.AckRelease)
			case value == "reject":
				record.Ack(kgo.AckReject)
			default:
				record.Ack(kgo.AckAccept)
				accepted = append(accepted, record)
			}
		}
		if client.FlushAcks(ctx) == nil && !failed.Swap(false) {
			for _, record := range accepted {
				fmt.Println("confirmed", record.Offset, record.DeliveryCount())
			}
		}
	}
}
