/** A tree that moves from Apache ZooKeeper to this service and back. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { COMMAND } from "@quorate/testkit/node-process";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Ensemble } from "@quorate/testkit/zookeeper-ensemble";

import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import {
  create,
  multi,
  type Operation,
  remove,
  setAcl,
  setData,
} from "../../../services/zookeeper/dist/state/requests.fixture.js";

const Op = { getData: 4, getAcl: 6, auth: 100 } as const;
const NODE_EXISTS = -110;
/** Size of a Stat record in 32-bit integers (68 bytes). */
const STAT_INTS = 17;
/** The user `super` with the password `test`. */
const SUPER = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
const ADMIN = ["admin.enableServer=true", "admin.serverPort=8080", SUPER];
const READABLE = [{ permissions: 1, scheme: "digest", id: "bob:x" }];

/** A standalone server of Apache ZooKeeper, not yet started. */
function apache(t: TestContext): Ensemble {
  const server = new Ensemble({ apache: "3.8", size: 1 });
  t.after(() => server.stop());
  return server;
}

/**
 * Connects to a server, with retries. A server that already answers `srvr` may still close client connections for a
 * moment.
 */
function connect(t: TestContext, port: number, host: string): Promise<RawClient> {
  return until("the server accepts a client", () => RawClient.connect(t, port, { host }));
}

async function ask(client: RawClient, { op, record }: Operation): Promise<number> {
  return (await client.request(op, record)).code;
}

/** Data, access control list and all fields of the Stat of some nodes. */
function describe(t: TestContext, port: number, host: string): Promise<readonly unknown[]> {
  return until("the server returns all nodes", () => describeOnce(t, port, host));
}

async function describeOnce(t: TestContext, port: number, host: string): Promise<readonly unknown[]> {
  const client = await connect(t, port, host);
  await client.request(Op.auth, (out) => {
    out.int(0);
    out.text("digest");
    out.binary("super:test");
  });
  const found: unknown[] = [];
  for (const node of ["/app", "/app/s-0000000001", "/app/acl", "/zookeeper/quota"]) {
    const { body } = await client.request(Op.getData, (out) => {
      out.text(node);
      out.boolean(false);
    });
    const data = body.binary();
    const stat = Array.from({ length: STAT_INTS }, () => body.int());
    const list = await client.request(Op.getAcl, (out) => out.text(node));
    const acl = list.body.vector((item) => [item.int(), item.text(), item.text()]);
    found.push({ node, data, stat, acl });
  }
  client.end();
  return found;
}

test("a tree moves from Apache ZooKeeper to this service and back", async (t) => {
  const ensemble = new Ensemble();
  t.after(() => ensemble.stop());
  const { host } = ensemble;
  const [original, restored] = [apache(t), apache(t)];
  await original.start(SUPER);
  const writer = await connect(t, original.port(1), original.host);
  for (const operation of [
    create("/app", { data: "first" }),
    create("/app/s-", { flags: 2 }),
    create("/app/s-", { flags: 2 }),
    remove("/app/s-0000000000"),
    create("/app/acl"),
    setAcl("/app/acl", READABLE),
    setData("/app", "second"),
    create("/ephemeral", { flags: 1 }),
  ]) {
    assert.equal(await ask(writer, operation), 0);
  }
  const before = await describe(t, original.port(1), original.host);
  await original.process(1).terminate();

  await ensemble.start(...ADMIN);
  const access = ["--admin", `http://${host}:8080`, "--auth", "super:test"];
  const quorate = (command: string, files: string) =>
    run(process.execPath, [COMMAND, "zookeeper", command, files, ...access]);
  const imported = await quorate("import", original.dataDir(1));
  assert.equal(imported.status, 0, imported.stderr);
  assert.deepEqual(await describe(t, ensemble.port(1), host), before);
  const both = multi(create("/ephemeral"), create("/app/s-", { data: "third", flags: 2 }));
  // Retry, because a server closes connections while it has no leader, which can happen on a busy machine.
  await until("the servers continue with the imported tree", async () => {
    const client = await connect(t, ensemble.port(2), host);
    const code = await ask(client, both);
    return code === 0 || code === NODE_EXISTS;
  });
  const changed = await describe(t, ensemble.port(2), host);
  const saved = await quorate("export", restored.dataDir(1));
  assert.equal(saved.status, 0, saved.stderr);

  await restored.start(SUPER);
  assert.deepEqual(await describe(t, restored.port(1), restored.host), changed);
  const reader = await connect(t, restored.port(1), restored.host);
  const { op, record } = create("/app/s-", { flags: 2 });
  const added = await reader.request(op, record);
  // The sequence number continues from the parent's count of all children that were ever created under it.
  assert.equal(added.body.text(), "/app/s-0000000004");
});
