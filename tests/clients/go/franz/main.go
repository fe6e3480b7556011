// franz-go behind the commands of the README two folders up.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	krb5 "github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"ottla/tests/clients/record"
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// connect is a client with these options, and with the login that the README's variables name.
func connect(bootstrap string, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(withConnection(bootstrap, options)...)
}

func withConnection(bootstrap string, options []kgo.Opt) []kgo.Opt {
	options = append(options, kgo.SeedBrokers(strings.Split(bootstrap, ",")...))
	if id := os.Getenv("CLIENT_ID"); id != "" {
		// A proxy counts the bytes of such a client. Like a load balancer, it closes new connections while its broker is down.
		options = append(options, kgo.ClientID(id), kgo.AlwaysRetryEOF())
	}
	mechanism, user, password := record.Login()
	mechanisms := map[string]sasl.Mechanism{
		"GSSAPI":        withKeytab(user, password),
		"OAUTHBEARER":   oauth.Auth{Token: password}.AsMechanism(),
		"PLAIN":         plain.Auth{User: user, Pass: password}.AsMechanism(),
		"SCRAM-SHA-256": scram.Auth{User: user, Pass: password}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: user, Pass: password}.AsSha512Mechanism(),
	}
	if mechanism != "" {
		options = append(options, kgo.SASL(mechanisms[mechanism]))
	}
	if security := record.TLS(); security != nil {
		options = append(options, kgo.DialTLSConfig(security))
	}
	return options
}

// member adds the options of a group's member.
func member(group, topic string, options ...kgo.Opt) []kgo.Opt {
	if os.Getenv("CLIENT_GROUP_PROTOCOL") == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	return append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Balancers(kgo.RangeBalancer()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

// withKeytab logs in to Kerberos with the keys in a file.
func withKeytab(principal, file string) sasl.Mechanism {
	return kerberos.Kerberos(func(context.Context) (kerberos.Auth, error) {
		keys, err := keytab.Load(file)
		if err != nil {
			return kerberos.Auth{}, err
		}
		settings, err := config.Load(os.Getenv("KRB5_CONFIG"))
		name, realm, _ := strings.Cut(principal, "@")
		client := krb5.NewWithKeytab(name, realm, keys, settings, krb5.DisablePAFXFAST(true))
		return kerberos.Auth{Client: client, Service: "kafka"}, err
	})
}

func produce(bootstrap, topic, codec string) (int, error) {
	client, err := connect(bootstrap, kgo.ProducerBatchCompression(codecs[codec]), kgo.RecordDeliveryTimeout(record.Patience), kgo.AllowAutoTopicCreation())
	if err != nil {
		return 0, err
	}
	defer client.Close()
	var lock sync.Mutex
	var refused error
	count := 0
	err = record.Read(func(line record.Record) error {
		sent := &kgo.Record{Topic: topic, Key: record.Bytes(line.Key), Value: record.Bytes(line.Value)}
		for _, header := range line.Headers {
			sent.Headers = append(sent.Headers, kgo.RecordHeader{Key: header[0], Value: []byte(header[1])})
		}
		client.Produce(context.Background(), sent, func(_ *kgo.Record, err error) {
			lock.Lock()
			defer lock.Unlock()
			if err != nil {
				refused = err
			}
		})
		count++
		return nil
	})
	if err == nil {
		err = client.Flush(context.Background())
	}
	if err == nil {
		lock.Lock()
		defer lock.Unlock()
		err = refused
	}
	return count, err
}

// isRejoining reports whether an error only says that the member has to join again, which franz-go then does. This happens
// when the coordinator moves before the generation is replicated, when a group is held for longer than a request is retried,
// and when the coordinator dies between two attempts to join. The other clients do not report it to the application.
func isRejoining(err error) bool {
	var session *kgo.ErrGroupSession
	return errors.As(err, &session) && (errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET))
}

func consume(bootstrap, topic, group string, count int) (int, error) {
	assigned := make(chan struct{}, 16)
	onAssigned := kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { assigned <- struct{}{} })
	client, err := connect(bootstrap, member(group, topic, onAssigned)...)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	seen, joined, last, patience := 0, false, time.Now(), record.Patience
	if count == 0 {
		patience = record.Idle
	}
	for count == 0 || seen < count {
		poll, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		fetches := client.PollFetches(poll)
		cancel()
		for _, failure := range fetches.Errors() {
			if isRejoining(failure.Err) {
				fmt.Fprintln(os.Stderr, "joining again:", failure.Err)
			} else if failure.Err != context.DeadlineExceeded {
				return seen, fmt.Errorf("%s-%d: %w", failure.Topic, failure.Partition, failure.Err)
			}
		}
		fetches.EachRecord(func(one *kgo.Record) {
			line := record.Record{Partition: one.Partition, Offset: one.Offset, Timestamp: one.Timestamp.UnixMilli(), Key: record.Text(one.Key), Value: record.Text(one.Value)}
			for _, header := range one.Headers {
				line.Headers = append(line.Headers, [2]string{header.Key, string(header.Value)})
			}
			record.Write(line)
			seen++
			last = time.Now()
		})
		select {
		case <-assigned:
			joined = true
		default:
		}
		if count == 0 && !joined {
			last = time.Now()
		}
		if time.Since(last) > patience {
			break
		}
	}
	return seen, client.CommitUncommittedOffsets(context.Background())
}

