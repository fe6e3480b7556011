// The steps before the load: the topic exists, and every group reads at the end of every partition.

package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// prepare starts the groups, and writes empty records until each group has received one from every partition.
func prepare(groups []*group) {
	client := connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	defer client.Close()
	createTopic(client)
	probe(client)
	for _, one := range groups {
		one.start()
	}
	for slices.ContainsFunc(groups, func(one *group) bool { return one.probed.Load() < int64(*partitions) }) {
		probe(client)
		time.Sleep(100 * time.Millisecond)
	}
}

func createTopic(client *kgo.Client) {
	wanted := kmsg.CreateTopicsRequestTopic{
		Topic:             *topic,
		NumPartitions:     int32(*partitions),
		ReplicationFactor: int16(*replicas),
	}
	for _, setting := range list(*topicConfig) {
		key, value, _ := strings.Cut(setting, "=")
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, wanted)
	response, err := request.RequestWith(context.Background(), client)
	check("create the topic", err)
	if code := response.Topics[0].ErrorCode; code != kerr.TopicAlreadyExists.Code {
		check("create the topic", kerr.ErrorForCode(code))
	}
}

func probe(client *kgo.Client) {
	records := make([]*kgo.Record, *partitions)
	for index := range records {
		records[index] = &kgo.Record{Partition: int32(index)}
	}
	check("write to every partition", client.ProduceSync(context.Background(), records...).FirstErr())
}
