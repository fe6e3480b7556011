// Sessions that must end without a logout: the user is deleted, the password changes, or somebody else logs in.

import { expect, type Server, test } from "./rig";
import { Broker, PASSWORDS } from "./rig/broker";

const IDENTITIES = ["token", "credentials", "shared"];
const HEADERS = { "X-Ottla-Console": "1", "Content-Type": "application/json" };

/** Logs in without a browser, and returns a function that calls a route of the cluster. */
async function logIn(server: Server, cluster: string, user: string, password: string) {
  const call = (path: string, body?: object, cookie = "") =>
    fetch(`${server.url}/api/${path}`, {
      method: body ? "POST" : "GET",
      headers: { ...HEADERS, cookie },
      body: JSON.stringify(body),
    });
  const answer = await call("login/password", { cluster, user, password });
  expect(answer.status, await answer.text()).toBe(200);
  const cookies = answer.headers.getSetCookie().map((cookie) => cookie.split(";")[0]);
  return (path: string, body?: object) => call(`clusters/${cluster}/${path}`, body, cookies.join("; "));
}

for (const kind of ["ottla", "apache"] as const) {
  test(`a session and its streams end with the user or the password, on ${kind}`, async ({ start, journey, page }) => {
    const broker = start.own(await Broker.start(kind));
    const setPassword = (verb: string, user: string, password: string) =>
      broker.ottla(["users", verb, user, "--mechanism", "SCRAM-SHA-512", "--password", password]);
    await broker.ottla(["topics", "create", "orders", "--partitions", "1"]);
    await broker.ottla(["produce", "orders"], "first order\n");
    await broker.allowReading("*", "orders");
    for (const user of ["deleted", "changed", "kept"]) await setPassword("create", user, "pencil");
    const named = (name: string, more: Record<string, string>) => ({
      name,
      properties: {
        ...Object.fromEntries(
          Object.entries(broker.client).map(([key, value]) => [`cluster.${name}.kafka.${key}`, value]),
        ),
        ...more,
      },
    });
    const clusters = IDENTITIES.map((name) =>
      named(name, {
        [`cluster.${name}.visitor.identity`]: name,
        [`cluster.${name}.visitor.kafka.sasl.mechanism`]: "SCRAM-SHA-512",
      }),
    );
    const server = await start.server([...clusters, named("plain", {})], { login: "password" });
    journey.allow(/status of 401/, /ERR_INCOMPLETE_CHUNKED_ENCODING/);

    const kept = await Promise.all(IDENTITIES.map((cluster) => logIn(server, cluster, "kept", "pencil")));
    kept.push(await logIn(server, "plain", "alice", PASSWORDS.alice));
    const endings = [];
    for (const user of ["deleted", "changed"]) {
      for (const cluster of IDENTITIES) {
        const call = await logIn(server, cluster, user, "pencil");
        const tail = await call("messages/live", { line: "orders" });
        expect(tail.status).toBe(200);
        // Only the stream uses this session until it ends.
        endings.push(tail.text().then(String, async () => (await call("topics")).status));
      }
    }

    const logInBrowser = (user: string) =>
      page.request.post(`${server.url}/api/login/password`, {
        data: { cluster: "token", user, password: "pencil" },
        headers: HEADERS,
      });
    await logInBrowser("kept");
    await journey.open("messages?q=orders&live=1", server);
    await expect(page.locator(".visitor")).toContainText("kept");
    await journey.step("another user logs in in a second tab", async () => {
      await logInBrowser("deleted");
      const second = await page.context().newPage();
      await second.goto(`${server.url}/c/token/topics`);
      // A tab that asks between the two sessions goes to the login instead.
      await expect(page.locator(".visitor", { hasText: "kept" })).toHaveCount(0);
      await second.close();
    });
    await journey.step("a logout in a second tab clears the first", async () => {
      await journey.open("messages?q=orders", server);
      await expect(page.getByText("first order")).toBeVisible();
      // Its own requests get no answer, so only the other tab can tell it.
      await page.route(/\/api\/clusters\//, () => {});
      const second = await page.context().newPage();
      await second.goto(`${server.url}/c/token/topics`);
      await second.getByRole("button", { name: "Log out" }).click();
      await expect(journey.sentence).toHaveText("Log in.");
      await page.unrouteAll({ behavior: "ignoreErrors" });
      await second.close();
      await logInBrowser("deleted");
    });

    await journey.open("messages?q=orders&live=1", server);
    await expect(page.getByText("first order")).toBeVisible();
    await Promise.all([broker.ottla(["users", "delete", "deleted"]), setPassword("update", "changed", "new")]);
    expect(await Promise.all(endings)).toEqual(Array(6).fill(401));
    await journey.step("the live tail gives way to the login", async () => {
      await expect(journey.sentence).toHaveText("Log in.");
    });
    for (const call of kept) expect((await call("topics")).status).toBe(200);
  });
}
