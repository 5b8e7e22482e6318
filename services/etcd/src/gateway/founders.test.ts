import assert from "node:assert/strict";
import { test } from "node:test";

import { foundingOf, foundingTerms } from "./founders.ts";

const EMPTY = { state: "", replaces: [], terms: "" };

function at(host: string, isSecure = false) {
  return ["a", "b"].map((name, index) => ({ name, host, port: 2380 + index, isSecure }));
}

test("a cluster that was founded with etcd's flags has the ids of its URLs, and any other those of its names", () => {
  const terms = foundingTerms(at("h", true));
  assert.deepEqual(foundingOf(["a", "b"], { ...EMPTY, terms }).founders.get("b")?.peerUrls, ["https://h:2381"]);
  assert.deepEqual(foundingOf(["a", "b"], EMPTY).founders.get("b")?.peerUrls, ["b"]);
});

test("founders with other URLs have other terms, whatever their order", () => {
  const terms = [at("h"), at("h").toReversed(), at("i"), at("h", true)].map(foundingTerms);
  assert.equal(new Set(terms).size, 3);
});

test("a cluster that was restored or has resumed gets another id, by which clients notice that", () => {
  const origins = [EMPTY, { ...EMPTY, state: "backup" }, { ...EMPTY, replaces: ["former"] }];
  assert.equal(new Set(origins.map((origin) => foundingOf(["a"], origin).salt)).size, 3);
});
