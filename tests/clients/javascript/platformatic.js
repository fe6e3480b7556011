// @platformatic/kafka, which sends the highest advertised version of each API. It commits, aborts and commits a record.

async function main([bootstrap, topic]) {
  // The library is an ES module, and only `require` searches NODE_PATH.
  const { Producer, stringSerializers } = await import(require.resolve("@platformatic/kafka"));
  const producer = new Producer({
    clientId: "platformatic",
    bootstrapBrokers: bootstrap.split(","),
    serializers: stringSerializers,
    idempotent: true,
    transactionalId: topic,
    retries: 300,
    retryDelay: 100,
  });
  for (const [value, end] of [
    ["first", "commit"],
    ["aborted", "abort"],
    ["second", "commit"],
  ]) {
    const transaction = await producer.beginTransaction();
    await transaction.send({ messages: [{ topic, partition: 0, value }] });
    await transaction[end]();
  }
  await producer.close();
}

main(process.argv.slice(2)).catch((error) => {
  console.dir(error, { depth: 6 });
  process.exit(1);
});
