// A consumer group with one member, which tails the topic and checks the records.

package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type group struct {
	name     string
	client   *kgo.Client
	running  sync.WaitGroup
	probed   atomic.Int64
	received atomic.Int64
	latency  latencies
}

func (g *group) start() {
	options := []kgo.Opt{
		kgo.ConsumerGroup(g.name),
		kgo.ConsumeTopics(*topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		kgo.FetchMinBytes(int32(*minBytes)),
		kgo.FetchMaxWait(500 * time.Millisecond),
	}
	if *isCommitted {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if !*hasSessions {
		options = append(options, kgo.DisableFetchSessions())
	}
	g.client = connect(options...)
	g.running.Go(g.consume)
}

// finish waits for all records, leaves the group, and returns the latencies.
func (g *group) finish(sent int64) *latencies {
	for g.received.Load() < sent {
		time.Sleep(10 * time.Millisecond)
	}
	g.client.Close()
	g.running.Wait()
	return &g.latency
}

// consume requires rising numbers in each partition. That excludes duplicates, so a full count means every record.
func (g *group) consume() {
	next := map[int32]int64{}
	for {
		fetches := g.client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		check("consume", fetches.Err())
		now := time.Since(origin)
		fetches.EachRecord(func(record *kgo.Record) {
			least := next[record.Partition]
			if len(record.Value) == *recordBytes && stamp(record, runAt) == origin.UnixNano() {
				number := stamp(record, numberAt)
				if number < least {
					check("consume", fmt.Errorf("record %d follows %d in partition %d", number, least-1, record.Partition))
				}
				least = number + 1
				g.latency.observe(record, now)
				g.received.Add(1)
			}
			next[record.Partition] = least
		})
		g.probed.Store(int64(len(next)))
	}
}
