// The Avro, JSON Schema and Protobuf serializers of @kafkajs/confluent-schema-registry. README.md describes the requests.

const readline = require('node:readline')
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry')

async function respond({ format, topic, schema, value, bytes }) {
  const registry = new SchemaRegistry({ host: process.argv[2], retry: { retries: 0 } })
  if (bytes) {
    const options = format === 'AVRO' ? { AVRO: { readerSchema: JSON.parse(schema) } } : {}
    return { value: await registry.decode(Buffer.from(bytes), options) }
  }
  const { id } = await registry.register({ type: format, schema }, { subject: `${topic}-value` })
  const written = [...(await registry.encode(id, value))]
  // The library leaves out the index of the message, which other libraries require. It skips the index when it reads.
  if (format === 'PROTOBUF') written.splice(5, 0, 0)
  return { bytes: written }
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await respond(JSON.parse(line)).catch(error => ({ error: error.message }))))
  }
}

main()
