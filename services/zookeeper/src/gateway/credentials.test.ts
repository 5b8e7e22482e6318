import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";

import { authenticate, connectionIdentities } from "./credentials.ts";

const RULES = { superDigest: "", digest: "sha1", ensembleNames: ["a"] };

test("a connection has an identity for each form of its address", () => {
  const idsOf = (remoteAddress: string): readonly string[] => {
    return connectionIdentities({ remoteAddress } as Socket).map(({ id }) => id);
  };
  assert.deepEqual(idsOf("::1"), ["::1", "0:0:0:0:0:0:0:1"]);
  assert.deepEqual(idsOf("fe80::1%br-0"), ["fe80::1%br-0", "fe80:0:0:0:0:0:0:1%br-0"]);
  assert.deepEqual(idsOf("fe80::a:2"), ["fe80::a:2", "fe80:0:0:0:0:0:a:2"]);
  assert.deepEqual(idsOf("::ffff:10.0.0.1"), ["10.0.0.1"]);
});

test("digest credentials without a colon are accepted", () => {
  const identity = { scheme: "digest", id: "token:7pd4BtcoZRDai5p0krpY4khMDsw=" };
  assert.deepEqual(authenticate("digest", "token", RULES), [identity]);
});

test("the name of a digest user is UTF-8, as in access control lists", () => {
  const credentials = Buffer.from("jürgen:pw").toString("latin1");
  const identity = { scheme: "digest", id: "jürgen:RZu5GlFub0iUoWCYbVFC43Nx5eo=" };
  assert.deepEqual(authenticate("digest", credentials, RULES), [identity]);
});

test("a client is refused with a disabled digest, and with the name of another ensemble", () => {
  assert.equal(authenticate("digest", "a:b", { ...RULES, digest: "off" }), undefined);
  assert.deepEqual(
    ["a", "b"].map((name) => authenticate("ensemble", name, RULES)),
    [[], undefined],
  );
});
