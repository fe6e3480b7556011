package main

import (
	"errors"
	"strings"

	"github.com/IBM/sarama"

	"ottla/tests/clients/record"
)

// copyTopic reads all partitions without joining the group, so only its transactional id fences an earlier process.
func copyTopic(job record.Copy) error {
	config := settings()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = job.TransactionalID
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	client, err := sarama.NewClient(strings.Split(job.Bootstrap, ","), config)
	if err != nil {
		return err
	}
	producer, err := sarama.NewSyncProducerFromClient(client)
	if err != nil {
		return err
	}
	read, err := readFromCommitted(client, job)
	if err != nil {
		return err
	}
	for first := range read {
		batch := []*sarama.ConsumerMessage{first}
		for len(batch) < job.Size && len(read) > 0 {
			batch = append(batch, <-read)
		}
		if err := transact(producer, job, batch); err != nil {
			return err
		}
	}
	return nil
}

// readFromCommitted reads every partition from the group's offset on.
func readFromCommitted(client sarama.Client, job record.Copy) (chan *sarama.ConsumerMessage, error) {
	partitions, listError := client.Partitions(job.From)
	offsets, offsetsError := sarama.NewOffsetManagerFromClient(job.Group, client)
	consumer, consumerError := sarama.NewConsumerFromClient(client)
	if err := errors.Join(listError, offsetsError, consumerError); err != nil {
		return nil, err
	}
	read := make(chan *sarama.ConsumerMessage, job.Size)
	for _, partition := range partitions {
		committed, err := offsets.ManagePartition(job.From, partition)
		if err != nil {
			return nil, err
		}
		offset, _ := committed.NextOffset()
		reader, err := consumer.ConsumePartition(job.From, partition, offset)
		if err != nil {
			return nil, err
		}
		go func() {
			for message := range reader.Messages() {
				read <- message
			}
		}()
	}
	return read, nil
}

// transact aborts one transaction, and commits the batch in the next.
func transact(producer sarama.SyncProducer, job record.Copy, batch []*sarama.ConsumerMessage) error {
	aborted := []*sarama.ProducerMessage{{Topic: job.To, Partition: batch[0].Partition, Value: sarama.StringEncoder("aborted")}}
	var copies []*sarama.ProducerMessage
	ends := map[int32]int64{}
	for _, one := range batch {
		copies = append(copies, &sarama.ProducerMessage{
			Topic: job.To, Partition: one.Partition, Key: sarama.ByteEncoder(one.Key), Value: sarama.ByteEncoder(one.Value),
		})
		ends[one.Partition] = one.Offset + 1
	}
	offsets := map[string][]*sarama.PartitionOffsetMetadata{}
	for partition, end := range ends {
		offsets[job.From] = append(offsets[job.From], &sarama.PartitionOffsetMetadata{Partition: partition, Offset: end, LeaderEpoch: -1})
	}
	steps := []func() error{
		producer.BeginTxn,
		func() error { return producer.SendMessages(aborted) },
		producer.AbortTxn,
		producer.BeginTxn,
		func() error { return producer.SendMessages(copies) },
		func() error { return producer.AddOffsetsToTxn(offsets, job.Group) },
		producer.CommitTxn,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
