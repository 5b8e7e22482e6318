/**
 * Tests the access checks that the HTTP port adds to the services' own. `access-table.long.test.ts` tries each view in
 * each role.
 */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import { type IncomingMessage, request as plainRequest } from "node:http";
import https from "node:https";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { socketPath } from "@quorate/net";
import { headersOf, OPERATOR_TOKEN, post, SECRET } from "@quorate/testkit/access";
import { Authority } from "@quorate/testkit/authority";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

import { operatorSocket } from "../listeners.ts";
import { RunningNode } from "../running-node.ts";
import { nodeSettings } from "../settings/node-settings.ts";

const PERMISSION = { key: btoa(SECRET) };
/** Creates the key `SECRET`, which `ann` may read. */
const WITH_USERS = [
  ["kv/put", { key: btoa(SECRET) }],
  ...["root", "ann"].flatMap((name) => [
    ["auth/user/add", { name, password: name }] as const,
    ["auth/role/add", { name }] as const,
    ["auth/user/grant", { user: name, role: name }] as const,
  ]),
  ["auth/role/grant", { name: "ann", perm: PERMISSION }],
  ["auth/enable", {}],
] as const;

function fileOf(t: TestContext, content: string): string {
  const file = path.join(temporaryDirectory(t), randomUUID());
  fs.writeFileSync(file, content, { mode: 0o600 });
  return file;
}

async function start(t: TestContext, flags: object, overrides: Parameters<typeof nodeSettings>[1] = {}) {
  const place = { name: "n1", dataDir: temporaryDirectory(t), portBase: 0, logLevel: "fatal" };
  const own = { services: "etcd,zookeeper", bcryptCost: 4, operatorTokenFile: fileOf(t, OPERATOR_TOKEN) };
  const settings = nodeSettings({ flags: { ...place, ...own, ...flags } }, overrides);
  const node = new RunningNode({ settings, onFatal: assert.ifError });
  atEnd(t, () => node.stop());
  const { http = "", etcd = "" } = await node.start();
  await node.ready();
  return { http, etcd, dataDir: place.dataDir };
}

test("a page of another origin can neither request a view nor read one", async (t) => {
  const { http } = await start(t, {});
  const url = `http://${http}/views/etcd/list`;
  const send = (method: string, headers: Record<string, string>) =>
    fetch(url, { method, headers, ...(method === "POST" && { body: '{"path":""}' }) });
  const [json, origin] = [{ "content-type": "application/json" }, { origin: "https://example.com" }];
  const responses = await Promise.all([
    send("POST", { ...json, origin: `http://${http}` }),
    send("POST", { ...json, ...origin }),
    send("OPTIONS", origin),
    // A page from another site can send these requests through forms, scripts and images without a CORS preflight.
    send("POST", { "content-type": "text/plain" }),
    send("GET", {}),
  ]);
  assert.deepEqual(
    responses.map(({ status }) => status),
    [200, 403, 403, 415, 405],
  );
  for (const { headers } of responses) {
    assert.equal(headers.get("access-control-allow-origin"), null);
    assert.equal(headers.get("cross-origin-resource-policy"), "same-origin");
  }
});

test("under etcd's or ZooKeeper's flags, only operators may use views, and the status names no lock", async (t) => {
  const any = [{ host: "127.0.0.1", port: 0 }];
  const { http, etcd, dataDir } = await start(t, {}, { listeners: { peer: any, http: any, sharesPeerPort: false } });
  await post(`${etcd}/v3/lease/grant`, { ID: 7, TTL: 3600 });
  await post(`${etcd}/v3/lock/lock`, { name: btoa(SECRET), lease: 7 });
  for (const group of ["etcd", "zookeeper"]) {
    assert.equal((await post(`${http}/views/${group}/list`, { path: "/" })).status, 403);
  }
  const locks = await post(`${http}/views/etcd/locks`, {}, headersOf("operator"));
  assert.ok((await locks.text()).includes(SECRET));
  assert.ok(!(await (await fetch(`http://${http}/cluster`)).text()).includes(SECRET));

  const atSocket = plainRequest({
    socketPath: socketPath(operatorSocket(dataDir)),
    path: "/views/etcd/locks",
    method: "POST",
    headers: { "content-type": "application/json" },
    agent: false,
  });
  const [response] = (await once(atSocket.end("{}"), "response")) as [IncomingMessage];
  assert.match(await text(response), new RegExp(SECRET));
});

test("a watch follows the permissions of its user, and ends when the user is deleted", async (t) => {
  const { http, etcd } = await start(t, {});
  for (const [call, body] of WITH_USERS) assert.ok((await post(`${etcd}/v3/${call}`, body)).ok);
  const logIn = (user: string, password: string) => post(`${http}/views/etcd/login`, { user, password });
  const as = async (user: string) => {
    return { authorization: ((await (await logIn(user, user)).json()) as { token: string }).token };
  };
  assert.equal((await logIn("ann", "wrong")).status, 401);
  const root = await as("root");
  const asRoot = async (call: string, body: object) => assert.ok((await post(`${etcd}/v3/${call}`, body, root)).ok);
  const { body } = await post(`${http}/views/etcd/watch`, { path: "" }, await as("ann"));
  await asRoot("kv/put", { key: btoa("other"), value: btoa("hidden") });
  await asRoot("kv/put", { key: btoa(SECRET), value: btoa("shown") });
  let lines = "";
  let step: "granted" | "revoked" | "deleted" = "granted";
  for await (const part of body!) {
    lines += Buffer.from(part as Uint8Array).toString();
    if (step === "revoked") {
      await asRoot("auth/user/delete", { name: "ann" });
      step = "deleted";
    } else if (step === "granted" && lines.includes("shown")) {
      await asRoot("auth/role/revoke", { role: "ann", ...PERMISSION });
      await asRoot("kv/put", { key: btoa(SECRET), value: btoa("hidden") });
      step = "revoked";
    }
  }
  assert.equal(step, "deleted");
  assert.doesNotMatch(lines, /hidden/);
});

test("a view needs the certificate that the clients need, and its common name is the user", async (t) => {
  const authority = new Authority("authority");
  const { cert, key } = authority.issue({ names: ["n1", "127.0.0.1"] });
  const files = { certFile: fileOf(t, cert), keyFile: fileOf(t, key), trustedCaFile: fileOf(t, authority.pem) };
  const { http, etcd } = await start(t, { ...files, clientCertAuth: true });
  const send = async (name: string | undefined, url: string, body: object): Promise<string> => {
    const tls = name === undefined ? { ca: authority.pem } : authority.credentials(name);
    const headers = { "content-type": "application/json" };
    const request = https.request(`https://${url}`, { ...tls, method: "POST", headers, agent: false });
    const [response] = (await once(request.end(JSON.stringify(body)), "response")) as [IncomingMessage];
    return `${response.statusCode} ${await text(response)}`;
  };
  const list = (name?: string) => send(name, `${http}/views/etcd/list`, { path: "" });
  await assert.rejects(list());
  for (const [call, body] of WITH_USERS) assert.match(await send("operator", `${etcd}/v3/${call}`, body), /^200/);
  assert.match(await list("ann"), new RegExp(`^200 .*${SECRET}`));
  assert.match(await list("eve"), /^401 .*permission denied/);
});
