// A real cluster, run by `ottla up` in a folder of its own, and the means to fill it and to break it.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, OTTLA, run } from "./programs";

export interface ClusterOptions {
  /** Its name in the manifests and in the console. The default is `shop`. */
  name?: string;
  /** The number of nodes, each a broker and a controller. The default is 1. */
  nodes?: number;
  /** Puts each node into a rack of its own. */
  racks?: boolean;
  /** Adds a schema registry. */
  registry?: boolean;
  /** Turns ACLs on and adds a SCRAM listener. The plain listener stays, and its anonymous user is a super user. */
  secured?: boolean;
  /** More settings of the brokers. */
  config?: Record<string, string | number | boolean>;
  /** More resources, such as those of `resource("KafkaUser", ...)`. */
  resources?: readonly object[];
}

export interface Message {
  key?: string | null;
  /** A `Buffer` is sent as it is, and any other object as JSON. */
  value: string | object | null;
  headers?: Record<string, string>;
}

/** Returns a manifest. `Cluster.start` adds the label that names the cluster. */
export function resource(kind: string, name: string, spec: object, metadata: object = {}) {
  const apiVersion = kind.startsWith("Kafka") ? "kafka.strimzi.io/v1" : "ottla.io/v1alpha1";
  return { apiVersion, kind, metadata: { name, ...metadata }, spec };
}

async function manifests(options: ClusterOptions) {
  const { name = "shop", nodes = 1, racks, registry, secured, config, resources = [] } = options;
  const listener = async (name: string) => ({ name, port: await freePort(), type: "internal", tls: false });
  const scram = secured ? [{ ...(await listener("scram")), authentication: { type: "scram-sha-512" } }] : [];
  const replicas = Math.min(nodes, 3);
  const kafka = {
    listeners: [await listener("plain"), ...scram],
    ...(racks && { rack: { topologyKey: "topology.kubernetes.io/zone" } }),
    ...(secured && { authorization: { type: "simple", superUsers: ["ANONYMOUS"] } }),
    config: {
      "default.replication.factor": replicas,
      "min.insync.replicas": Math.min(replicas, 2),
      "offsets.topic.num.partitions": 4,
      "group.initial.rebalance.delay.ms": 0,
      ...config,
    },
  };
  const members = [
    resource("KafkaNodePool", "node", {
      replicas: nodes,
      roles: ["controller", "broker"],
      storage: { type: "ephemeral" },
    }),
    ...(registry ? [resource("SchemaRegistry", "schemas", { replicas: 1, http: { port: await freePort() } })] : []),
    ...(resources as ReturnType<typeof resource>[]),
  ];
  return [
    resource("Kafka", name, { kafka, entityOperator: { topicOperator: {}, userOperator: {} } }),
    ...members.map((one) => ({ ...one, metadata: { labels: { "strimzi.io/cluster": name }, ...one.metadata } })),
  ];
}

/** Ends the cluster when its input closes, so that it also ends if the test runner is killed. */
const WATCHDOG = 'read -r _; kill -CONT "$2"; "$0" down --state "$1/state"; rm -rf "$1"';

export class Cluster {
  readonly name: string;
  readonly folder = mkdtempSync(join(tmpdir(), "ottla-console-"));
  /** The folder for `ottla --state`. A user's credentials are in `default/users/<user>/`. */
  readonly state = join(this.folder, "state");
  /** The plain listener, on which nobody logs in. */
  bootstrap = "";
  /** The SCRAM listener of a secured cluster. */
  scramBootstrap = "";
  registryUrl = "";
  private supervisor = 0;
  private watchdog?: ChildProcessWithoutNullStreams;
  private readonly clients = new Set<ChildProcessWithoutNullStreams>();

  private constructor(name: string) {
    this.name = name;
  }

  /** Returns once everything is ready, after one or two seconds. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(options.name ?? "shop");
    const file = join(cluster.folder, "cluster.yaml");
    writeFileSync(file, (await manifests(options)).map((one) => JSON.stringify(one)).join("\n---\n"));
    let printed: string;
    try {
      printed = await run(OTTLA, ["up", "--detach", "--state", cluster.state, "--filename", file]);
    } finally {
      cluster.supervisor = processWith(cluster.state, "\0up\0") ?? 0;
      const args = ["-c", WATCHDOG, OTTLA, cluster.folder, String(cluster.supervisor || "")];
      cluster.watchdog = spawn("sh", args, { detached: true });
    }
    const nodes = readdirSync(join(cluster.state, "default/nodes")).filter((node) =>
      node.startsWith(`${cluster.name}-node-`),
    );
    const settings = nodes.map((node) =>
      readFileSync(join(cluster.state, "default/nodes", node, "server.properties"), "utf8"),
    );
    const addresses = (listener: string) =>
      settings.flatMap((text) => text.match(new RegExp(`${listener}-\\d+://([\\d.:]+)`))?.[1] ?? []).join(",");
    cluster.bootstrap = addresses("PLAIN");
    cluster.scramBootstrap = addresses("SCRAM");
    cluster.registryUrl = (options.registry && printed.match(/schemas[\s\S]*?(http:\/\/[\d.:]+)/)?.[1]) || "";
    if (options.registry && !cluster.registryUrl) throw new Error(`ottla up named no registry:\n${printed}`);
    return cluster;
  }

  /** The console's settings for this cluster. */
  get properties(): Record<string, string> {
    const prefix = `cluster.${this.name}`;
    return {
      [`${prefix}.kafka.bootstrap.servers`]: this.bootstrap,
      ...(this.registryUrl && { [`${prefix}.registry.url`]: this.registryUrl }),
    };
  }

