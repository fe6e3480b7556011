package main

import (
	"context"
	"errors"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"ottla/tests/clients/record"
)

// resilient adds the options of a client that outlasts faults, and finds new leaders quickly.
// A load balancer without a backend closes new connections, which the library would take for a wrong configuration.
func resilient(options ...kgo.Opt) []kgo.Opt {
	return append(options, kgo.MetadataMinAge(500*time.Millisecond), kgo.DialTimeout(3*time.Second), kgo.RequestTimeoutOverhead(3*time.Second),
		kgo.AlwaysRetryEOF(),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, func() string { return time.Now().Format(time.TimeOnly) + " " })))
}

func show(one *kgo.Record) {
	record.Write(record.Record{Partition: one.Partition, Offset: one.Offset, Key: record.Text(one.Key), Value: record.Text(one.Value)})
}

// write sends each record of standard input until it is acknowledged, and then prints it with its offset.
func write(bootstrap, topic string) error {
	options := resilient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.StopProducerOnDataLossDetected(), kgo.ProduceRequestTimeout(5*time.Second))
	if os.Getenv("CLIENT_ACKS") == "1" {
		options = append(options, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	client, err := connect(bootstrap, options...)
	if err != nil {
		return err
	}
	err = record.Read(func(line record.Record) error {
		sent := &kgo.Record{Topic: topic, Partition: line.Partition, Key: record.Bytes(line.Key), Value: record.Bytes(line.Value)}
		client.Produce(context.Background(), sent, func(one *kgo.Record, err error) {
			if err != nil {
				log.Fatalf("%s-%d refused a record: %v", topic, one.Partition, err)
			}
			show(one)
		})
		return nil
	})
	if err == nil {
		select {}
	}
	return err
}

// tail prints the committed records of a topic from its start, without a group. It ends at an error that clients do not retry.
// The library's reports of lost data are only logged: it also makes one if a leader has written nothing but aborted records.
func tail(bootstrap, topic string) error {
	client, err := connect(bootstrap, resilient(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.ConsumeResetOffset(kgo.NoResetOffset()))...)
	if err != nil {
		return err
	}
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachRecord(show)
		for _, failure := range fetches.Errors() {
			var answer *kerr.Error
			if errors.As(failure.Err, &answer) && !answer.Retriable {
				return fetches.Err()
			}
			log.Printf("%s-%d: %v", topic, failure.Partition, failure.Err)
		}
	}
}
