/** The status page in a browser, with real clicks, while nodes change their roles and one is killed. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { defaultTokenFile, readOperatorToken } from "@quorate/http";
import { withCluster } from "@quorate/testkit/cluster";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { CHROMIUM } from "@quorate/testkit/peers/installed";
import { chromium } from "playwright-core";

test("the status page transfers the leadership, refuses a dangerous removal, and remembers what happened", () =>
  withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const [other, third] = cluster.others(leader);
    const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
    try {
      const page = await browser.newPage();
      page.setDefaultTimeout(60_000);
      const problems: string[] = [];
      page.on("pageerror", ({ message }) => problems.push(message));
      // The clock of the browser is two days ahead.
      await page.addInitScript(() => {
        const now = Date.now.bind(Date);
        Date.now = () => now() + 172_800_000;
      });
      await page.goto(`http://${cluster.http(other!)}/`);
      await page
        .getByRole("heading", { name: "Healthy: 3 of 3 members are up. The cluster can tolerate 1 failure." })
        .waitFor();
      await page
        .getByText(new RegExp(`${leader} elected leader in term`))
        .first()
        .waitFor();

      // The page must keep its elements while other values update, so that a user can select an address.
      const address = await page.locator("#members .addresses").first().elementHandle();
      const uptime = page.locator("#members [data-label=Uptime]").first();
      const before = await uptime.innerText();
      await uptime.filter({ hasNotText: before }).waitFor();
      assert.ok(await address.evaluate((element) => element.isConnected));

      await page.getByLabel("Member", { exact: true }).selectOption(leader);
      await page.getByText("Only operators may do this").waitFor();
      assert.ok(await page.getByRole("button", { name: "Transfer leadership" }).isDisabled());
      await page.getByLabel("Operator token").fill(readOperatorToken(defaultTokenFile()));
      await page.keyboard.press("Enter");
      await page.getByRole("button", { name: "Transfer leadership" }).click();
      const result = page.locator("#result:not(:empty)");
      assert.equal(await result.textContent(), `${leader} has handed over its leadership.`);
      await page.getByText(`${leader} stepped down as leader`).first().waitFor();
      assert.notEqual(await cluster.leader(), leader);
      const command = `npx quorate members remove ${leader} --endpoints ${cluster.http(other!)}`;
      await page.getByText(command, { exact: true }).waitFor();

      // A double click must not count as the confirmation.
      await page.getByRole("button", { name: "Remove" }).dblclick();
      await page.getByRole("button", { name: `Remove ${leader} permanently?` }).waitFor();

      await cluster.process(third!).killed();
      await page.getByRole("heading", { name: "One more failure can stop the cluster" }).waitFor();
      const refusal = `etcd needs ${leader}: .* would need 2 working voters .* no answer from ${third}`;
      await page.getByText(new RegExp(refusal)).waitFor();
      assert.ok(await page.getByRole("button", { name: "Remove" }).isDisabled());
      assert.deepEqual(problems, []);
    } finally {
      await browser.close();
    }
  }));

test("the status page does not guess about nodes that do not answer", () =>
  withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
    try {
      const page = await browser.newPage();
      page.setDefaultTimeout(60_000);
      let hasLog = true;
      await page.route("**/cluster", async (route) => {
        const view = (await (await route.fetch()).json()) as {
          readonly members: { name: string; report?: { groups: readonly object[] } }[];
        };
        for (const member of view.members) {
          if (member.name === leader) delete member.report;
          else if (!hasLog && member.report !== undefined) member.report.groups = [];
        }
        await route.fulfill({ json: view });
      });
      await page.goto(`http://${cluster.http(cluster.others(leader)[0]!)}/`);
      await page.getByRole("heading", { name: "At risk: 2 of 3 members are up." }).waitFor();
      hasLog = false;
      await page.getByRole("heading", { name: "Degraded: 2 of 3 members are up." }).waitFor();
      await page.route("**/cluster", (route) => route.abort());
      await page.getByRole("heading", { name: "Status unknown" }).waitFor();
    } finally {
      await browser.close();
    }
  }));

test("the status page names all alarms, their service and the remedies, and fits narrow windows", () =>
  withCluster({ names: ["n1"], services: "etcd,chubby" }, async (cluster) => {
    const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
    try {
      for (const alarm of ["NOSPACE", "CORRUPT"]) {
        const body = JSON.stringify({ action: "ACTIVATE", memberID: "7", alarm });
        await fetch(`http://${cluster.etcd("n1")}/v3/maintenance/alarm`, { method: "POST", body });
      }
      const page = await browser.newPage();
      page.setDefaultTimeout(60_000);
      await page.goto(`http://${cluster.http("n1")}/`);
      const verdict = await page.getByRole("heading", { name: "ALARM" }).innerText();
      assert.equal(verdict, "Writes to etcd are rejected: ALARM NOSPACE, CORRUPT");
      assert.match(await page.locator("#explanation").innerText(), /kv compact.*alarm disarm/);
      assert.match(await page.locator("[data-label=Health]").innerText(), /NOSPACE, CORRUPT/);
      for (const width of [360, 900, 1000]) {
        await page.setViewportSize({ width, height: 800 });
        const table = await page.locator("table").boundingBox();
        const main = await page.locator("main").boundingBox();
        assert.ok(table!.width <= main!.width, `the table fits into ${width} pixels`);
      }
      await new Etcdctl(cluster.etcd("n1")).do(["alarm", "disarm"]);
      await page.getByRole("heading", { name: "Healthy: the only member is up." }).waitFor();
      assert.doesNotMatch(await page.locator("#explanation").innerText(), /alarm/);
    } finally {
      await browser.close();
    }
  }));
