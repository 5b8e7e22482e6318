import assert from "node:assert/strict";
import { test } from "node:test";

import { foundingOf, foundingSettingsOf } from "./founders.ts";

const EMPTY = { state: "", replaces: [], settings: "" };

function at(host: string, isSecure = false) {
  return ["a", "b"].map((name, index) => ({ name, host, port: 2380 + index, isSecure }));
}

test("a cluster that was founded with etcd's flags has the ids of its URLs, and any other those of its names", () => {
  const settings = foundingSettingsOf(at("h", true));
  assert.deepEqual(foundingOf(["a", "b"], { ...EMPTY, settings }).founders.get("b")?.peerUrls, ["https://h:2381"]);
  assert.deepEqual(foundingOf(["a", "b"], EMPTY).founders.get("b")?.peerUrls, ["b"]);
});

test("founders with other URLs have other settings, whatever their order", () => {
  const settings = [at("h"), at("h").toReversed(), at("i"), at("h", true)].map(foundingSettingsOf);
  assert.equal(new Set(settings).size, 3);
});

test("a cluster that was restored or has resumed gets another id, by which clients notice that", () => {
  const origins = [EMPTY, { ...EMPTY, state: "backup" }, { ...EMPTY, replaces: ["former"] }];
  assert.equal(new Set(origins.map((origin) => foundingOf(["a"], origin).salt)).size, 3);
});
