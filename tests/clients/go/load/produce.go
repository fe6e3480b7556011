// The producer: idempotent, with acks=all and without compression.

package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A value begins with the run, the record's number, and the time when it was due. That time is 0 in the warm-up.
const (
	runAt      = 0
	numberAt   = 8
	dueAt      = 16
	stampBytes = 24
)

type producer struct {
	client       *kgo.Client
	spare        sync.Pool
	acknowledged atomic.Int64
	// The client calls back serially, so the latencies need no lock.
	latency latencies
}

func newProducer() *producer {
	options := []kgo.Opt{
		kgo.ProducerLinger(*linger),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(int32(*batchBytes)),
		kgo.MaxBufferedRecords(*buffered),
	}
	if 0 < *commitEvery {
		options = append(options, kgo.TransactionalID(fmt.Sprint("load-", origin.UnixNano())))
	}
	return &producer{client: connect(options...)}
}

// initialize gets the producer id, which a new cluster refuses for the first seconds.
func (p *producer) initialize() {
	var err error
	for range 100 {
		if _, _, err = p.client.ProducerID(context.Background()); err == nil {
			return
		}
		time.Sleep(200 * time.Millisecond)
	}
	check("get a producer id", err)
}

// run writes until the time is over, and returns the number of records once all are acknowledged. A stall does not move
// the schedule, so it counts against every record that was due meanwhile.
func (p *producer) run(start time.Duration) (sent int64) {
	defer p.client.Close()
	end := start + *warmUp + *duration
	commitAt := start + *commitEvery
	callback := p.onAcknowledged
	p.begin()
	for now := start; now < end; now = time.Since(origin) {
		due := now
		if 0 < *rate {
			due = start + time.Duration((sent-sent%*burst)*int64(time.Second) / *rate)
		}
		switch {
		case 0 < *commitEvery && commitAt <= now:
			p.flush()
			p.begin()
			commitAt += (time.Since(origin) - commitAt).Truncate(*commitEvery) + *commitEvery
		case now < due:
			time.Sleep(due - now)
		default:
			if now < start+*warmUp {
				due = 0
			}
			p.client.Produce(context.Background(), p.record(sent, due), callback)
			sent++
		}
	}
	p.flush()
	return sent
}

func (p *producer) begin() {
	if 0 < *commitEvery {
		check("begin a transaction", p.client.BeginTransaction())
	}
}

// flush waits for all acknowledgements, and commits the transaction if there is one.
func (p *producer) flush() {
	check("flush", p.client.Flush(context.Background()))
	if 0 < *commitEvery {
		check("commit a transaction", p.client.EndTransaction(context.Background(), kgo.TryCommit))
	}
}

func (p *producer) record(number int64, due time.Duration) *kgo.Record {
	record, isSpare := p.spare.Get().(*kgo.Record)
	if !isSpare {
		record = &kgo.Record{Value: make([]byte, *recordBytes)}
	}
	*record = kgo.Record{Value: record.Value}
	binary.BigEndian.PutUint64(record.Value[runAt:], uint64(origin.UnixNano()))
	binary.BigEndian.PutUint64(record.Value[numberAt:], uint64(number))
	binary.BigEndian.PutUint64(record.Value[dueAt:], uint64(due))
	if *isKeyed {
		record.Key = record.Value[numberAt:dueAt]
	}
	return record
}

func (p *producer) onAcknowledged(record *kgo.Record, err error) {
	check("produce", err)
	p.latency.observe(record, time.Since(origin))
	p.acknowledged.Add(1)
	p.spare.Put(record)
}

func stamp(record *kgo.Record, position int) int64 {
	return int64(binary.BigEndian.Uint64(record.Value[position:]))
}
