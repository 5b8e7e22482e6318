import assert from "node:assert/strict";
import { test } from "node:test";

import { HTTP, PEER } from "../ports.ts";
import { addressOf, formatCluster, localMembers, parseCluster } from "./members.ts";

test("nodes on one machine have blocks of twenty ports", () => {
  assert.deepEqual(localMembers(3, "127.0.0.1", 7500), [
    { name: "n1", host: "127.0.0.1", port: 7501 },
    { name: "n2", host: "127.0.0.1", port: 7521 },
    { name: "n3", host: "127.0.0.1", port: 7541 },
  ]);
  assert.deepEqual(localMembers(1, "h", 0), [{ name: "n1", host: "h", port: 0 }]);
});

test("a formatted cluster is parsed to itself", () => {
  const members = [
    { name: "n1", host: "127.0.0.1", port: 7501 },
    { name: "far", host: "::1", port: 0 },
    { name: "n-2.x", host: "db.example.org", port: 101 },
  ];
  const text = formatCluster(members);
  assert.equal(text, "n1=127.0.0.1:7501,far=[::1]:0,n-2.x=db.example.org:101");
  assert.deepEqual(parseCluster(text), { value: members });
});

test("the error for a malformed or contradictory cluster names the invalid part", () => {
  const cases = [
    ["", /does not begin with NAME=/],
    ["n1", /does not begin with NAME=/],
    ["-x=h:1000", /does not begin with NAME=/],
    ["n1=host", /does not end with =HOST:PORT/],
    ["n1=host:99999", /does not end with =HOST:PORT/],
    ["n1=a:7501,n1=b:7501", /n1 is listed twice/],
    ["n1=a:7501,n2=a:7501", /n1 and n2 have the same port/],
  ] as const;
  for (const [text, reason] of cases) {
    const parsed = parseCluster(text);
    assert.match("reason" in parsed ? parsed.reason : "accepted", reason);
  }
});

test("the ports of a member follow from its peer port, unless it has announced others", () => {
  const etcd = { name: "etcd", offset: 2, description: "" };
  const member = { name: "n1", host: "::1", port: 7501 };
  assert.equal(addressOf(member, HTTP), "[::1]:7500");
  assert.equal(addressOf(member, etcd), "[::1]:7502");
  const announced = { etcd: 2379, peer: 5 };
  assert.equal(addressOf(member, etcd, announced), "[::1]:2379");
  assert.equal(addressOf(member, HTTP, announced), "[::1]:7500");
  // The peer port that a member announces is ignored, because this node may reach the member through a different port.
  assert.equal(addressOf(member, PEER, announced), "[::1]:7501");
  assert.equal(addressOf({ ...member, port: 0 }, PEER, announced), "[::1]:5");
  assert.equal(addressOf({ ...member, port: 0 }, HTTP, announced), "[::1]:0");
});
