/**
 * The keys, znodes, locks and transactions of three nodes on the status page, with real clients, users and a killed
 * node.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { after, before, test } from "node:test";

import { defaultTokenFile, readOperatorToken } from "@quorate/http";
import { Cluster, NAMES } from "@quorate/testkit/cluster";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { CHROMIUM } from "@quorate/testkit/peers/installed";
import { ClientConnection, create } from "@quorate/zookeeper/client";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { connect } from "quorate";
import { Chubby } from "quorate/chubby";

const cluster = new Cluster({ services: "etcd,zookeeper,chubby" });
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
const page = await browser.newPage({ viewport: { width: 1366, height: 768 } });
const problems: string[] = [];
const addresses = (scheme: string, offset: number): string =>
  `${scheme}://${NAMES.map((name) => `${cluster.host}:${cluster.base(name) + offset}`).join(",")}`;
const clients = { etcd: connect(addresses("etcd", 2)), zookeeper: connect(addresses("zookeeper", 3)) };
const cells = [0, 1].map(() => new Chubby({ endpoints: NAMES.map((name) => cluster.http(name)) }));
const rows = page.locator("#entries tbody tr");
const link = (name: string) => page.getByRole("link", { name, exact: true });
const button = (name: string) => page.getByRole("button", { name, exact: true });

before(async () => {
  page.setDefaultTimeout(60_000);
  page.on("pageerror", ({ message }) => problems.push(message));
  await cluster.start(...NAMES);
  await page.goto(`http://${cluster.http("n1")}/`);
  await page.evaluate(axe.source);
});

after(async () => {
  await browser.close();
  await Promise.all([...Object.values(clients), ...cells].map((client) => client.close()));
  await cluster.stop();
  assert.deepEqual(problems, []);
});

/**
 * Asserts that axe finds no serious accessibility violation and that nothing is wider than the window. If
 * `QUORATE_SCREENSHOTS` names a directory, screenshots are saved there.
 */
async function checkLooks(name: string): Promise<void> {
  const directory = process.env["QUORATE_SCREENSHOTS"];
  for (const [colorScheme, width, height] of [
    ["dark", 390, 844],
    ["light", 1366, 768],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height });
    const { violations } = await page.evaluate<axe.AxeResults>("axe.run({ resultTypes: ['violations'] })");
    const serious = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
    assert.deepEqual(
      serious.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
      [],
    );
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), width);
    if (directory === undefined) continue;
    for (const scheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme: scheme });
      await page.screenshot({ path: `${directory}/${name}-${scheme}-${width}.png`, fullPage: name === "overview" });
    }
  }
}

