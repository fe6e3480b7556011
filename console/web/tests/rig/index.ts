// The fixtures of the journeys. `README.md` has an example.

import { test as base } from "@playwright/test";
import { Cluster, type ClusterOptions } from "./cluster";
import { Journey } from "./journey";
import { type Served, Server } from "./server";

export { expect } from "@playwright/test";
export { Cluster, jsonLine, type Message, resource } from "./cluster";
export { IS_MEASURED } from "./figures";
export { Journey } from "./journey";
export { freePort, OTTLA, run } from "./programs";
export { Server } from "./server";

/** Starts processes, and stops them together. */
export class Starter {
  private readonly started: { stop(): Promise<void> }[] = [];

  async cluster(options?: ClusterOptions): Promise<Cluster> {
    return this.own(await Cluster.start(options));
  }

  async server(clusters: readonly Served[], properties?: Record<string, string>): Promise<Server> {
    return this.own(await Server.start(clusters, properties));
  }

  /** Has something else stopped with the rest. */
  own<T extends { stop(): Promise<void> }>(running: T): T {
    this.started.push(running);
    return running;
  }

  /** Returns the logs of the consoles. */
  get log(): string {
    return this.started.map((one) => (one instanceof Server ? one.log : "")).join("");
  }

  async stop() {
    await Promise.all(this.started.splice(0).map((one) => one.stop()));
  }
}

/** The cluster and the console that journeys share. Each starts when a journey first asks for it. */
class Shared extends Starter {
  private sharedCluster?: Promise<Cluster>;
  private sharedServer?: Promise<Server>;

  theCluster() {
    this.sharedCluster ??= this.cluster({ registry: true });
    return this.sharedCluster;
  }

  theServer() {
    this.sharedServer ??= this.theCluster().then((cluster) => this.server([cluster]));
    return this.sharedServer;
  }
}

interface Fixtures {
  /** The shared cluster `shop`: one node and a registry. Give topics and groups names that no other journey uses. */
  cluster: Cluster;
  /** The shared console, which serves the shared cluster without a login. */
  server: Server;
  /** Starts clusters and consoles for this test alone. */
  start: Starter;
  journey: Journey;
}

export const test = base.extend<Fixtures, { shared: Shared }>({
  shared: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads a fixture's dependencies from this pattern
    async ({}, use) => {
      const shared = new Shared();
      await use(shared);
      await shared.stop();
    },
    { scope: "worker" },
  ],
  cluster: async ({ shared }, use) => use(await shared.theCluster()),
  server: async ({ shared }, use) => use(await shared.theServer()),
  start: async ({ shared }, use) => {
    const start = new Starter();
    await use(start);
    const info = base.info();
    if (info.status !== info.expectedStatus)
      await info.attach("the console's log", { body: (start.log || shared.log).slice(-4000) });
    await start.stop();
  },
  // It depends on `start`, so that the guards are read before the test's servers stop.
  journey: async ({ page, context, shared, start: _ }, use) => {
    const journey = new Journey(page, () => shared.theServer());
    await journey.guard(context);
    await use(journey);
    journey.check();
  },
});
