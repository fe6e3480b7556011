// Package record is a record as a line of JSON, and the commands: what the Go clients share. See the README two folders up.
package record

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// How long consume waits for a record before it gives up, and before it is content when no count was asked.
var (
	Patience = 60 * time.Second
	Idle     = 2 * time.Second
)

func init() {
	if seconds, err := strconv.Atoi(os.Getenv("CLIENT_PATIENCE_SECONDS")); err == nil {
		Patience = time.Duration(seconds) * time.Second
	}
}

// Record is one line.
type Record struct {
	Partition int32       `json:"partition"`
	Offset    int64       `json:"offset"`
	Timestamp int64       `json:"timestamp"`
	Key       *string     `json:"key"`
	Value     *string     `json:"value"`
	Headers   [][2]string `json:"headers"`
}

// Login is the account of CLIENT_LOGIN, if that is set: mechanism, user and password.
func Login() (mechanism, user, password string) {
	words := strings.Split(os.Getenv("CLIENT_LOGIN"), " ")
	if len(words) != 3 {
		return "", "", ""
	}
	return words[0], words[1], words[2]
}

// TLS trusts the authority of the file that CLIENT_AUTHORITY names; nil if that is not set.
func TLS() *tls.Config {
	file := os.Getenv("CLIENT_AUTHORITY")
	if file == "" {
		return nil
	}
	authorities := x509.NewCertPool()
	text, err := os.ReadFile(file)
	if err != nil || !authorities.AppendCertsFromPEM(text) {
		exitOn(fmt.Errorf("no authority in %s: %v", file, err))
	}
	config := &tls.Config{RootCAs: authorities}
	if identity := os.Getenv("CLIENT_IDENTITY"); identity != "" {
		certificate, err := tls.LoadX509KeyPair(identity, identity)
		exitOn(err)
		config.Certificates = []tls.Certificate{certificate}
	}
	return config
}

// Read gives every record of standard input to send.
func Read(send func(Record) error) error {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(make([]byte, 1<<20), 1<<24)
	for lines.Scan() {
		var record Record
		if err := json.Unmarshal(lines.Bytes(), &record); err != nil {
			return err
		}
		if err := send(record); err != nil {
			return err
		}
	}
	return lines.Err()
}

// Write prints one consumed record.
func Write(record Record) {
	if record.Headers == nil {
		record.Headers = [][2]string{}
	}
	line, err := json.Marshal(record)
	if err != nil {
		panic(err)
	}
	fmt.Println(string(line))
}

// Bytes is the text's bytes, nil for null.
func Bytes(text *string) []byte {
	if text == nil {
		return nil
	}
	return []byte(*text)
}

// Text is the bytes' text, null for nil.
func Text(bytes []byte) *string {
	if bytes == nil {
		return nil
	}
	text := string(bytes)
	return &text
}

// Copy holds the arguments of the command copy.
type Copy struct {
	Bootstrap, From, To, Group, TransactionalID string
	Size                                        int
	Session                                     time.Duration
}

// Main calls what the command line asks for.
func Main(
	produce func(bootstrap, topic, codec string) (int, error),
	consume func(bootstrap, topic, group string, count int) (int, error),
	copy func(Copy) error,
) {
	command, bootstrap, topic := os.Args[1], os.Args[2], os.Args[3]
	if command == "copy" {
		size, err := strconv.Atoi(os.Args[7])
		exitOn(err)
		session, err := time.ParseDuration(os.Getenv("CLIENT_SESSION_MS") + "ms")
		exitOn(err)
		exitOn(copy(Copy{bootstrap, topic, os.Args[4], os.Args[5], os.Args[6], size, session}))
		return
	}
	if command == "produce" {
		codec := "none"
		if len(os.Args) > 4 {
			codec = os.Args[4]
		}
		count, err := produce(bootstrap, topic, codec)
		exitOn(err)
		fmt.Printf("{\"acknowledged\": %d}\n", count)
		return
	}
	count, err := strconv.Atoi(os.Args[5])
	exitOn(err)
	seen, err := consume(bootstrap, topic, os.Args[4], count)
	exitOn(err)
	if seen < count {
		exitOn(fmt.Errorf("saw %d of %d records", seen, count))
	}
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
