// A small web shop on three nodes, with topics, traffic, groups, users and schemas, for pictures and for trying things.

import { Cluster, jsonLine, type Message, resource } from "./cluster";

const DAY_MS = 86_400_000;
const CITIES = ["Prague", "Vienna", "Lisbon", "Kraków", "Ghent", "Turin", "Leipzig"];
const ARTICLES = ["notebook-a5", "fountain-pen", "ink-blue-50ml", "desk-lamp", "linen-apron", "tea-tin"];
const pick = <T>(values: readonly T[], n: number) => values[(n * 7 + (n >> 2)) % values.length] as T;
const order = (n: number) => String(4000 + n);
const trace = (n: number) => ((n + 1) * 2_654_435_761).toString(16).padStart(12, "0");

interface SampleTopic {
  partitions: number;
  /** Messages a second. */
  rate: number;
  config?: Record<string, string | number>;
  message: (n: number) => Message;
}

const TOPICS: Record<string, SampleTopic> = {
  orders: {
    partitions: 6,
    rate: 12,
    message: (n) => ({
      key: order(n),
      headers: { source: pick(["web", "app", "web"], n), "trace-id": trace(n) },
      value: {
        id: 4000 + n,
        status: pick(["placed", "paid", "placed", "shipped"], n),
        customer: { id: `c-${100 + ((n * 37) % 900)}`, city: pick(CITIES, n) },
        items: [{ sku: pick(ARTICLES, n), quantity: 1 + (n % 3) }],
        total: { amount: 1290 + ((n * 730) % 18_000), currency: "EUR" },
      },
    }),
  },
  payments: {
    partitions: 6,
    rate: 8,
    config: { "retention.ms": 30 * DAY_MS },
    message: (n) => ({
      key: order(n),
      value: { order: 4000 + n, method: pick(["card", "transfer", "card"], n), amount: 1290 + ((n * 730) % 18_000) },
    }),
  },
  "page-views": {
    partitions: 12,
    rate: 40,
    config: { "retention.ms": DAY_MS },
    message: (n) => ({
      key: trace(n >> 3),
      value: { path: `/shop/${pick(ARTICLES, n)}`, millis: 40 + ((n * 13) % 300) },
    }),
  },
  shipments: {
    partitions: 3,
    rate: 2,
    message: (n) => ({
      key: order(n),
      value: { order: 4000 + n, carrier: pick(["post", "courier"], n), to: pick(CITIES, n) },
    }),
  },
  "inventory.levels": {
    partitions: 3,
    rate: 0,
    config: { "cleanup.policy": "compact" },
    message: (n) => ({ key: pick(ARTICLES, n), value: { inStock: (n * 17) % 240 } }),
  },
  "orders.dead-letters": {
    partitions: 1,
    rate: 0,
    message: (n) => ({
      key: order(n * 9),
      headers: { error: "total.amount is missing" },
      value: `{"id":${order(n * 9)},"total":`,
    }),
  },
};

const READERS = [
  ["billing", "orders"],
  ["billing", "orders"],
  ["search-index", "orders"],
  ["ledger", "payments"],
  ["analytics", "page-views"],
  ["notifications", "shipments"],
] as const;

function user(name: string, reads: string[], writes: string[], quotas?: object) {
  const rule = (type: string, operations: string[]) => (name: string) => ({ resource: { type, name }, operations });
  const acls = [
    ...reads.map(rule("topic", ["Read", "Describe"])),
    ...writes.map(rule("topic", ["Write", "Describe"])),
    ...(reads.length ? [rule("group", ["Read"])(name)] : []),
  ];
  return resource("KafkaUser", name, {
    authentication: { type: "scram-sha-512" },
    authorization: { type: "simple", acls },
    quotas,
  });
}

const field = (name: string, type: unknown, more = {}) => ({ name, type, ...more });
const record = (name: string, ...fields: object[]) => ({ type: "record", name, namespace: "shop", fields });
const ORDER = [field("id", "long"), field("status", "string"), field("amount", "long")];
const SCHEMAS = [
  ["orders-value", record("Order", ...ORDER)],
  ["orders-value", record("Order", ...ORDER, field("currency", "string", { default: "EUR" }))],
  ["payments-value", record("Payment", field("order", "long"), field("method", "string"), field("amount", "long"))],
  ["shipments-value", record("Shipment", field("order", "long"), field("carrier", "string"))],
] as const;

export class Sample {
  readonly cluster: Cluster;
  private timer?: ReturnType<typeof setInterval>;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** Starts the shop. Its producers and consumers run until `stop`. */
  static async start(): Promise<Sample> {
    const resources = [
      user("checkout", [], ["orders", "payments"], { producerByteRate: 5 << 20 }),
      user("billing", ["orders"], ["payments"]),
      user("analytics", ["page-views", "orders"], [], { consumerByteRate: 2 << 20 }),
    ];
    const sample = new Sample(await Cluster.start({ nodes: 3, registry: true, secured: true, resources }));
    await Promise.all([sample.register(), ...Object.entries(TOPICS).map(([name, topic]) => sample.fill(name, topic))]);
    for (const [group, topic] of READERS) sample.cluster.spawn(["consume", topic, "--group", group]);
    sample.trade();
    return sample;
  }

  private async register() {
    for (const [subject, schema] of SCHEMAS) {
      const response = await fetch(`${this.cluster.registryUrl}/subjects/${subject}/versions`, {
        method: "POST",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ schema: JSON.stringify(schema) }),
      });
      if (!response.ok) throw new Error(`register ${subject}: ${await response.text()}`);
    }
  }

  private async fill(name: string, { partitions, rate, config, message }: SampleTopic) {
    await this.cluster.createTopic(name, partitions, config);
    const count = 4 + rate * 25;
    for (const [round, age] of ["5h", "50m", "12m"].entries()) {
      const messages = Array.from({ length: count }, (_, n) => message(round * count + n));
      await this.cluster.produce(name, messages, ["--timestamp", age]);
    }
  }

  /** Sends messages at rates that rise and fall. */
  private trade() {
    const busy = Object.entries(TOPICS).filter(([, { rate }]) => 0 < rate);
    const producers = busy.map(([name, topic]) => ({
      ...topic,
      next: 12 + topic.rate * 75,
      input: this.cluster.spawn(["produce", name, "--json"]).stdin,
    }));
    this.timer = setInterval(() => {
      const tide = 1 + 0.35 * Math.sin(Date.now() / 9000) + 0.2 * Math.sin(Date.now() / 31_000);
      for (const one of producers) {
        const lines = Array.from({ length: Math.round(one.rate * tide) }, () => jsonLine(one.message(one.next++)));
        if (!one.input.writableNeedDrain) one.input.write(lines.join(""));
      }
    }, 1000);
  }

  /** Adds two groups that nobody reads for, and kills a node. */
  async trouble() {
    await this.cluster.commit("fraud-check", "payments", 40);
    await this.cluster.commit("warehouse-sync", "orders", 110);
    this.cluster.killNode(2);
  }

  async stop() {
    clearInterval(this.timer);
    await this.cluster.stop();
  }
}
