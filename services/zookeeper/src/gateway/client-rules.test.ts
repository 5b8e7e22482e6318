/** Tests the effects of `zoo.cfg` keys that few deployments set. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Operation, operation, read } from "../client/requests.ts";
import { Permission } from "../state/acl.ts";
import { Code } from "../state/errors.ts";
import { check, create, multi, remove, setAcl, setData, TestClient } from "../state/requests.fixture.ts";
import { CLOSE, Read } from "./opcodes.ts";
import { Reaper } from "./reaper.ts";
import { ConnectionClosed, RawClient, serve } from "./server.fixture.ts";
import { hex } from "../state/session-id.ts";

async function ask(client: RawClient, { op, record }: Operation): Promise<number> {
  return (await client.request(op, record)).code;
}

test("the audit log has each change and each failed attempt, with its user but without the password", async (t) => {
  const entries: Readonly<Record<string, string>>[] = [];
  const { port, server } = await serve(t, { auditLog: { info: (fields) => entries.push(fields) } });
  const client = await RawClient.connect(t, port);
  const logIn = operation(Read.auth, (out) => {
    out.int(0);
    for (const part of ["digest", "ann:secret"]) out.text(part);
  });
  for (const each of [
    logIn,
    create("/a"),
    create("/a/e-", { flags: 3 }),
    read("getData", "/a"),
    multi(check("/a"), setData("/a", "x"), create("/b"), remove("/b")),
    multi(create("/c"), remove("/missing")),
    setAcl("/a", [{ permissions: Permission.read | Permission.create, scheme: "world", id: "anyone" }]),
    setData("/a", "forbidden"),
    operation(CLOSE, () => {}),
  ]) {
    await ask(client, each);
  }
  await server.close();
  const { session, user, ip } = entries[1]!;
  assert.deepEqual([session, user, ip], [hex(client.session), "127.0.0.1,ann", "127.0.0.1"]);
  const shown = ["operation", "znode", "znode_type", "acl", "result"];
  assert.deepEqual(
    entries.map((entry) => shown.flatMap((key) => entry[key] ?? []).join(" ")),
    [
      "serverStart success",
      "create /a persistent success",
      "create /a/e-0000000000 ephemeral_sequential success",
      "setData /a success",
      "create /b persistent success",
      "delete /b success",
      "multiOperation failure",
      "setAcl /a world:anyone:cr success",
      "setData /a failure",
      "ephemeralZNodeDeletionOnSessionCloseOrExpire /a/e-0000000000 success",
      "serverStop invoked",
    ],
  );
});

test("with extendedTypesEnabled=false, nodes with a time to live are refused", async (t) => {
  const client = await RawClient.connect(t, (await serve(t, { allowsTtlNodes: false })).port);
  const brief = create("/brief", { flags: 5, ttlMs: 1000 });
  assert.equal(await ask(client, brief), Code.unimplemented);
  assert.equal(await ask(client, multi(create("/a"), brief)), Code.unimplemented);
  assert.equal(await ask(client, create("/a")), Code.ok);
});

test("with allowSaslFailedClients, a failed login ends the connection only if SASL is required", async (t) => {
  const wrong = operation(Read.sasl, (out) => out.binary('username="nobody"'));
  const lenient = await RawClient.connect(t, (await serve(t, { keepsFailedLogins: true })).port);
  assert.equal(await ask(lenient, wrong), Code.ok);
  assert.equal(
    await ask(lenient, create("/own", { acl: [{ permissions: 31, scheme: "auth", id: "" }] })),
    Code.invalidAcl,
  );
  const { port } = await serve(t, { keepsFailedLogins: true, requiredSchemes: new Set(["sasl"]) });
  assert.equal(await ask(await RawClient.connect(t, port), wrong), Code.authFailed);
});

test("with maxNeverUsedIntervalMs, a container that never had a child is deleted", () => {
  const client = new TestClient();
  client.do(create("/unused", { flags: 4 }));
  const dueAfter = (ms: number) => new Reaper(0, 500).due(client.store.tree, 0, client.timeMs + ms);
  assert.deepEqual([dueAfter(499), dueAfter(500)], [[], ["/unused"]]);
});

test("with connection_throttle_tokens, handshakes beyond the rate are dropped", async (t) => {
  const { port } = await serve(t, { connectionRate: { tokens: 1, perMs: 0 } });
  await RawClient.connect(t, port);
  await assert.rejects(RawClient.connect(t, port), ConnectionClosed);
});
