// One node of Ottla or of Apache Kafka, from the same `server.properties`, with logins, ACLs and delegation tokens.
//
// `Cluster` cannot serve here: a manifest has no way to grant `CreateTokens`, or to run Apache Kafka.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "@playwright/test";
import { freePort, OTTLA, run } from "./programs";

/** The users of PLAIN. `console` is the console's own. */
export const PASSWORDS = { console: "console-canary-51d2", alice: "alice-canary-9f3a" };

const CACHE = process.env.OTTLA_CACHE ?? join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "ottla");
/** The jars that `tests/harness` fetches, and the options with which it runs them. */
const JARS = join(CACHE, "java/kafka");
const JAVA = [
  "-XX:+UseSerialGC",
  "-XX:TieredStopAtLevel=1",
  "-Xmx512m",
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
];
const JAVA_ARGS = [...JAVA, `-XX:SharedArchiveFile=${JARS}/classes.jsa`, "-Xlog:cds*=off", "-cp", `${JARS}/*`];
const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";

export class Broker {
  readonly name = "shop";
  readonly folder = mkdtempSync(join(tmpdir(), "ottla-console-"));
  /** The listener without a login, whose anonymous user is a super user. */
  bootstrap = "";
  /** The client properties of the user `console`, and a file with them. */
  client: Record<string, string> = {};
  readonly clientFile = join(this.folder, "client.properties");
  /** Everything that it has logged, including its audit log. */
  log = "";
  private child?: ChildProcess;

  /** Starts a node. `more` is added to its settings. */
  static async start(kind: "ottla" | "apache", more: Record<string, string> = {}): Promise<Broker> {
    const broker = new Broker();
    try {
      await broker.launch(kind, more);
    } catch (error) {
      await broker.stop();
      throw new Error(`${error}\n${broker.log.slice(-2000)}`);
    }
    return broker;
  }

  private async launch(kind: "ottla" | "apache", more: Record<string, string>) {
    const address = async () => `127.0.0.1:${await freePort()}`;
    const [plain, sasl, controller, file] = [
      await address(),
      await address(),
      await address(),
      join(this.folder, "server.properties"),
    ];
    const users = Object.entries(PASSWORDS).map(([user, password]) => `user_${user}="${password}"`);
    write(file, {
      "process.roles": "broker,controller",
      "node.id": "1",
      listeners: `PLAINTEXT://${plain},SASL://${sasl},CONTROLLER://${controller}`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "controller.listener.names": "CONTROLLER",
      "controller.quorum.bootstrap.servers": controller,
      "log.dirs": join(this.folder, "data"),
      "offsets.topic.replication.factor": "1",
      "offsets.topic.num.partitions": "2",
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
      "listener.name.sasl.plain.sasl.jaas.config": `${PLAIN} ${users.join(" ")};`,
      "listener.name.sasl.scram-sha-512.sasl.jaas.config":
        "org.apache.kafka.common.security.scram.ScramLoginModule required;",
      "delegation.token.secret.key": "a-key-that-only-tests-use-0123456789",
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS;User:console",
      ...more,
    });
    this.bootstrap = plain;
    this.client = {
      "bootstrap.servers": sasl,
      "security.protocol": "SASL_PLAINTEXT",
      "sasl.mechanism": "PLAIN",
      "sasl.jaas.config": `${PLAIN} username="console" password="${PASSWORDS.console}";`,
    };
    write(this.clientFile, this.client);
    let command = [OTTLA, "broker", "--config", file, "--metrics", await address()];
    if (kind === "apache") {
      await run("java", [
        ...JAVA_ARGS,
        "kafka.tools.StorageTool",
        "format",
        "--standalone",
        "-t",
        "vPeOCWypqUOSepEvx0cbog",
        "-c",
        file,
      ]);
      command = ["java", ...JAVA_ARGS, "kafka.Kafka", file];
    }
    this.child = spawn("setpriv", ["--pdeathsig", "KILL", ...command]);
    for (const stream of [this.child.stdout, this.child.stderr]) stream?.on("data", (chunk) => (this.log += chunk));
    await expect(() => this.ottla(["topics", "list"])).toPass({ intervals: [100], timeout: 120_000 });
  }

  /** The console's settings for this cluster. */
  get properties(): Record<string, string> {
    return Object.fromEntries(
      Object.entries(this.client).map(([key, value]) => [`cluster.${this.name}.kafka.${key}`, value]),
    );
  }

  /** Runs `ottla ...` as a super user. */
  ottla(args: readonly string[], input?: string): Promise<string> {
    return run(OTTLA, [...args, "--bootstrap-server", this.bootstrap], input);
  }

  /** Lets a user read a topic. */
  async allowReading(user: string, topic: string) {
    await this.ottla(["acls", "add", "--allow-principal", `User:${user}`, "--operation", "Read", "--topic", topic]);
  }

  async stop() {
    if (this.child?.exitCode === null && this.child.kill("SIGKILL")) await once(this.child, "exit");
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Writes a properties file. */
export function write(file: string, properties: Record<string, string>) {
  writeFileSync(
    file,
    Object.entries(properties)
      .map(([key, value]) => `${key}=${value}\n`)
      .join(""),
  );
}

/** Returns the delegation tokens that the user of a properties file may see. */
export async function tokens(clientFile: string): Promise<{ id: string; owner: string }[]> {
  return JSON.parse(await run(OTTLA, ["tokens", "list", "--command-config", clientFile, "--output", "json"]));
}
