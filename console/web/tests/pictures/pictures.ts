// Writes a picture of every screen: well, troubled, empty and failing; light and dark; wide and on a phone.
//
// Look at them and ask: What do I read first? Do I know what to do? What could go? Does anything not line up?

import type { Page } from "@playwright/test";
import { SCREENS } from "../../src/shell/screens";
import { freePort, test } from "../rig";
import { TARGET } from "../rig/programs";
import { Sample } from "../rig/sample";
import { Worker } from "../rig/worker";
import { NOTICE_MS, visit } from "./visit";

const FOLDER = process.env.OTTLA_PICTURES ?? `${TARGET}/console/pictures`;
const LISTS = SCREENS.map(({ id }) => id);
const WELL = [
  ...LISTS,
  "messages?q=orders",
  "messages?q=orders+partition:0&open=0:3",
  "topics/orders",
  "topics/orders?tab=partitions",
  "topics/orders?tab=settings",
  "topics?show=trash",
  "groups/billing",
  "schemas/orders-value",
  "access?task=produce&topic=orders",
];
const TROUBLED = [
  "today",
  "topics",
  "topics/orders",
  "groups",
  "groups/fraud-check",
  "brokers",
  "changes",
  "connectors",
];

async function take(page: Page, name: string) {
  for (const width of [1440, 390]) {
    // The window is made as tall as the page, so that the bars that are fixed to it stand at the page's edges.
    await page.setViewportSize({ width, height: 844 });
    await page.waitForTimeout(100);
    const height = await page.evaluate(() => Math.min(2400, document.documentElement.scrollHeight));
    await page.setViewportSize({ width, height });
    for (const colorScheme of ["dark", "light"] as const) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: `${FOLDER}/${name.replace(/\W+/g, "-")}-${width}-${colorScheme}.png` });
    }
  }
  await page.setViewportSize({ width: 1440, height: 900 });
}

async function takeColorBlind(page: Page, name: string) {
  const session = await page.context().newCDPSession(page);
  for (const type of ["protanopia", "deuteranopia", "achromatopsia"] as const) {
    await session.send("Emulation.setEmulatedVisionDeficiency", { type });
    await page.screenshot({ path: `${FOLDER}/${name}-${type}.png` });
  }
  await session.send("Emulation.setEmulatedVisionDeficiency", { type: "none" });
}

test("pictures", async ({ page, start }) => {
  const sample = start.own(await Sample.start());
  const empty = await start.cluster({ name: "new", registry: true });
  const gone = {
    name: "gone",
    properties: { "cluster.gone.kafka.bootstrap.servers": `127.0.0.1:${await freePort()}` },
  };
  const worker = start.own(await Worker.start(sample.cluster, "shipments"));
  const { url } = await start.server([sample.cluster, empty, gone], worker.properties(sample.cluster));
  const takeAll = async (state: string, cluster: string, paths: readonly string[]) => {
    for (const path of paths) {
      await visit(page, `${url}/c/${cluster}/${path}`);
      await take(page, `${state}-${path}`);
    }
  };
  // A tab that looks at the shop makes the console observe it often.
  await (await page.context().newPage()).goto(`${url}/c/shop/connectors`);
  await takeAll("empty", "new", LISTS);
  await takeAll("failing", "gone", LISTS);
  await takeAll("well", "shop", WELL);

  const login = {
    login: "password",
    "cluster.shop.visitor.kafka.bootstrap.servers": sample.cluster.scramBootstrap,
    "cluster.shop.visitor.kafka.security.protocol": "SASL_PLAINTEXT",
    "cluster.shop.visitor.kafka.sasl.mechanism": "SCRAM-SHA-512",
  };
  await visit(page, `${(await start.server([sample.cluster], login)).url}/login`);
  await take(page, "login");

  await worker.breakTask();
  await sample.trouble();
  await page.waitForTimeout(NOTICE_MS);
  await takeAll("troubled", "shop", TROUBLED);
  for (const screen of ["today", "groups"]) {
    await visit(page, `${url}/c/shop/${screen}`);
    await takeColorBlind(page, `troubled-${screen}`);
  }
  sample.cluster.killNode(0);
  sample.cluster.killNode(1);
  await page.waitForTimeout(NOTICE_MS);
  await take(page, "failing-stale");
  console.log(`the pictures are in ${FOLDER}`);
});
