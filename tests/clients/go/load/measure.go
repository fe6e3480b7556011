// Latencies, and the counters that are read at both ends of the measurement.

package main

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A histogram has buckets that grow by 1 %, from a nanosecond to three hours.
type histogram [3000]int64

// percentile returns the upper bound of the bucket, in milliseconds.
func (h *histogram) percentile(thousandths int64) float64 {
	var total, below int64
	for _, count := range h {
		total += count
	}
	bucket := 0
	for ; below*1000 < total*thousandths; bucket++ {
		below += h[bucket]
	}
	return rounded(math.Exp(float64(bucket)/100) / 1e6)
}

// The latencies have a histogram for every five seconds, so that a rare stall can be told from the usual tail.
type latencies []histogram

func (l *latencies) observe(record *kgo.Record, now time.Duration) {
	if due := time.Duration(stamp(record, dueAt)); due != 0 {
		period := int(due / (5 * time.Second))
		for len(*l) <= period {
			*l = append(*l, histogram{})
		}
		(*l)[period][min(int(100*math.Log1p(float64(now-due))), len(histogram{})-1)]++
	}
}

// report adds the percentiles to the result, unless nothing was observed. The usual p99.9 is that of the median period.
func report(result map[string]float64, prefix string, sources ...*latencies) {
	var whole histogram
	var tails []float64
	for _, source := range sources {
		for _, period := range *source {
			for bucket, count := range period {
				whole[bucket] += count
			}
			if period != (histogram{}) {
				tails = append(tails, period.percentile(999))
			}
		}
	}
	if len(tails) == 0 {
		return
	}
	for name, thousandths := range map[string]int64{"p50": 500, "p99": 990, "p999": 999, "max": 1000} {
		result[prefix+"_"+name+"_ms"] = whole.percentile(thousandths)
	}
	slices.Sort(tails)
	result[prefix+"_usual_p999_ms"] = tails[len(tails)/2]
}

// requestCounter is a hook of all clients.
type requestCounter struct{ requests, produces atomic.Int64 }

var traffic requestCounter

func (c *requestCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	c.requests.Add(1)
	if key == kmsg.Produce.Int16() {
		c.produces.Add(1)
	}
}

type counters struct{ seconds, records, produces, messages, clientSeconds, brokerSeconds float64 }

func readCounters(writer *producer) counters {
	now := counters{
		seconds:       time.Since(origin).Seconds(),
		records:       float64(writer.acknowledged.Load()),
		produces:      float64(traffic.produces.Load()),
		messages:      dataSegments() - float64(traffic.requests.Load()),
		clientSeconds: cpuSeconds("self"),
	}
	for _, process := range list(*processes) {
		now.brokerSeconds += cpuSeconds(process)
	}
	return now
}

func summarize(first, last counters) map[string]float64 {
	result := map[string]float64{}
	ratio := func(name string, amount, base float64) {
		if 0 < base {
			result[name] = rounded(amount / base)
		}
	}
	seconds := last.seconds - first.seconds
	records := last.records - first.records
	ratio("rate", records, seconds)
	ratio("records_per_produce", records, last.produces-first.produces)
	ratio("messages_per_produce", last.messages-first.messages, last.produces-first.produces)
	ratio("client_cores", last.clientSeconds-first.clientSeconds, seconds)
	if *processes != "" {
		ratio("broker_cores", last.brokerSeconds-first.brokerSeconds, seconds)
		ratio("broker_us_per_record", 1e6*(last.brokerSeconds-first.brokerSeconds), records)
	}
	return result
}

// dataSegments counts the TCP segments with data in this network namespace. On loopback, a message below 64 KiB is one.
func dataSegments() float64 {
	lines := strings.Split(readFile("/proc/net/netstat"), "\n")
	column := slices.Index(strings.Fields(lines[0]), "TCPOrigDataSent")
	if column < 0 {
		check("count messages", fmt.Errorf("/proc/net/netstat lacks TCPOrigDataSent"))
	}
	return number(strings.Fields(lines[1])[column])
}

// cpuSeconds adds utime and stime, which Linux reports in hundredths of a second.
func cpuSeconds(process string) float64 {
	status := readFile("/proc/" + process + "/stat")
	fields := strings.Fields(status[strings.LastIndex(status, ")")+1:])
	return (number(fields[11]) + number(fields[12])) / 100
}

func readFile(path string) string {
	text, err := os.ReadFile(path)
	check("read a counter", err)
	return string(text)
}

func number(text string) float64 {
	value, err := strconv.ParseFloat(text, 64)
	check("read a counter", err)
	return value
}

func rounded(value float64) float64 {
	return math.Round(value*1000) / 1000
}