// gather polls until it has size records or has caught up. A fetch from tiered storage returns one segment at most.
func gather(session *kgo.GroupTransactSession, size int) kgo.Fetches {
	all := session.PollRecords(context.Background(), size)
	for last := all; all.Err() == nil && all.NumRecords() < size && isBehind(last); all = append(all, last...) {
		deadline, cancel := context.WithTimeout(context.Background(), time.Second)
		last = session.PollRecords(deadline, size-all.NumRecords())
		cancel()
		if errors.Is(last.Err0(), context.DeadlineExceeded) {
			break
		}
	}
	return all
}

func isBehind(fetches kgo.Fetches) (behind bool) {
	fetches.EachPartition(func(partition kgo.FetchTopicPartition) {
		records := partition.Records
		behind = behind || len(records) > 0 && records[len(records)-1].Offset+1 < partition.LastStableOffset
	})
	return behind
}

// copyTopic commits every other attempt. The session rewinds its consumer when a transaction is aborted.
func copyTopic(job record.Copy) error {
	options := member(job.Group, job.From, kgo.TransactionalID(job.TransactionalID), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.SessionTimeout(job.Session), kgo.HeartbeatInterval(500*time.Millisecond), kgo.FetchMaxWait(200*time.Millisecond))
	session, err := kgo.NewGroupTransactSession(withConnection(job.Bootstrap, options)...)
	if err != nil {
		return err
	}
	forever := context.Background()
	// Aborts the transaction of a predecessor, whose pending offsets would delay the first poll.
	if _, _, err := session.Client().ProducerID(forever); err != nil {
		return err
	}
	for outcome := kgo.TryAbort; ; outcome = !outcome {
		fetches := gather(session, job.Size)
		if err := errors.Join(fetches.Err(), session.Begin()); err != nil {
			return err
		}
		var copies []*kgo.Record
		fetches.EachRecord(func(one *kgo.Record) {
			copies = append(copies, &kgo.Record{Topic: job.To, Partition: one.Partition, Key: one.Key, Value: one.Value})
		})
		if err := session.ProduceSync(forever, copies...).FirstErr(); err != nil {
			return err
		}
		if _, err := session.End(forever, outcome); err != nil {
			return err
		}
	}
}

func main() {
	switch os.Args[1] {
	case "share":
		share(os.Args[2])
	case "write":
		log.Fatal(write(os.Args[2], os.Args[3]))
	case "tail":
		log.Fatal(tail(os.Args[2], os.Args[3]))
	default:
		record.Main(produce, consume, copyTopic)
	}
}
