/** Tests that the nodes which the client creates on ZooKeeper are as restricted as their directories. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";

import { type Acl, ClientConnection, Code, create, getAcl, readAclAndStat, setData } from "@quorate/zookeeper/client";

import { connect } from "../index.ts";
import type { StartServer } from "./servers.fixture.ts";

const [ALL, ALL_BUT_ADMIN] = [31, 15];

function entry(user: string, permissions: number): Acl[number] {
  return {
    permissions,
    scheme: "digest",
    id: `${user}:${createHash("sha1").update(`${user}:secret`).digest("base64")}`,
  };
}

/** @param server - The server's name, used in the test titles. */
export function testAcls(server: string, start: StartServer): void {
  test(`${server}: new nodes get the ACL of their parent`, async (t) => {
    const { host } = new URL((await start(t)).address);
    const open = async (login?: string): Promise<ClientConnection> => {
      const options = { sessionMs: 10_000, timeoutMs: 10_000, lastZxid: 0, onEvent() {}, onClose() {} };
      const { connection } = await ClientConnection.open(host, { ...options, tls: undefined, login });
      t.after(() => connection.close());
      return connection;
    };
    const [admin, stranger] = [await open("admin:secret"), await open()];
    const clientBelow = async (root: string, acl: Acl) => {
      assert.equal((await admin.request(create(root, { data: null, acl }))).code, Code.ok);
      return connect(`zookeeper://${host}${root}`, { user: "app", password: "secret" });
    };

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
}
