/** Tests that the nodes which the client creates on ZooKeeper are as restricted as their directories. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test, type TestContext } from "node:test";

import { type Acl, ClientConnection, Code, create, getAcl, readAclAndStat, setData } from "@quorate/zookeeper/client";

import { connect, type ConnectOptions, type Quorate } from "../index.ts";
import type { StartServer } from "./servers.fixture.ts";

const [ALL, ALL_BUT_ADMIN, CREATE_READ, CREATE_READ_DELETE] = [31, 15, 5, 13];

function entry(user: string, permissions: number): Acl[number] {
  return {
    permissions,
    scheme: "digest",
    id: `${user}:${createHash("sha1").update(`${user}:secret`).digest("base64")}`,
  };
}

function everybody(permissions: number): Acl[number] {
  return { permissions, scheme: "world", id: "anyone" };
}

async function setUp(t: TestContext, start: StartServer) {
  const { host } = new URL((await start(t)).address);
  const open = async (login?: string): Promise<ClientConnection> => {
    const options = { sessionMs: 10_000, timeoutMs: 10_000, lastZxid: 0, onEvent() {}, onClose() {} };
    const { connection } = await ClientConnection.open(host, { ...options, tls: undefined, login });
    t.after(() => connection.close());
    return connection;
  };
  const [admin, stranger] = [await open("admin:secret"), await open()];
  const clientBelow = async (root: string, acl: Acl, login: ConnectOptions = { user: "app", password: "secret" }) => {
    assert.equal((await admin.request(create(root, { data: null, acl }))).code, Code.ok);
    return connect(`zookeeper://${host}${root}`, login);
  };
  return { admin, stranger, clientBelow };
}

/** Uses each right that the client needs on its own nodes. */
async function useAllRights(q: Quorate): Promise<void> {
  for (const value of ["1", "2"]) for (const key of ["flags/a", "flags/b", "top"]) await q.put(key, value);
  assert.deepEqual([await q.get("flags/a"), await q.delete("flags/b")], ["2", 1]);
  await q.txn(async (tx) => tx.put("flags/a", `${await tx.get("flags/a")}!`));
  await q.lock("orders", () => {});
  assert.deepEqual(await q.locks("orders"), []);
}

/** @param server - The server's name, used in the test titles. */
export function testAcls(server: string, start: StartServer): void {
  test(`${server}: new nodes get the ACL of their parent`, async (t) => {
    const { admin, stranger, clientBelow } = await setUp(t, start);
    for (const [root, acl] of [
      ["/two-users", [entry("app", ALL), entry("admin", ALL)]],
      ["/hidden-hash", [entry("app", ALL_BUT_ADMIN)]],
    ] as const) {
      await using q = await clientBelow(root, acl);
      await q.put("flags/checkout", "on");
      await q.txn(async (tx) => tx.put("a/b/c", (await tx.get("d/e")) ?? "1"));
      await (await q.lease()).put("flags/leased", "on");
      await q.lock("orders", async () => {
        const [holder] = (await q.locks("orders"))[0]!.holders;
        const keys = ["flags", "flags/checkout", "flags/leased", "a/b", "a/b/c", "d", "__quorate/locks/v1/orders"];
        for (const key of [...keys, holder!.id]) {
          const path = `${root}/${key}`;
          assert.equal((await stranger.request(setData(path, "off"))).code, Code.noAuth, path);
          if (acl.length > 1) assert.deepEqual(readAclAndStat((await admin.request(getAcl(path))).body).acl, acl);
        }
      });
      await q.put("flags/checkout", "off");
    }

    await using q = await clientBelow("/hidden-users", [entry("app", ALL_BUT_ADMIN), entry("admin", ALL)]);
    const refused = { code: "refused", outcome: "never", message: /grant this client's user the admin permission/ };
    await assert.rejects(q.put("a", "1"), refused);
    await assert.rejects(
      q.lock("orders", () => {}),
      refused,
    );
  });

  test(`${server}: the client neither locks itself out of its nodes, nor opens them to others`, async (t) => {
    const { admin, stranger, clientBelow } = await setUp(t, start);
    const refused = { code: "refused", outcome: "never", message: /log in with the user and password options/ };
    const elsewhere = { permissions: ALL, scheme: "ip", id: "192.0.2.1" };
    for (const permissions of [CREATE_READ, CREATE_READ_DELETE]) {
      await using q = await clientBelow(`/login-${permissions}`, [everybody(permissions)]);
      await useAllRights(q);
      if (permissions === CREATE_READ) {
        await assert.rejects(
          q.delete("top"),
          new RegExp(`noAuth.*cdrw on /login-${permissions}/top and on its parent`),
        );
      }
      for (const key of ["flags/a", "top"])
        assert.equal((await stranger.request(setData(`/login-${permissions}/${key}`, "off"))).code, Code.noAuth);

      await using anonymous = await clientBelow(`/anonymous-${permissions}`, [everybody(permissions), elsewhere], {});
      await assert.rejects(anonymous.put("flags/a", "1"), refused);
      await assert.rejects(anonymous.put("top", "1"), refused);
      await assert.rejects(
        anonymous.lock("orders", () => {}),
        refused,
      );
    }

    // Only the server knows that this entry is the client's.
    const here = { permissions: ALL, scheme: "ip", id: "127.0.0.0/8" };
    await using q = await clientBelow("/by-address", [everybody(CREATE_READ), here], {});
    await useAllRights(q);

    // Nobody could release a lock in this queue.
    await using user = await clientBelow("/stuck", [everybody(ALL)]);
    await user.lock("orders", () => {});
    const ofUser = create("/stuck/__quorate/locks/v1/stuck", { data: null, acl: [everybody(CREATE_READ)] });
    assert.equal((await admin.request(ofUser)).code, Code.ok);
    await assert.rejects(
      user.lock("stuck", () => {}),
      { code: "refused", message: /grant.*there/ },
    );
  });

  test(`${server}: a key keeps its own ACL when it gets or loses a lease`, async (t) => {
    const { admin, stranger, clientBelow } = await setUp(t, start);
    await using q = await clientBelow("/open", [everybody(ALL)]);
    const restricted = create("/open/key", { acl: [entry("app", ALL), entry("admin", ALL)] });
    assert.equal((await admin.request(restricted)).code, Code.ok);
    for (const owner of [await q.lease(), q]) {
      await owner.put("key", "secret");
      assert.equal((await stranger.request(setData("/open/key", "off"))).code, Code.noAuth);
    }
  });
}
