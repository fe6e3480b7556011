// A running `ottla-console`.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, OTTLA_CONSOLE } from "./programs";

/** A cluster as the console's configuration names it. A `Cluster` is one. */
export interface Served {
  name: string;
  properties: Record<string, string>;
}

export class Server {
  /** Such as `http://127.0.0.1:23456`. */
  readonly url: string;
  /** The name of the first cluster. */
  readonly cluster: string;
  /** Everything that it has logged. */
  log = "";
  private readonly settings: Record<string, string>;
  private child?: ChildProcessWithoutNullStreams;

  private constructor(settings: Record<string, string>, cluster: string) {
    this.settings = settings;
    this.url = settings.listener ?? "";
    this.cluster = cluster;
  }

  /** Starts a console for some clusters. `properties` are added to its configuration, and replace those of the rig. */
  static async start(clusters: readonly Served[], properties: Record<string, string> = {}): Promise<Server> {
    const own = {
      listener: `http://127.0.0.1:${await freePort()}`,
      clusters: clusters.map(({ name }) => name).join(","),
    };
    const settings = Object.assign(own, ...clusters.map((one) => one.properties), properties);
    const server = new Server(settings, clusters[0]?.name ?? "");
    await server.resume();
    return server;
  }

  get pid(): number | undefined {
    return this.child?.pid;
  }

  /** Starts the process, also after `stop`, on the same port. */
  async resume() {
    const folder = mkdtempSync(join(tmpdir(), "ottla-console-"));
    const file = join(folder, "console.properties");
    const escaped = (value: string) => value.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
    writeFileSync(
      file,
      Object.entries(this.settings)
        .map(([key, value]) => `${key}=${escaped(value)}\n`)
        .join(""),
    );
    const child = spawn(OTTLA_CONSOLE, ["--config-file", file, "--stop-with-stdin"]);
    this.child = child;
    const from = this.log.length;
    await new Promise<void>((done, fail) => {
      const hear = (chunk: Buffer) => {
        this.log += chunk;
        if (this.log.includes("the console listens at", from)) done();
      };
      child.stdout.on("data", hear);
      child.stderr.on("data", hear);
      child.on("error", fail).on("close", () => fail(new Error(`ottla-console ended:\n${this.log}`)));
    }).finally(() => rmSync(folder, { recursive: true }));
  }

  /** Kills the process. */
  async stop() {
    const child = this.child;
    this.child = undefined;
    if (!child?.pid || child.exitCode !== null || child.signalCode !== null) return;
    child.kill("SIGKILL");
    await once(child, "exit");
  }
}
