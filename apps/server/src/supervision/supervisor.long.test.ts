import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request as httpRequest } from "node:http";
import { test, type TestContext } from "node:test";

import { CellServer } from "@quorate/chubby-protocol";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { catalogue, servicesNamed } from "../catalogue.ts";
import { RunningNode } from "../running-node.ts";
import { nodeSettings } from "../settings/node-settings.ts";
import type { NodeReport } from "../status/report-schema.ts";

async function start(t: TestContext, services: string, more = {}) {
  const dataDir = temporaryDirectory(t);
  const flags = { name: "n1", dataDir, portBase: 0, logLevel: "silent", services, chain: "dev", ...more };
  const node = new RunningNode({ settings: nodeSettings({ flags }), onFatal: assert.ifError });
  atEnd(t, () => node.stop());
  const addresses = await node.start();
  const get = async (path: string) => (await fetch(`http://${addresses["http"]}${path}`)).text();
  const status = async () => JSON.parse(await get("/status")) as NodeReport;
  const serves = () => until("all services serve", async () => /"true"/.test(await get("/health")));
  const etcd = async (method: string, request: object): Promise<string> => {
    const body = JSON.stringify(request);
    const url = `http://${addresses["etcd"]}/v3/kv/${method}`;
    return (await fetch(url, { method: "POST", body })).text();
  };
  await serves();
  return { node, http: addresses["http"], get, status, serves, etcd };
}

/** Makes the next command of a service throw. */
async function plant(t: TestContext, service: string, error: Error): Promise<void> {
  const machine = (await servicesNamed([service])[0]!.load()).machine!(0)!;
  const apply = t.mock.method(Object.getPrototypeOf(machine) as Required<typeof machine>, "applyInSlices");
  apply.mock.mockImplementationOnce(() => assert.fail(error));
}

test("a service that throws starts again from the disk", async (t) => {
  const { get, status, serves, etcd } = await start(t, "etcd,chubby");
  await etcd("put", { key: "YQ==", value: "YQ==" });
  const termOfChubby = async () => (await status()).groups.find((g) => g.name === "chubby")!.term;
  const term = await termOfChubby();
  await plant(t, "etcd", new Error("a bug"));
  await etcd("put", { key: "Yg==", value: "Yg==" }).catch(() => {});
  await serves();
  assert.match(await etcd("range", { key: "YQ==", range_end: "Yw==" }), /"count":"2"/);
  assert.equal(await termOfChubby(), term);
  const metrics = await get("/metrics");
  assert.match(metrics, /^quorate_service_failures_total\{service="etcd"\} 1$/m);
  assert.match(metrics, /^quorate_service_failures_total\{service="chubby"\} 0$/m);
});

test("an error in a gateway's timer fails only that service", async (t) => {
  const { get, serves } = await start(t, "etcd,chubby");
  const onTick = t.mock.method(CellServer.prototype, "onTick");
  onTick.mock.mockImplementationOnce(() => assert.fail("a bug"));
  const failures = async (service: string) => {
    const metrics = await get("/metrics");
    return new RegExp(`failures_total{service="${service}"} (\\d+)`).exec(metrics)![1];
  };
  await until("chubby has failed", async () => (await failures("chubby")) === "1");
  await serves();
  assert.equal(await failures("etcd"), "0");
});

test("the paths of a service that is down get status 503, so that no client takes its data for missing", async (t) => {
  const { node, http } = await start(t, "etcd,documents", { documentsAnonymous: true });
  const statusOf = async (path: string, headers = {}): Promise<number | undefined> => {
    const request = httpRequest(`http://${http}${path}`, { headers, agent: false }).end();
    const [response] = (await once(request, "response")) as [IncomingMessage];
    response.destroy();
    return response.statusCode;
  };
  const upgrade = { Connection: "Upgrade", Upgrade: "websocket" };
  assert.deepEqual([await statusOf("/nothing"), await statusOf("/nothing", upgrade)], [404, 404]);
  node.failService("documents", Object.assign(new Error("a bug"), { isPermanent: true }));
  assert.deepEqual([await statusOf("/documents/a"), await statusOf("/documents/a", upgrade)], [503, 503]);
  assert.equal(await statusOf("/status"), 200);
});

test("a service that has failed for good is reported, and the others serve", async (t) => {
  const { get, status, etcd } = await start(t, "etcd,chubby");
  await plant(t, "etcd", Object.assign(new Error("upgrade this node"), { isPermanent: true }));
  await etcd("put", { key: "YQ==" }).catch(() => {});
  const { healthy, failures, groups } = await status();
  assert.deepEqual([healthy, failures], [true, { etcd: "upgrade this node" }]);
  assert.deepEqual(
    groups.map(({ leader }) => leader),
    [null, "n1"],
  );
  assert.match(await get("/health"), /"false".*etcd has failed: upgrade this node/);
  assert.match(await get("/health?exclude=etcd"), /"true"/);
  assert.match(await get("/metrics"), /^quorate_service_up\{service="etcd"\} 0$/m);
});

test("every service starts again, at the same ports", async (t) => {
  const { node, get, status, serves } = await start(t, "all");
  const { members } = await status();
  const names = async () => (await get("/metrics")).match(/^# TYPE .*/gm)!.toSorted();
  const before = await names();
  for (const { name } of catalogue) node.failService(name, new Error("a bug"));
  assert.equal((await status()).healthy, false);
  await serves();
  assert.deepEqual((await status()).members, members);
  assert.deepEqual(await names(), before);
});
