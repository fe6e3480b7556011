// Runs the sample shop and a console for it, until Ctrl-C.

import { test } from "../rig";
import { Sample } from "../rig/sample";

test("the sample shop", async ({ start }) => {
  const { cluster } = start.own(await Sample.start());
  console.log(`brokers ${cluster.bootstrap}\nSCRAM ${cluster.scramBootstrap}\nregistry ${cluster.registryUrl}`);
  console.log(`commands: ottla --state ${cluster.state} status`);
  console.log(`console ${(await start.server([cluster])).url}`);
  await new Promise(() => {});
});