  /** Runs `ottla ...` against this cluster, and returns what it printed. */
  ottla(args: readonly string[], input?: string | Buffer): Promise<string> {
    return run(OTTLA, ["--state", this.state, ...args], input);
  }

  /** Runs a command that the page shows. */
  shell(command: string): Promise<string> {
    const ottla = 'program=$0 state=$1; ottla() { "$program" --state "$state" "$@"; }';
    return run("sh", ["-c", `${ottla}; ${command}`, OTTLA, this.state]);
  }

  /** Starts `ottla ...`, such as a consumer. It ends with the cluster, or by `kill()`. Its output is discarded. */
  spawn(args: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn("setpriv", ["--pdeathsig", "KILL", OTTLA, "--state", this.state, ...args]);
    child.stdout.resume();
    child.stderr.resume();
    child.stdin.on("error", () => {});
    this.clients.add(child);
    return child.on("exit", () => this.clients.delete(child));
  }

  async createTopic(name: string, partitions = 1, config: Record<string, string | number> = {}) {
    const settings = Object.entries(config).flatMap(([key, value]) => ["--config", `${key}=${value}`]);
    await this.ottla(["topics", "create", name, "--partitions", String(partitions), ...settings]);
  }

  /** Sends messages. `args` are those of `ottla produce`, such as `["--timestamp", "10m"]`. */
  async produce(topic: string, messages: readonly Message[], args: readonly string[] = []) {
    await this.ottla(["produce", topic, "--json", ...args], messages.map(jsonLine).join(""));
  }

  /** Returns all messages of a topic, as `ottla consume --output json` prints them. */
  async consume(topic: string): Promise<Record<string, unknown>[]> {
    const lines = (await this.ottla(["consume", topic, "--end", "--output", "json"])).split("\n");
    return lines.filter(Boolean).map((line) => JSON.parse(line));
  }

  /** Gives a group without members this offset in each partition of a topic. */
  async commit(group: string, topic: string, offset: number) {
    await this.ottla([
      "groups",
      "reset-offsets",
      `--group=${group}`,
      "--topic",
      topic,
      "--to-offset",
      String(offset),
      "--execute",
    ]);
  }

  /** Returns the password of a `KafkaUser` with SCRAM authentication. */
  password(user: string): string {
    return readFileSync(join(this.state, "default/users", user, "password"), "utf8").trim();
  }

  /** Kills a node. It stays away until `reviveNodes`, because `ottla up` is paused meanwhile. */
  killNode(id: number) {
    const node = processWith(`${this.state}/default/nodes/${this.name}-node-${id}/`);
    if (!node || !this.supervisor) throw new Error(`node ${id} of ${this.name} is not running`);
    process.kill(this.supervisor, "SIGSTOP");
    process.kill(node, "SIGKILL");
  }

  /** Lets `ottla up` start the killed nodes again. */
  reviveNodes() {
    if (this.supervisor) process.kill(this.supervisor, "SIGCONT");
  }

  async stop() {
    for (const client of this.clients) client.kill("SIGKILL");
    if (!this.watchdog || this.watchdog.exitCode !== null) return;
    this.watchdog.stdin.end();
    await once(this.watchdog, "exit");
  }
}

/** Returns a message as a line for `ottla produce --json`. */
export function jsonLine({ key = null, value, headers = {} }: Message): string {
  const plain = value === null || typeof value === "string" ? value : JSON.stringify(value);
  const text = Buffer.isBuffer(value) ? { base64: value.toString("base64") } : plain;
  return `${JSON.stringify({ key, value: text, headers: Object.entries(headers).map(([key, value]) => ({ key, value })) })}\n`;
}

/** Returns the id of the process whose command line contains all the texts. */
function processWith(...texts: string[]): number | undefined {
  const matches = (id: string) => {
    try {
      const line = readFileSync(`/proc/${id}/cmdline`, "utf8");
      return texts.every((text) => line.includes(text));
    } catch {
      return false;
    }
  };
  const id = readdirSync("/proc").find((id) => /^\d+$/.test(id) && matches(id));
  return id ? Number(id) : undefined;
}
