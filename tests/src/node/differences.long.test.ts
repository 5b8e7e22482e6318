/** Tests clusters whose members run different releases, or whose replicated states have diverged. */

import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import type { Socket } from "node:net";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";
import zookeeper from "node-zookeeper-client";
import { parse } from "yaml";

import { callOperation } from "../../../apps/server/dist/http/requests.js";
import { agree, lead } from "../etcd/checks.ts";
import { Load } from "../etcd/load.ts";

const OTHER = fileURLToPath(new URL("../../src/node/other-release.mjs", import.meta.url));
const ALERTS = new URL("../../../deploy/alerts.yaml", import.meta.url);

type Release = "present" | "next" | "lacking" | "faulty";

function launch(cluster: Cluster, name: NodeName, release: Release): void {
  cluster.program = release === "present" ? COMMAND : OTHER;
  process.env["OTHER_RELEASE"] = release;
  cluster.launch(name);
}

async function replace(cluster: Cluster, name: NodeName, release: Release): Promise<void> {
  await cluster.process(name).terminate();
  launch(cluster, name, release);
}

/** Runs `body` on a cluster of etcd in which the last member has another release. */
function withOther(
  names: readonly NodeName[],
  release: Release,
  body: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  return withServers(new Cluster({ names, services: "etcd" }), async (cluster) => {
    for (const name of names) launch(cluster, name, name === names.at(-1) ? release : "present");
    await cluster.serving(...names);
    await body(cluster);
  });
}

async function page(cluster: Cluster, name: NodeName, path: string): Promise<string> {
  return (await fetch(`http://${cluster.http(name)}${path}`)).text();
}

function shows(cluster: Cluster, name: NodeName, path: string, text: RegExp): Promise<boolean> {
  return until(`${path} of ${name} shows ${text}`, async () => {
    return text.test(await page(cluster, name, path));
  });
}

function post(cluster: Cluster, name: NodeName, method: string, body: object): Promise<Response> {
  const request = { method: "POST", body: JSON.stringify(body) };
  return fetch(`http://${cluster.etcd(name)}/v3/${method}`, request);
}

async function call(...args: Parameters<typeof post>): Promise<string> {
  return (await post(...args)).text();
}

async function status(cluster: Cluster): Promise<string> {
  return (await quorate("status", ...cluster.endpointsFor("status"))).stdout;
}

const PUT = { key: btoa("k"), value: btoa("right") };
const GET = { key: btoa("k"), serializable: true };
const ROLE = { name: "reader" };

test("two releases serve together, a member can be downgraded, and a new feature works once the last member is upgraded", (t) =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const load = new Load(cluster);
    const change = async (name: NodeName, release: Release): Promise<void> => {
      await replace(cluster, name, release);
      await cluster.serving(name);
      await load.moves(20);
    };
    load.start();
    await change("n1", "next");
    await change("n2", "next");
    assert.match(await call(cluster, "n1", "auth/role/add", ROLE), /not capable/);
    assert.match(await status(cluster), /cluster version 1; the next waits for an upgrade of n3/);
    await change("n1", "present");
    await change("n3", "next");
    await change("n1", "next");
    await shows(cluster, "n2", "/metrics", /^quorate_group_version\{group="etcd"\} 2$/m);
    assert.doesNotMatch(await call(cluster, "n2", "auth/role/add", ROLE), /error/);
    await load.stop();
    t.diagnostic(await load.check());
    await agree(cluster);
    assert.doesNotMatch(NAMES.map((name) => cluster.log(name)).join(), /differs/);

    await replace(cluster, "n3", "present");
    // The node finds the higher version in its own log, so it refuses to start.
    assert.notEqual(await cluster.process("n3").exited, 0);
    assert.match(cluster.log("n3"), /version is 2, but this release supports only 1/);
  }));

test("a member stops the service at an unknown command, and continues there after its upgrade", () =>
  withOther(NAMES, "lacking", async (cluster) => {
    await lead(cluster, "n1");
    await call(cluster, "n1", "auth/role/add", ROLE);
    await call(cluster, "n1", "kv/put", PUT);
    await shows(cluster, "n3", "/health", /"false".*that this release does not know/);
    await shows(cluster, "n3", "/metrics", /^quorate_service_up\{service="etcd"\} 0$/m);
    assert.match(await status(cluster), /that this release does not know/);
    await assert.rejects(call(cluster, "n3", "kv/range", GET));

    await replace(cluster, "n3", "present");
    await cluster.serving("n3");
    assert.match(await call(cluster, "n3", "auth/role/list", {}), /reader/);
    await agree(cluster);
  }));

