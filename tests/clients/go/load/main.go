// Command load writes records at a fixed rate with franz-go while consumer groups tail them, as the OpenMessaging
// benchmark does. It prints one line of JSON, and fails unless every group receives every record exactly once.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	brokers     = flag.String("brokers", "", "the bootstrap addresses, separated by commas (required)")
	authority   = flag.String("tls-ca", "", "use TLS, and trust the certificates of this PEM file")
	topic       = flag.String("topic", "load", "the topic, which is created if it is missing")
	partitions  = flag.Int("partitions", 100, "the partitions of the topic")
	replicas    = flag.Int("replicas", 3, "the replicas of a new topic")
	topicConfig = flag.String("topic-config", "", "the settings of a new topic, as KEY=VALUE,KEY=VALUE")
	rate        = flag.Int64("rate", 5000, "records a second; 0 writes as fast as possible")
	burst       = flag.Int64("burst", 1, "the number of records that are due at the same time")
	recordBytes = flag.Int("record-bytes", 1024, "the size of a value")
	isKeyed     = flag.Bool("keyed", true, "give each record its own key")
	linger      = flag.Duration("linger", time.Millisecond, "linger.ms")
	batchBytes  = flag.Int("batch-bytes", 128<<10, "batch.size")
	buffered    = flag.Int("buffered", 16384, "the most records that await an acknowledgement")
	commitEvery = flag.Duration("commit-every", 0, "write in transactions, and commit at this interval")
	groupCount  = flag.Int("groups", 1, "the number of groups, each with one consumer")
	minBytes    = flag.Int("fetch-min-bytes", 1, "fetch.min.bytes; a fetch waits for at most 500 ms")
	isCommitted = flag.Bool("read-committed", false, "isolation.level=read_committed")
	hasSessions = flag.Bool("fetch-sessions", true, "use fetch sessions")
	warmUp      = flag.Duration("warm-up", 5*time.Second, "the time under load before the measurement")
	duration    = flag.Duration("duration", 65*time.Second, "the time of the measurement")
	timeout     = flag.Duration("timeout", time.Minute, "the time for setting up and for draining, together")
	processes   = flag.String("pids", "", "the brokers' process ids, separated by commas, to report their CPU time")
)

// All times are counted from the start of the process. The start also identifies the records of this run.
var origin = time.Now()

func main() {
	flag.Parse()
	check("read the flags", validate())
	// The untouched ballast makes collections rare, which keeps them out of the percentiles.
	ballast := make([]byte, 64<<20)
	defer runtime.KeepAlive(ballast)

	groups := make([]*group, *groupCount)
	for index := range groups {
		groups[index] = &group{name: fmt.Sprintf("load-%d-%d", origin.UnixNano(), index)}
	}
	writer := newProducer()
	time.AfterFunc(*warmUp+*duration+*timeout, func() {
		progress := fmt.Sprintf("%d records were acknowledged", writer.acknowledged.Load())
		for _, one := range groups {
			progress += fmt.Sprintf("; a group got %d and reads %d partitions", one.received.Load(), one.probed.Load())
		}
		check("finish within -timeout", errors.New(progress))
	})
	prepare(groups)
	writer.initialize()

	start := time.Since(origin)
	window := make(chan counters, 2)
	time.AfterFunc(*warmUp, func() { window <- readCounters(writer) })
	time.AfterFunc(*warmUp+*duration, func() { window <- readCounters(writer) })
	sent := writer.run(start)
	first := <-window
	result := summarize(first, <-window)
	var endToEnd []*latencies
	for _, one := range groups {
		endToEnd = append(endToEnd, one.finish(sent))
	}
	result["records"] = float64(sent)
	report(result, "publish", &writer.latency)
	report(result, "end_to_end", endToEnd...)
	check("print the result", json.NewEncoder(os.Stdout).Encode(result))
}

func validate() error {
	switch {
	case 0 < flag.NArg():
		return fmt.Errorf("only flags are allowed, got %q; write a switch as -keyed=false", flag.Arg(0))
	case *brokers == "":
		return errors.New("-brokers is required")
	case *recordBytes < stampBytes:
		return fmt.Errorf("-record-bytes must be at least %d, got %d", stampBytes, *recordBytes)
	case *rate < 0 || *groupCount < 0 || *warmUp < 0:
		return fmt.Errorf("-rate, -groups and -warm-up must not be negative, got %d, %d, %v", *rate, *groupCount, *warmUp)
	case *burst < 1 || *partitions < 1 || *duration <= 0:
		return fmt.Errorf("-burst, -partitions and -duration must be positive, got %d, %d, %v", *burst, *partitions, *duration)
	}
	return nil
}

func connect(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(list(*brokers)...), kgo.DefaultProduceTopic(*topic))
	options = append(options, kgo.MetadataMinAge(100*time.Millisecond), kgo.DisableClientMetrics(), kgo.WithHooks(&traffic))
	if *authority != "" {
		certificates, err := os.ReadFile(*authority)
		check("read -tls-ca", err)
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(certificates) {
			check("read -tls-ca", fmt.Errorf("%s holds no certificate", *authority))
		}
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	client, err := kgo.NewClient(options...)
	check("configure a client", err)
	return client
}

func list(text string) []string {
	return strings.FieldsFunc(text, func(one rune) bool { return one == ',' })
}

// check ends the process at an error, because a run with an error has no valid result.
func check(attempt string, err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", attempt, err)
		os.Exit(1)
	}
}
