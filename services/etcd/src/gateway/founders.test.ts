import assert from "node:assert/strict";
import { test } from "node:test";

import { foundingToken, idSources } from "./founders.ts";

function at(host: string, isSecure = false) {
  return ["a", "b"].map((name, index) => ({ name, host, port: 2380 + index, isSecure }));
}

test("ids do not depend on the addresses that one node has for the founders", () => {
  assert.deepEqual(idSources("quorate", at("10.0.0.1")), idSources("quorate", at("proxy")));
});

test("a cluster that was founded with etcd's flags has the ids of its URLs and token", () => {
  const founders = at("h", true);
  const { members, clusterToken } = idSources(foundingToken("t@1", founders.toReversed()), founders);
  assert.equal(clusterToken, "t@1");
  assert.deepEqual(members.get("b")?.peerUrls, ["https://h:2381"]);
});

test("founders with other URLs have another token, which is never too long", () => {
  const tokens = [at("h"), at("i"), at("h", true)].map((founders) => foundingToken("t", founders));
  assert.equal(new Set(tokens).size, 3);
  for (const length of [100, 101]) assert.ok(foundingToken("t".repeat(length), at("h", true)).length <= 128);
});