test("a member whose state digest differs from the majority's fetches a snapshot", () =>
  withOther(NAMES, "faulty", async (cluster) => {
    await call(cluster, "n1", "kv/put", PUT);
    await shows(cluster, "n3", "/metrics", /^quorate_events_total\{.*type="discarded"\} 1$/m);
    await until("n3 has the right value", async () => {
      return (await call(cluster, "n3", "kv/range", GET)).includes(PUT.value);
    });
    assert.match(cluster.log("n3"), /the state differs from that of n1 and n2/);
    await agree(cluster);
  }));

test("two members with diverged states report it and serve no client, until an operator chooses one", () =>
  withOther(["n1", "n2"], "faulty", async (cluster) => {
    const watch = await post(cluster, "n2", "watch", { create_request: { key: btoa("other") } });
    await call(cluster, "n1", "kv/put", PUT);
    assert.match(await watch.text(), /serves no client/);
    assert.match(await call(cluster, "n2", "kv/range", GET), /serves no client/);
    await shows(cluster, "n1", "/health", /"false".*differs from that of n2/);
    assert.match(await status(cluster), /differs from that of n1/);
    const metrics = await page(cluster, "n2", "/metrics");
    assert.match(metrics, /^quorate_group_differs\{group="etcd"\} 1$/m);
    const alerts = JSON.stringify(parse(fs.readFileSync(ALERTS, "utf8")));
    for (const [name] of alerts.matchAll(/quorate_\w+/g)) assert.ok(metrics.includes(name), name);

    const flags = ["--member", "n2", ...cluster.endpointsFor("consensus")];
    assert.equal((await quorate("consensus", "refresh", "etcd", ...flags)).stderr, "");
    await cluster.serving("n1", "n2");
    assert.ok((await call(cluster, "n2", "kv/range", GET)).includes(PUT.value));
  }));

const GROUPS = ["zookeeper", "chubby", "documents"];

test("no service shows a discarded state to its clients", (t) =>
  withCluster({ names: ["n1", "n2"], services: GROUPS.join() }, async (cluster) => {
    const address = (offset: number): string => `${cluster.host}:${cluster.base("n2") + offset}`;
    const client = zookeeper.createClient(address(3));
    t.after(() => client.close());
    client.connect();
    await once(client, "connected");
    const editor = await webSocket(`http://${address(0)}/documents/notes`);
    t.after(() => editor.destroy());
    let received = "";
    editor.on("data", (bytes: Buffer) => (received += bytes.toString()));
    const resolver = new Resolver();
    resolver.setServers([address(9)]);
    const left = once(client, "disconnected");

    // Pause n1, so that it cannot send n2 a snapshot right after n2 has discarded its state. However, n2 discards its
    // state only if it has recently heard from n1, so we may have to retry.
    await until("n2 discards all states", async () => {
      cluster.process("n1").pause();
      const asked = await Promise.all(GROUPS.map((group) => refresh(cluster.http("n2"), group)));
      if (asked.includes(false)) cluster.process("n1").resume();
      return !asked.includes(false);
    });
    await left;
    await until("the editor is sent away", () => received.includes("has discarded"));
    await assert.rejects(resolver.resolve4("web.example"), { code: "ESERVFAIL" });

    const back = once(client, "connected");
    cluster.process("n1").resume();
    await cluster.serving("n2");
    await back;
    await assert.rejects(resolver.resolve4("web.example"), { code: "ENOTFOUND" });
  }));

async function webSocket(url: string): Promise<Socket> {
  const headers = {
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": btoa("sixteen letters."),
  };
  const [, socket] = await once(http.get(url, { headers }), "upgrade");
  return (socket as Socket).on("error", () => {});
}

async function refresh(endpoint: string, group: string): Promise<boolean> {
  const options = { timeoutMs: 10_000, tls: undefined };
  return (await callOperation(endpoint, "/consensus/refresh", { group }, options)).type === "done";
}

test("all members enforce the quota with which a majority is configured", () =>
  withServers(new Cluster({ services: "etcd" }), async (cluster) => {
    const has = (name: NodeName, bytes: number) =>
      shows(cluster, name, "/status", new RegExp(`"maxBytes":${bytes}\\b`));
    const large = { key: btoa("k"), value: btoa("v".repeat(1 << 20)) };
    for (const name of ["n1", "n2"] as const) cluster.launch(name, { "--quota-bytes": "1048576" });
    await cluster.start("n3");
    for (const name of NAMES) await has(name, 1 << 20);
    await call(cluster, "n3", "kv/put", large);
    assert.match(await call(cluster, "n3", "kv/put", large), /database space exceeded/);

    await replace(cluster, "n2", "present");
    await has("n1", 2 ** 31);
    assert.match(await call(cluster, "n1", "kv/put", large), /"revision"/);
  }));
