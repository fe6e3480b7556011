package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var statuses = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject, "renew": kgo.AckRenew}

// sharer is a member of a share group.
type sharer struct {
	client        *kgo.Client
	held, renewed []*kgo.Record
	refusal       atomic.Pointer[error]
}

// share performs the commands for share groups that arrive on standard input.
func share(bootstrap string) {
	members := map[string]*sharer{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		var answer string
		var err error
		switch name := words[1]; words[0] {
		case "join":
			// The library has no modes: a poll accepts the records that were not acknowledged.
			members[name], err = join(bootstrap, words[2], words[3], words[5])
		case "poll":
			answer, err = members[name].poll()
		case "acknowledge":
			err = members[name].acknowledge(words[2:])
		case "leave":
			members[name].client.Close()
		}
		if err != nil {
			answer = "error: " + err.Error()
		}
		fmt.Println(answer)
	}
}

func join(bootstrap, group, topic, limit string) (member *sharer, err error) {
	member = &sharer{}
	onAcknowledged := func(_ *kgo.Client, results kgo.ShareAckResults) {
		if err := results.Error(); err != nil {
			member.refusal.Store(&err)
		}
	}
	options := []kgo.Opt{kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareAckCallback(onAcknowledged),
		kgo.MaxConcurrentFetches(0), kgo.FetchMaxWait(100 * time.Millisecond), kgo.MetadataMinAge(250 * time.Millisecond)}
	if count, _ := strconv.Atoi(limit); count > 0 {
		options = append(options, kgo.ShareMaxRecords(int32(count)), kgo.ShareMaxRecordsStrict())
	}
	member.client, err = connect(bootstrap, options...)
	return member, err
}

// poll returns renewed records again, as Java's client does. The library's own poll would accept them.
func (member *sharer) poll() (string, error) {
	member.held, member.renewed = member.renewed, nil
	if len(member.held) == 0 {
		deadline, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		defer cancel()
		fetches := member.client.PollFetches(deadline)
		member.held = fetches.Records()
		if err := fetches.Err(); len(member.held) == 0 && !errors.Is(err, context.DeadlineExceeded) {
			return "", err
		}
	}
	var words []string
	for _, record := range member.held {
		words = append(words, fmt.Sprintf("%d:%d:%s", record.Offset, record.DeliveryCount(), record.Value))
	}
	return strings.Join(words, " "), nil
}

func (member *sharer) acknowledge(types []string) error {
	for index, name := range types {
		member.held[index].Ack(statuses[name])
		if name == "renew" {
			member.renewed = append(member.renewed, member.held[index])
		}
	}
	deadline, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := member.client.FlushAcks(deadline)
	if refusal := member.refusal.Swap(nil); refusal != nil {
		return *refusal
	}
	return err
}