async function signIn(user: string, password: string): Promise<void> {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

test("keys are listed by prefix and in pages, with text, binary and large values", async () => {
  const { etcd } = clients;
  const large = "0123456789".repeat(50_000);
  await Promise.all([
    ...Array.from({ length: 60 }, (_, i) => etcd.put(`orders/${100 + i}`, `lamp ${i}`)),
    etcd.put("config/app", '{"replicas":3,"note":"<b>größe</b>"}'),
    etcd.put("config/icon", Uint8Array.of(0x89, 0x50, 0x4e, 0x47, 13, 10, 26, 10, 0, 0, 0, 13)),
    etcd.put("config/large", large),
  ]);
  await link("Keys").click();
  await rows.getByText("<b>größe</b>").waitFor();
  await link("config/icon").click();
  await page.locator("pre").getByText("89 50 4e 47 0d 0a 1a 0a .PNG").waitFor();
  await checkLooks("binary");
  await link("config/large").click();
  await page.getByText("text, 500 kB; the first 16 kB are shown").waitFor();
  const [download] = await Promise.all([page.waitForEvent("download"), button("Download").click()]);
  assert.equal(String(await buffer(await download.createReadStream())), large);
  await link("orders/").click();
  await page.locator("#total").getByText("60 keys").waitFor();
  assert.equal(await rows.count(), 50);
  await button("Next").click();
  await rows.getByText("lamp 59").waitFor();
  assert.equal(await rows.count(), 10);
  await button("Previous").click();
  await rows.getByText("lamp 49").waitFor();
  await checkLooks("keys");
  await page.getByLabel("Prefix").fill("orders/15");
  await page.keyboard.press("Enter");
  await page.locator("#total").getByText("10 keys").waitFor();
});

test("znodes are listed by their ACLs, and a login shows more", async () => {
  const acl = [{ permissions: 31, scheme: "digest", id: `ann:${createHash("sha1").update("ann:ä").digest("base64")}` }];
  const options = { sessionMs: 40_000, timeoutMs: 40_000, lastZxid: 0, onEvent: () => {}, onClose: () => {} };
  await clients.zookeeper.put("app/config", "open");
  const { connection } = await ClientConnection.open(`${cluster.host}:${cluster.base("n2") + 3}`, options);
  await connection.request(create("/app/secret", { data: "of ann", acl })).finally(() => connection.close());
  await link("Znodes").click();
  await link("app").click();
  await rows.getByText("no permission").waitFor();
  await button("Sign in").click();
  await checkLooks("znodes");
  await signIn("ann", "ä");
  await rows.getByText("of ann").waitFor();
  await link("secret").click();
  await page
    .locator("#chosen")
    .getByText(/digest:ann:.*:cdrwa/)
    .waitFor();
  await button("Sign out").click();
  await page.getByText("does not allow reading").waitFor();
  assert.equal(await page.getByText("of ann").count(), 0);
});

test("signing out forgets the operator token together with a user's login", async () => {
  await link("Znodes").click();
  await button("Sign in").click();
  await signIn("ann", "ä");
  await link("Overview").click();
  await page.getByLabel("Operator token").fill(readOperatorToken(defaultTokenFile()));
  await page.keyboard.press("Enter");
  await page.getByText("Signed in as ann (zookeeper), with an operator token").waitFor();
  await button("Remove").and(page.locator(":enabled")).waitFor();
  await checkLooks("signed-in");
  await link("Znodes").click();
  await button("Sign out").click();
  const trial = page.waitForRequest(/\/members\/remove$/);
  await link("Overview").click();
  assert.equal((await trial).headers()["quorate-operator-token"], undefined);
  assert.equal(await page.getByLabel("Operator token").inputValue(), "");
  assert.ok(await button("Remove").isDisabled());
  assert.equal(await page.getByText("Signed in").count(), 0);
});

test("jobs have their last run and their next due time", async () => {
  const stop = new AbortController();
  const options = { value: "web-1", signal: stop.signal };
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  await using etcd = connect(addresses("etcd", 2), { logger });
  await using zookeeper = connect(`${addresses("zookeeper", 3)}/app`, { logger });
  const jobs = [etcd, zookeeper].flatMap((q) => [
    q.every("billing/invoices", 86_400_000, () => assert.fail("no paper"), options),
    q.every("import", 3_600_000, ({ signal }) => once(signal, "abort"), options),
    q.every("report", { cron: "0 4 1 1 *", timeZone: "Europe/Berlin" }, () => {}, options),
  ]);
  await link("Jobs").click();
  await page.locator("#jobs-zookeeper").getByText("No job has been scheduled").waitFor();
  await page.getByLabel("chroot").fill("/app");
  await page.keyboard.press("Enter");
  for (const group of ["etcd", "zookeeper"]) {
    for (const hasText of [
      /billing.invoices every 1 d\s*failed after .* on web-1.*no paper/,
      /import.*running for .* on web-1/,
      /report.*none yet\s*1 Jan/,
    ])
      await page.locator(`#jobs-${group} tr`, { hasText }).waitFor();
  }
  await checkLooks("jobs");
  stop.abort();
  await Promise.all(jobs);
  await page.locator("#jobs-etcd tr", { hasText: /import.*was interrupted/ }).waitFor();
  // This is what an instance leaves that has died during a run: the run is claimed, and nobody holds the job's lock.
  const abandoned = { due: 0, missed: 0, state: "claimed", id: "1", startedAt: 0, instance: "web-2" };
  await etcd.put("__quorate/jobs/v1/runs/billing%2Finvoices", JSON.stringify(abandoned));
  await page.locator("#jobs-etcd tr", { hasText: /billing.invoices.*was interrupted.*web-2/ }).waitFor();

  for (const [group, q] of Object.entries({ etcd, zookeeper })) {
    const [syncs, section] = [q.schedules("sync"), page.locator(`#jobs-${group}`)];
    await Promise.all(
      Array.from({ length: 80 }, (_, n) => syncs.set(`t${n}`, 3_600_000).then(() => syncs.pause(`t${n}`))),
    );
    await section.getByRole("button", { name: "sync" }).click();
    const rows = section.locator("tr", { hasText: /sync.t\d+ every 1 h.*paused/ });
    await rows.first().waitFor();
    const firstPage = new Set(await rows.allTextContents());
    await checkLooks("schedules");
    await section.getByRole("button", { name: "Next" }).click();
    await section.getByText("Page 2").waitFor();
    await rows.first().waitFor();
    assert.equal(new Set(await rows.allTextContents()).intersection(firstPage).size, 0);
    await section.getByRole("button", { name: "Back to all jobs" }).click();
    await section.locator("tr", { hasText: "report" }).waitFor();
  }
});

test("locks have their holders and waiters by name, and the charts have axes", async (t) => {
  await link("Locks").click();
  const ends: (() => void)[] = [];
  const held: Promise<unknown>[] = [];
  const candidate = new Etcdctl(cluster.etcd("n2")).talk("elect", "scheduler", "cron-7");
  t.after(() => candidate.interrupt());
  for (const [group, client] of Object.entries(clients)) {
    const row = page.locator(`#locks-${group} tr`, { hasText: "invoices" });
    held.push(client.lock("invoices", () => new Promise<void>((end) => ends.push(end)), { value: "web-1" }));
    await row.locator("[data-label='Held by']").getByText("web-1").waitFor();
    held.push(client.lock("invoices", () => {}, { value: "web-2" }));
    await row.locator("[data-label=Waiting]").getByText("web-2").waitFor();
  }
  const lockFile = (cell: number) => cells[cell]!.lock("/locks/invoices");
  const first = await lockFile(0);
  await cells[0]!.writeAsHolder(first, "/locks/invoices", "web-1");
  ends.push(() => void first.release());
  held.push(lockFile(1).then((second) => second.release()));
  // In Chubby only the holder can write its name into the lock file, so a waiter is shown by its session.
  await page
    .locator("#locks-chubby tr", { hasText: "invoices" })
    .locator("[data-label=Waiting]")
    .getByText(/session \d/)
    .waitFor();
  await page.locator("tr", { hasText: "scheduler" }).getByText("cron-7").waitFor();
  await checkLooks("locks");

  await link("Overview").click();
  await page.locator(".locks li", { hasText: "invoices held by web-1; 1 waiting" }).nth(2).waitFor();
  await page
    .getByText(/ of 2,147 MB/)
    .first()
    .waitFor();
  const memory = page.locator("figure", { hasText: "Memory" });
  await memory.locator(".value-axis", { hasText: /\d MB/ }).first().waitFor({ state: "attached" });
  assert.match((await memory.locator(".time-axis").allTextContents()).join(" "), /^\d\d:\d\d \d\d:\d\d/);
  await checkLooks("overview");
  for (const end of ends) end();
  await Promise.all(held);
  await page.getByText("invoices").first().waitFor({ state: "detached" });
  // The lock file still contains the previous holder's name, which the page must not show for the new holder.
  await using _ = await lockFile(1);
  await page.getByText(/invoices held by session \d+$/).waitFor();
});

test("watches show the writes at other nodes, also after a node is killed", async () => {
  const leader = await cluster.leader();
  await cluster.process(leader === "n1" ? "n2" : leader).killed();
  await page.getByRole("heading", { name: "One more failure can stop the cluster" }).waitFor();
  for (const [group, tab] of [
    ["zookeeper", "Znodes"],
    ["etcd", "Keys"],
  ] as const) {
    await link(tab).click();
    await button("Watch").click();
    await page.getByText("The watch has started").waitFor();
    await clients[group].put("greeting", "hello");
    await page.locator("#changes li", { hasText: /created \/?greeting.*hello/ }).waitFor();
    await rows.getByText("hello").waitFor();
    await clients[group].delete("greeting");
    await page.locator("#changes li", { hasText: /deleted \/?greeting/ }).waitFor();
  }
  await link("config/app").click();
  await page.locator("pre").getByText('"replicas": 3').waitFor();
  await checkLooks("watch");
});

test("with authentication, a reader signs in and sees only the keys of that user", async () => {
  const etcdctl = new Etcdctl(cluster.etcd("n1"));
  for (const command of [
    "user add root:root",
    "user grant-role root root",
    "user add ann:secret",
    "role add team",
    "user grant-role ann team",
    "role grant-permission team read config/ --prefix=true",
    "auth enable",
  ]) {
    await etcdctl.do(command.split(" "));
  }
  await page.getByText("The watch has ended").waitFor();
  await link("Keys").click();
  await page.getByText("Authentication is enabled").waitFor();
  await signIn("ann", "wrong");
  await page.getByText("invalid user ID or password").waitFor();
  await checkLooks("login");
  assert.equal(await rows.count(), 0);
  await signIn("ann", "secret");
  await page.locator("#total").getByText("3 keys").waitFor();
  assert.deepEqual(await rows.locator("a").allTextContents(), ["config/app", "config/icon", "config/large"]);
});
