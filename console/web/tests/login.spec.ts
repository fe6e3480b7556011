// Logins and what follows from them: the visitor's own rights, tokens that end with the session, and secrets in no log.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { APIRequestContext, APIResponse } from "@playwright/test";
import { expect, freePort, Journey, OTTLA, resource, run, type Server, type Starter, test } from "./rig";
import { Broker, PASSWORDS, tokens, write } from "./rig/broker";
import { Provider } from "./rig/provider";

const CONTENT = "content-canary-c41e";
const FAILED_REQUEST = /status of 40[13]/;

/** Starts a node with the topics `orders`, which `reader` may read, and `salaries`. */
async function startShop(start: Starter, reader: string, kind: "ottla" | "apache" = "ottla", more = {}) {
  const broker = start.own(await Broker.start(kind, more));
  const fill = async (topic: string) => {
    await broker.ottla(["topics", "create", topic, "--partitions", "1"]);
    await broker.ottla(["produce", topic], `${CONTENT} in ${topic}\n`);
  };
  await Promise.all([fill("orders"), fill("salaries"), broker.allowReading(reader, "orders")]);
  return broker;
}

/** Starts a console that logs everything it can. */
async function startVerbose(start: Starter, ...settings: Parameters<Starter["server"]>) {
  process.env.OTTLA_LOG = "trace";
  return start.server(...settings).finally(() => delete process.env.OTTLA_LOG);
}

function post(request: APIRequestContext, server: Server, path: string, data: object = {}): Promise<APIResponse> {
  return request.post(`${server.url}/api/${path}`, { data, headers: { "X-Ottla-Console": "1" } });
}

const owners = async (clientFile: string) => (await tokens(clientFile)).map(({ owner }) => owner);

async function typePassword(journey: Journey, user: string, password: string) {
  await journey.type(journey.page.getByLabel("User"), user);
  await journey.type(journey.page.getByLabel("Password"), password);
  await journey.page.keyboard.press("Enter");
}

async function expectOnlyOrders({ page }: Journey) {
  await expect(page.getByRole("link", { name: "orders", exact: true })).toBeVisible();
  await expect(page.getByText("salaries")).toHaveCount(0);
}

async function logOut(journey: Journey, clientFile: string) {
  await journey.step("log out", async () => {
    await journey.press(journey.page.getByRole("button", { name: "Log out" }));
    await expect(journey.sentence).toHaveText("Log in.");
    await expect.poll(() => owners(clientFile)).toEqual([]);
  });
  journey.time();
}

/** Goes through the code flow as a browser would, and returns the console's answer. */
async function logInAtProvider(request: APIRequestContext, server: Server, changes: object = {}) {
  const { url } = await (await post(request, server, "login/oidc/begin")).json();
  const back = new URL((await request.get(url, { maxRedirects: 0 })).headers().location ?? "");
  return post(request, server, "login/oidc", { ...Object.fromEntries(back.searchParams), ...changes });
}

