// A native Connect worker with one mirror, whose secret can be taken away to make its task fail.

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "@playwright/test";
import type { Cluster } from "./cluster";
import { freePort } from "./programs";

const PATIENCE = { timeout: 45_000, intervals: [100] };

export class Worker {
  /** The name of the connector. */
  static readonly CONNECTOR = "east->shop.MirrorSourceConnector";
  /** A password in the connector's configuration. */
  static readonly PASSWORD = "canary-in-a-connector";

  readonly url: string;
  private readonly secrets: string;
  private readonly topic: string;
  private readonly end: () => void;

  private constructor(url: string, secrets: string, topic: string, end: () => void) {
    this.url = url;
    this.secrets = secrets;
    this.topic = topic;
    this.end = end;
  }

  /** Mirrors a topic of a cluster into the same cluster, and returns once the task runs. */
  static async start(cluster: Cluster, topic: string): Promise<Worker> {
    const port = await freePort();
    const [url, secrets] = [`http://127.0.0.1:${port}`, join(cluster.folder, `worker-${port}`)];
    const stored = (kind: string) => [
      `${kind}.storage.topic=__worker-${port}-${kind}`,
      `${kind}.storage.replication.factor=-1`,
    ];
    const properties = [
      `bootstrap.servers=${cluster.bootstrap}`,
      `group.id=worker-${port}`,
      `listeners=${url}`,
      "config.providers=dir",
      "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider",
      ...["config", "offset", "status"].flatMap(stored),
    ];
    mkdirSync(secrets);
    writeFileSync(`${secrets}.properties`, properties.join("\n"));
    const child = cluster.spawn(["connect", "mirror", `${secrets}.properties`]);
    const worker = new Worker(url, secrets, topic, () => child.kill("SIGKILL"));
    worker.restoreSecret();
    const config = {
      "connector.class": "MirrorSourceConnector",
      topics: `\${dir:${secrets}:topics}`,
      "source.cluster.alias": "east",
      "target.cluster.alias": "shop",
      "source.cluster.bootstrap.servers": cluster.bootstrap,
      "target.cluster.bootstrap.servers": cluster.bootstrap,
      "source.cluster.sasl.jaas.config": `PlainLoginModule required username="a" password="${Worker.PASSWORD}";`,
      // Mirrors ignore this key. They have no password of their own outside a JAAS line.
      "source.cluster.password": Worker.PASSWORD,
      "replication.factor": "-1",
      "offset-syncs.topic.replication.factor": "-1",
      "sync.topic.acls.enabled": "false",
    };
    await expect(() => worker.call("PUT", "config", config)).toPass(PATIENCE);
    await worker.untilTaskIs("RUNNING");
    return worker;
  }

  /** The console's settings for this worker. */
  properties({ name }: Cluster): Record<string, string> {
    return { [`cluster.${name}.connect`]: "mirror", [`cluster.${name}.connect.mirror.url`]: this.url };
  }

  /** Makes the task fail until it is restarted after `restoreSecret`. */
  async breakTask() {
    rmSync(join(this.secrets, "topics"));
    await this.call("POST", "tasks/0/restart");
    await this.untilTaskIs("FAILED");
  }

  restoreSecret() {
    writeFileSync(join(this.secrets, "topics"), this.topic);
  }

  async untilTaskIs(state: string) {
    await expect(async () => expect((await this.call("GET", "status")).tasks[0].state).toBe(state)).toPass(PATIENCE);
  }

  config(): Promise<Record<string, string>> {
    return this.call("GET", "config");
  }

  async untilStopped() {
    const stopped = { connector: { state: "STOPPED" }, tasks: [] };
    await expect(async () => expect(await this.call("GET", "status")).toMatchObject(stopped)).toPass(PATIENCE);
  }

  async stop() {
    this.end();
  }

  private async call(method: string, path: string, body?: object) {
    const response = await fetch(`${this.url}/connectors/${encodeURIComponent(Worker.CONNECTOR)}/${path}`, {
      method,
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text || "null");
  }
}
