// Schemas: what has changed between two versions, and why a new one cannot be registered.

import { expect, test } from "./rig";

const ID = { name: "id", type: "long" };
const NOTE = { name: "note", type: "string", default: "<img src=x onerror=alert(1)>" };

const invoice = (...fields: object[]) => JSON.stringify({ type: "record", name: "Invoice", fields });

test("two versions are compared, and an incompatible one is explained", async ({ cluster, server, journey, page }) => {
  const versions = `${cluster.registryUrl}/subjects/receipts-value/versions`;
  await cluster.createTopic("receipts");
  // The subject's page links only to topics that the console has seen, and this makes it look.
  await expect(await page.request.get(`${server.url}/api/clusters/shop/topics/receipts`)).toBeOK();
  for (const schema of [invoice(ID), invoice(ID, NOTE)]) {
    const request = { method: "POST", headers: { "Content-Type": "application/json" } };
    expect((await fetch(versions, { ...request, body: JSON.stringify({ schema }) })).ok).toBe(true);
  }
  journey.keyboardOnly();
  await journey.open("schemas?filter=receipts");
  await journey.step("see the difference", async () => {
    await journey.press(page.getByRole("link", { name: "receipts-value" }));
    await expect(journey.sentence).toHaveText("receipts-value has 2 versions.");
    await expect(page.locator("ins")).toHaveText([/"name": "note".*<img src=x/]);
    await expect(page.locator("del")).toHaveCount(0);
    await expect(page.getByRole("link", { name: "receipts", exact: true })).toBeVisible();
  });
  const [editor, register] = [
    journey.dialog.getByLabel("Schema"),
    journey.dialog.getByRole("button", { name: "Register" }),
  ];
  await journey.step("try a field without a default", async () => {
    await journey.press(page.getByRole("button", { name: "Check a new version" }));
    await editor.fill(invoice(ID, NOTE, { name: "tax", type: "int" }));
    await expect(journey.dialog).toContainText("It is not compatible: it could not read messages of version 2.");
    await expect(journey.dialog).toContainText(/The field 'tax'.*Give the field a default value\./);
    await expect(register).toBeDisabled();
  });
  await journey.step("give it one, and register", async () => {
    await editor.fill(invoice(ID, NOTE, { name: "tax", type: "int", default: 0 }));
    await expect(journey.dialog).toContainText("It is compatible with version 2.");
    await journey.press(register);
    await expect(journey.sentence).toHaveText("receipts-value has 3 versions.");
    expect(await (await fetch(versions)).json()).toEqual([1, 2, 3]);
  });
  await journey.step("set the level", async () => {
    await journey.press(page.getByRole("button", { name: "Set the level" }));
    await journey.press(journey.dialog.getByLabel("Level"), "End");
    await journey.press(journey.dialog.getByRole("button", { name: "Set level" }));
    await expect(page.getByRole("main")).toContainText("New versions are not checked");
  });
  expect(await (await fetch(`${cluster.registryUrl}/config/receipts-value`)).text()).toContain("NONE");
});

test("a subject named .. is opened like any other", async ({ cluster, journey, page }) => {
  const request = { method: "POST", headers: { "Content-Type": "application/json" } };
  const body = JSON.stringify({ schema: '"long"' });
  expect((await fetch(`${cluster.registryUrl}/subjects/:.:../versions`, { ...request, body })).ok).toBe(true);
  await journey.open("schemas?filter=..");
  await journey.step("open it, and load its address", async () => {
    await journey.press(page.getByRole("link", { name: "..", exact: true }));
    await expect(journey.sentence).toHaveText(".. has 1 version.");
    await page.reload();
    await expect(journey.sentence).toHaveText(".. has 1 version.");
  });
});