test("a SCRAM password becomes a token, which is gone after logout @timed", async ({
  start,
  journey,
  page,
  request,
}) => {
  const user = (name: string, resources: object[]) =>
    resource("KafkaUser", name, {
      authentication: { type: "scram-sha-512" },
      authorization: { type: "simple", acls: resources.map((resource) => ({ resource, operations: ["All"] })) },
    });
  const topic = (name: string) => ({ type: "topic", name });
  const cluster = await start.cluster({
    secured: true,
    config: { "delegation.token.secret.key": "a-key-that-only-tests-use-0123456789" },
    resources: [
      user("console", [topic("*"), { type: "group", name: "*" }, { type: "cluster" }]),
      user("alice", [topic("orders")]),
      ...["orders", "salaries"].map((name) => resource("KafkaTopic", name, {})),
    ],
  });
  const client = {
    "bootstrap.servers": cluster.scramBootstrap,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.jaas.config": `ScramLoginModule required username="console" password="${cluster.password("console")}";`,
  };
  const clientFile = join(cluster.folder, "client.properties");
  write(clientFile, client);
  const properties = Object.fromEntries(
    Object.entries(client).map(([key, value]) => [`cluster.shop.kafka.${key}`, value]),
  );
  const server = await startVerbose(start, [{ name: "shop", properties }], { login: "password" });
  journey.allow(FAILED_REQUEST);
  journey.keyboardOnly();

  await journey.open("/login?next=/c/shop/topics", server);
  await journey.step("a wrong password is refused", async () => {
    await typePassword(journey, "alice", "wrong-canary");
    await expect(page.getByRole("alert")).toContainText("do not accept this user name and password");
  });
  journey.time("password");
  await journey.step("the right one leads to the page that was asked for", async () => {
    await typePassword(journey, "alice", cluster.password("alice"));
    await expectOnlyOrders(journey);
    expect(await owners(clientFile)).toEqual(["alice"]);
  });
  const cookie = (await page.context().cookies()).find(({ name }) => name.includes("session"));
  await logOut(journey, clientFile);
  const replayed = await request.get(`${server.url}/api/session`, {
    headers: { cookie: `${cookie?.name}=${cookie?.value}` },
  });
  expect(replayed.status()).toBe(401);

  expect(server.log).toContain("acting for a visitor with a delegation token");
  expect(server.log, "the log is verbose").toContain(" DEBUG ");
  for (const secret of ["wrong-canary", cluster.password("alice"), cluster.password("console"), cookie?.value ?? ""]) {
    expect(server.log).not.toContain(secret);
  }
  expect(server.log, "a token's HMAC").not.toMatch(/[\w+/]{86}==/);
});

test("a certificate logs in, and its cookie is worthless without it @timed", async ({ start, browser, playwright }) => {
  const broker = await startShop(start, "dora");
  const file = (name: string) => join(broker.folder, name);
  const issue = (name: string, options: string) => {
    const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
    return run(
      "openssl",
      `req -x509 ${key} -subj /CN=${name} -keyout ${file(name)}.key -out ${file(name)}.crt ${options}`
        .trim()
        .split(" "),
    );
  };
  await issue("authority", "");
  const signed = `-CA ${file("authority.crt")} -CAkey ${file("authority.key")} -addext basicConstraints=CA:FALSE`;
  await Promise.all([issue("server", signed), issue("dora", signed)]);
  const server = await start.server([broker], {
    listener: `https://127.0.0.1:${await freePort()}`,
    login: "mtls",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": file("server.crt"),
    "ssl.keystore.key.location": file("server.key"),
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": file("authority.crt"),
    "cluster.shop.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
  });
  const clientCertificates = [{ origin: server.url, certPath: file("dora.crt"), keyPath: file("dora.key") }];
  const context = await browser.newContext({ clientCertificates, ignoreHTTPSErrors: true });
  const journey = new Journey(await context.newPage(), async () => server);
  await journey.guard(context);
  journey.limitClicks(2);

  await journey.open("/login?next=/c/shop/topics");
  journey.time("certificate");
  await journey.step("log in", async () => {
    await expect(journey.page.getByText("CN=dora")).toBeVisible();
    await journey.page.getByRole("button", { name: "Log in with your certificate" }).click();
    await expectOnlyOrders(journey);
    expect(await owners(broker.clientFile)).toEqual(["dora"]);
  });
  const storageState = await context.storageState();
  expect(storageState.cookies).toMatchObject([{ name: /^__Host-/, secure: true, httpOnly: true, sameSite: "Lax" }]);
  const thief = await playwright.request.newContext({ storageState, ignoreHTTPSErrors: true });
  expect((await thief.get(`${server.url}/api/session`)).status()).toBe(401);
  expect((await post(thief, server, "login/mtls")).status()).toBe(403);
  journey.allow(FAILED_REQUEST);
  await logOut(journey, broker.clientFile);
  await Promise.all([thief.dispose(), context.close()]);
});

