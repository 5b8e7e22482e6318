import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";

import { writeAcl } from "../client/requests.ts";
import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import { readAcl } from "../migration/snapshot-file.ts";
import { isAllowed } from "../state/acl-check.ts";
import { type Acl, OPEN_ACL, Permission } from "../state/acl.ts";
import { Code } from "../state/errors.ts";
import { create, multi, type Operation, setAcl, TestClient } from "../state/requests.fixture.ts";
import { connectionIdentities } from "./credentials.ts";
import { RawClient, serve } from "./server.fixture.ts";

function aclOf(name: string): Acl {
  const [scheme = "", ...id] = name.split(":");
  return [{ permissions: Permission.all, scheme, id: id.join(":") }];
}

const REJECTED = [
  "ip:::ffff:1.2.3.4",
  "ip:::1.2.3.4/96",
  "ip:fe80::1%eth0",
  "digest:a:",
  "sasl:a@b@c",
  "sasl:a/b/c@d",
  "x509:a",
  "super:a",
];
const ACCEPTED = ["ip:1.2.3.4", "ip:A::b/64", "digest::b", "sasl:a/b", "sasl:a/b@c", "x509:CN=a"];

test("ids that ZooKeeper 3.9.6 rejects are rejected, also in a multi", async (t) => {
  const { port, store } = await serve(t);
  const client = await RawClient.connect(t, port);
  const ask = ({ op, record }: Operation) => client.request(op, record);
  for (const name of REJECTED) {
    const acl = [...aclOf("ip:0::1"), ...aclOf(name), ...OPEN_ACL];
    assert.equal((await ask(create("/a", { acl }))).code, Code.invalidAcl, name);
    assert.equal((await ask(setAcl("/", acl))).code, Code.invalidAcl, name);
    const { body } = await ask(multi(create("/a", { acl }), create("/b")));
    assert.deepEqual([body.int(), body.boolean(), body.int()], [-1, false, Code.invalidAcl], name);
  }
  for (const [index, name] of ACCEPTED.entries()) {
    await ask(create(`/${index}`, { acl: aclOf(name) }));
    assert.deepEqual(store.tree.aclAt(store.tree.find(`/${index}`)!), aclOf(name));
  }
});

test("commands with such ids in an existing log keep their results", () => {
  const client = new TestClient();
  for (const [index, name] of REJECTED.entries()) {
    assert.equal(client.do(create(`/${index}`, { acl: aclOf(name) })).code, Code.ok, name);
  }
});

test("an IPv6 entry of a request or an import matches its address in any form", async (t) => {
  const { port, store } = await serve(t);
  const client = await RawClient.connect(t, port);
  const forms = ["2001:db8::a", "2001:db8:0:0:0:0:0:a", "2001:DB8::A", "2001:0db8:0::000a"];
  for (const [index, form] of forms.entries()) {
    const { op, record } = create(`/${index}`, { acl: aclOf(`ip:${form}`) });
    await client.request(op, record);
    const file = new JuteWriter();
    writeAcl(file, aclOf(`ip:${form}`));
    const imported = readAcl(new JuteReader(file.take()));
    for (const acl of [store.tree.aclAt(store.tree.find(`/${index}`)!), imported]) {
      assert.equal(acl[0]!.id, index === 0 ? form : forms[1]);
      const allowed = ["2001:db8::a", "2001:db8::b"].map((remoteAddress) => {
        const identities = connectionIdentities({ remoteAddress } as Socket);
        return isAllowed(acl, Permission.read, { identities });
      });
      assert.deepEqual(allowed, [true, false], form);
    }
  }
});
