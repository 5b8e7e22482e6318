import assert from "node:assert/strict";
import { test } from "node:test";

import { foundingOf, foundingSettingsOf } from "./founders.ts";

const EMPTY = { state: "", replaces: [], settings: "" };

function at(host: string, isSecure = false) {
  return ["a", "b"].map((name, index) => ({ name, host, port: 2380 + index, isSecure }));
}

test("a cluster founded with etcd's flags derives its ids from peer URLs, and any other cluster from member names", () => {
  const settings = foundingSettingsOf(at("h", true));
  assert.deepEqual(foundingOf(["a", "b"], { ...EMPTY, settings }).founders.get("b")?.peerUrls, ["https://h:2381"]);
  assert.deepEqual(foundingOf(["a", "b"], EMPTY).founders.get("b")?.peerUrls, ["b"]);
});

test("founders with other URLs have other settings, whatever their order", () => {
  const settings = [at("h"), at("h").toReversed(), at("i"), at("h", true)].map(foundingSettingsOf);
  assert.equal(new Set(settings).size, 3);
});

test("a restored or resumed cluster gets a new cluster id, so that clients notice the change", () => {
  const origins = [EMPTY, { ...EMPTY, state: "backup" }, { ...EMPTY, replaces: ["former"] }];
  assert.equal(new Set(origins.map((origin) => foundingOf(["a"], origin).salt)).size, 3);
});