test("single sign-on logs in, and accepts no doubtful answer of the provider @timed", async ({
  start,
  journey,
  page,
  request,
}) => {
  const [broker, provider] = [await startShop(start, "carol"), start.own(await Provider.start())];
  const server = await startVerbose(start, [broker], { login: "oidc", ...provider.properties });
  journey.allow(FAILED_REQUEST);
  journey.allowOrigin(server.url);
  journey.allowOrigin(provider.url);
  journey.limitClicks(2);

  await journey.step("a link into the console leads to the login", async () => {
    await page.goto(`${server.url}/c/shop/topics`);
    await expect(journey.sentence).toHaveText("Log in.");
  });
  journey.time("provider");
  await journey.step("log in", async () => {
    await page.getByRole("button", { name: "Log in with single sign-on" }).click();
    await expectOnlyOrders(journey);
    expect(await owners(broker.clientFile)).toEqual(["carol"]);
  });
  await logOut(journey, broker.clientFile);

  for (const [reason, { claims = {}, isForging = false, form = {} }] of Object.entries<Record<string, unknown>>({
    "response belongs to another attempt": { form: { state: "other" } },
    "rejects the credentials": { form: { code: "other" } },
    "ID token belongs to another attempt": { claims: { nonce: "other" } },
    "audience must be": { claims: { aud: "other" } },
    "issuer must be": { claims: { iss: "https://other.example" } },
    "another application": { claims: { azp: "other" } },
    expired: { claims: { exp: 1 } },
    "signature is not valid": { isForging: true },
  })) {
    Object.assign(provider, { claims, isForging });
    const answer = await logInAtProvider(request, server, form as object);
    expect([answer.status(), (await answer.json()).answer]).toEqual([403, expect.stringContaining(reason)]);
  }
  expect((await request.get(`${server.url}/api/session`)).status()).toBe(401);

  Object.assign(provider, { claims: {}, isForging: false, user: "console" });
  await logInAtProvider(request, server);
  expect(await (await request.get(`${server.url}/api/clusters/shop/topics`)).text()).toContain("which is reserved");
  for (const secret of provider.secrets) expect(server.log).not.toContain(secret);
});

test("a user with few rights sees only those, and the broker refuses a forged request", async ({
  start,
  journey,
  page,
}) => {
  const broker = await startShop(start, "alice");
  await broker.ottla(["groups", "reset-offsets", "payroll", "--topic", "salaries", "--to-earliest", "--execute"]);
  const server = await startVerbose(start, [broker], { login: "password" });
  const { request } = page;
  await post(request, server, "login/password", { cluster: "shop", user: "alice", password: PASSWORDS.alice });
  journey.keyboardOnly();

  await journey.open("topics", server);
  await expectOnlyOrders(journey);
  await journey.open(`messages?q=orders ${CONTENT}`, server);
  await expect(page.getByText(`${CONTENT} in orders`)).toBeVisible();
  for (const path of [
    "today",
    "topics",
    "groups",
    "brokers",
    "changes",
    "access",
    "access/rules",
    "jump?q=a",
    "messages",
  ]) {
    expect(await (await request.get(`${server.url}/api/clusters/shop/${path}`)).text(), path).not.toMatch(
      /salaries|payroll/,
    );
  }
  for (const path of [
    "topics/salaries",
    "topics/salaries/settings",
    "groups/group?id=payroll",
    "messages/export?q=salaries&as=jsonl",
  ]) {
    expect([403, 404], path).toContain((await request.get(`${server.url}/api/clusters/shop/${path}`)).status());
  }

  const input = { name: "forged", partitions: "", replicationFactor: "", values: {}, asResource: false };
  expect((await post(request, server, "clusters/shop/topics/create", { step: "apply", input })).ok()).toBe(false);
  await expect.poll(() => broker.log).toMatch(/User:alice is Denied operation = CREATE .*forged/i);
  expect(await broker.ottla(["topics", "list"])).not.toContain("forged");
  for (const secret of [CONTENT, ...Object.values(PASSWORDS)]) expect(server.log).not.toContain(secret);
});

