// The registry client of franz-go, with hamba/avro and encoding/json. README.md describes the requests.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
)

type request struct {
	Format sr.SchemaType
	Topic  string
	Schema string
	Value  map[string]any
	Bytes  []byte
}

func main() {
	client, err := sr.NewClient(sr.URLs(os.Args[1]))
	if err != nil {
		log.Fatal(err)
	}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		var next request
		if err := input.Decode(&next); err != nil {
			log.Fatal(err)
		}
		respond := write
		if next.Bytes != nil {
			respond = read
		}
		response, err := respond(client, next)
		if err != nil {
			response = map[string]any{"error": err.Error()}
		}
		if err := output.Encode(response); err != nil {
			log.Fatal(err)
		}
	}
}

func write(client *sr.Client, next request) (map[string]any, error) {
	schema := sr.Schema{Schema: next.Schema, Type: next.Format}
	registered, err := client.CreateSchema(context.Background(), next.Topic+"-value", schema)
	if err != nil {
		return nil, err
	}
	data, err := serde(registered.ID, registered.Schema).Encode(next.Value)
	// encoding/json would write a []byte in base64.
	numbers := make([]int, len(data))
	for index, value := range data {
		numbers[index] = int(value)
	}
	return map[string]any{"bytes": numbers}, err
}

func read(client *sr.Client, next request) (map[string]any, error) {
	id, _, err := new(sr.ConfluentHeader).DecodeID(next.Bytes)
	if err != nil {
		return nil, err
	}
	schema, err := client.SchemaByID(context.Background(), id)
	if err != nil {
		return nil, err
	}
	var value map[string]any
	err = serde(id, schema).Decode(next.Bytes, &value)
	return map[string]any{"value": value}, err
}

func serde(id int, schema sr.Schema) *sr.Serde {
	encode, decode := json.Marshal, json.Unmarshal
	if schema.Type == sr.TypeAvro {
		parsed := avro.MustParse(schema.Schema)
		encode = func(value any) ([]byte, error) { return avro.Marshal(parsed, value) }
		decode = func(data []byte, value any) error { return avro.Unmarshal(parsed, data, value) }
	}
	var serde sr.Serde
	serde.Register(id, map[string]any{}, sr.EncodeFn(encode), sr.DecodeFn(decode))
	return &serde
}