test("other sites, other host names and guessing are refused, and a stop revokes all tokens", async ({
  start,
  request,
  playwright,
}) => {
  const broker = await startShop(start, "alice");
  const management = `http://127.0.0.1:${await freePort()}`;
  const server = await start.server([broker], { login: "password", "management.listener": management });
  const form = { cluster: "shop", user: "alice", password: PASSWORDS.alice };
  const login = `${server.url}/api/login/password`;

  expect((await request.get(`${server.url}/api/clusters/shop/today`)).status()).toBe(401);
  expect((await request.post(login, { data: form })).status()).toBe(403);
  expect(
    (
      await request.post(login, { data: form, headers: { "X-Ottla-Console": "1", "Sec-Fetch-Site": "same-site" } })
    ).status(),
  ).toBe(403);
  const [rebound] = await once(get(server.url, { headers: { host: "evil.example" }, agent: false }), "response");
  expect(rebound.resume().statusCode).toBe(421);
  expect((await request.get(server.url)).headers()["content-security-policy"]).toMatch(
    /^default-src 'none'.*frame-ancestors 'none'/,
  );
  await request.post(`${server.url}/api/csp-report`, { data: { "csp-report": { "effective-directive": "img-src" } } });

  expect((await post(request, server, "login/password", form)).ok()).toBe(true);
  const stranger = await playwright.request.newContext();
  const guesses = Array.from({ length: 12 }, (_, n) =>
    post(stranger, server, "login/password", { ...form, password: `${n}` }),
  );
  expect((await Promise.all(guesses)).map((guess) => guess.status()).sort()).toEqual([
    ...Array(10).fill(403),
    429,
    429,
  ]);
  expect((await post(request, server, "login/password", form)).ok(), "her own browser is not locked out").toBe(true);
  expect((await request.get(`${management}/ready`)).ok()).toBe(true);
  expect((await (await request.get(`${management}/metrics`)).text()).split("\n")).toEqual(
    expect.arrayContaining(["ottla_console_sessions 1", "ottla_console_policy_violations_total 1"]),
  );

  await expect.poll(() => owners(broker.clientFile)).toEqual(["alice"]);
  process.kill(server.pid as number, "SIGTERM");
  await expect.poll(() => owners(broker.clientFile)).toEqual([]);
});

test("without delegation tokens, the console uses the visitor's own credentials or its own user", async ({
  start,
  request,
}) => {
  const provider = start.own(await Provider.start());
  const broker = await startShop(start, "alice", "ottla", {
    "delegation.token.secret.key": "",
    "listener.name.sasl.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
    "sasl.oauthbearer.jwks.endpoint.url": `${provider.url}/keys`,
    "sasl.oauthbearer.expected.issuer": provider.url,
    "sasl.oauthbearer.expected.audience": "kafka",
  });
  const named = (name: string, identity: string) => {
    const keys = Object.entries({ ...broker.properties, "cluster.shop.visitor.identity": identity });
    return { name, properties: Object.fromEntries(keys.map(([key, value]) => [key.replace("shop", name), value])) };
  };
  const clusters = [named("usual", "auto"), named("strict", "token"), named("shared", "shared")];
  const server = await start.server(clusters, { login: "password,oidc", ...provider.properties });
  const topics = (cluster: string) => request.get(`${server.url}/api/clusters/${cluster}/topics`);
  const seen = async (cluster: string) => (await (await topics(cluster)).text()).match(/"(orders|salaries)"/g)?.join();
  const logIn = (cluster: string) =>
    post(request, server, "login/password", { cluster, user: "alice", password: PASSWORDS.alice });

  await logIn("usual");
  expect(await seen("usual")).toBe('"orders"');
  expect((await topics("shared")).status(), "a password opens one cluster").toBe(401);
  expect((await (await logIn("strict")).json()).remedy).toContain("delegation.token.secret.key");
  await logIn("shared");
  expect([await seen("usual"), await seen("shared")]).toEqual(['"orders"', '"orders","salaries"']);
  const { clusters: described } = await (await request.get(`${server.url}/api/session`)).json();
  expect(described).toContainEqual({ name: "shared", readOnly: true, user: "alice" });

  Object.assign(provider, { user: "alice", lifetime: 1 });
  await logInAtProvider(request, server);
  await expect.poll(async () => [await seen("usual"), 0 < provider.refreshes]).toEqual(['"orders"', true]);
  provider.refreshTokens.clear();
  await expect.poll(async () => (await topics("usual")).status(), "the provider has ended the session").toBe(401);
});

/** Starts `ottla console`, and returns the address that it prints and the one that it gives to the browser. */
async function startCommand(start: Starter, folder: string, args: string[]) {
  const [browser, opened] = [join(folder, "browser"), join(folder, "opened")];
  writeFileSync(browser, `#!/bin/sh\necho "$1" > ${opened}.new && mv ${opened}.new ${opened}\n`, { mode: 0o755 });
  const command = ["--pdeathsig", "KILL", OTTLA, "console", "--port", "0", ...args];
  const child = spawn("setpriv", command, {
    env: { ...process.env, BROWSER: browser },
    stdio: ["ignore", "pipe", "ignore"],
  });
  start.own({ stop: async () => void child.kill("SIGKILL") });
  await expect.poll(() => existsSync(opened)).toBe(true);
  const { value: printed } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  return { printed: printed as string, opened: readFileSync(opened, "utf8").trim(), url: new URL(printed).origin };
}

test("ottla console opens the cluster of ottla up, and only for its own user", async ({
  start,
  cluster,
  journey,
  page,
  request,
}) => {
  const { printed, opened, url } = await startCommand(start, cluster.folder, ["--state", cluster.state]);
  journey.allowOrigin(url);
  journey.keyboardOnly();
  await journey.step("the browser is let in", async () => {
    await page.goto(opened);
    await expect(page).toHaveURL(`${url}/c/shop/today`);
    await expect(journey.sentence).toBeVisible();
  });
  await request.post(`${cluster.registryUrl}/subjects/laptop-value/versions`, { data: { schema: '"string"' } });
  const subjects = async () => (await page.request.get(`${url}/api/clusters/shop/schemas`)).text();
  await expect.poll(subjects, "its registry is found").toContain("laptop-value");
  expect((await request.get(`${url}/api/clusters/shop/topics`)).status()).toBe(401);

  await journey.dropCookies();
  journey.allow(FAILED_REQUEST);
  await journey.step("the key from the command line is used up", async () => {
    await page.goto(opened);
    await expect(page.getByRole("alert")).toContainText("was used before");
  });
  await journey.step("the printed one still works", async () => {
    await page.goto(printed);
    await expect(page).toHaveURL(`${url}/c/shop/today`);
    await expect(journey.sentence).toBeVisible();
  });
});

test("Apache Kafka: every screen can be read, and tokens work as with Ottla", async ({ start, journey, page }) => {
  const [broker, provider] = [await startShop(start, "alice", "apache"), start.own(await Provider.start())];
  await broker.ottla(["groups", "reset-offsets", "billing", "--topic", "orders", "--to-earliest", "--execute"]);
  const { opened, url } = await startCommand(start, broker.folder, [
    "--command-config",
    broker.clientFile,
    "--read-only",
  ]);
  journey.allowOrigin(url);
  await page.goto(opened);
  await expect(page).toHaveURL(`${url}/c/kafka/today`);
  for (const [path, text] of Object.entries({
    today: "Fullest volume",
    "messages?q=orders": `${CONTENT} in orders`,
    topics: "salaries",
    "topics/orders": `${CONTENT} in orders`,
    "topics/orders?tab=settings": "retention.ms",
    groups: "billing",
    "groups/billing": "orders",
    brokers: "Node 1 leads",
    "access?tab=rules": "alice",
    schemas: "registry",
    changes: "change",
    connectors: "Connect",
  })) {
    await journey.open(path, { url, cluster: "kafka" });
    await expect(page.getByRole("main"), path).toContainText(text, { ignoreCase: true });
    await expect(page.locator(".problem"), path).toHaveCount(0);
  }
  const deletion = { step: "apply", input: { topic: "orders" }, confirmation: "orders" };
  const refused = await page.request.post(`${url}/api/clusters/kafka/topics/delete`, {
    data: deletion,
    headers: { "X-Ottla-Console": "1" },
  });
  expect([refused.status(), await refused.text()]).toEqual([403, expect.stringContaining("read-only")]);

  const server = await start.server([broker], {
    login: "password,oidc",
    "cluster.shop.visitor.identity": "token",
    ...provider.properties,
  });
  provider.user = "alice";
  const { request } = page;
  const byPassword = () =>
    post(request, server, "login/password", { cluster: "shop", user: "alice", password: PASSWORDS.alice });
  for (const logIn of [byPassword, () => logInAtProvider(request, server)]) {
    expect((await logIn()).status()).toBe(200);
    expect(
      (await (await request.get(`${server.url}/api/clusters/shop/topics`)).text()).match(/"(orders|salaries)"/g),
    ).toEqual(['"orders"']);
    await expect.poll(() => owners(broker.clientFile)).toEqual(["alice"]);
    await post(request, server, "logout");
    await expect.poll(() => owners(broker.clientFile)).toEqual([]);
  }
});
