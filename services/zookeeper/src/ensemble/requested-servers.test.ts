import assert from "node:assert/strict";
import { test } from "node:test";

import { lineOf } from "./configured-servers.ts";
import type { Reconfiguration } from "../gateway/connection.ts";
import { serversAfter } from "./requested-servers.ts";

const THREE = [1, 2, 3].map((id) => `server.${id}=h${id}:1:2:participant;h${id}:3`);

function linesAfter(change: Partial<Reconfiguration>): readonly string[] | undefined {
  const whole = { joining: "", leaving: "", members: "", version: -1, ...change };
  return serversAfter(THREE.join("\n"), whole)?.map(lineOf);
}

test("a reconfiguration names joining and leaving servers, or all members", () => {
  const fourth = "server.4=h4:1:2:observer";
  assert.deepEqual(linesAfter({ joining: fourth, leaving: "1" }), [...THREE.slice(1), fourth]);
  assert.deepEqual(linesAfter({ members: `${THREE[1]},${fourth}` }), [THREE[1], fourth]);
  assert.deepEqual(linesAfter({ members: THREE.join(), joining: fourth, leaving: "1" }), THREE);
});

test("a reconfiguration with an unusable line is invalid", () => {
  for (const line of [
    "some thing",
    "server.4=h:99999:2",
    "server.4=h:1:1",
    "server.4=a b:1:2",
    "server.4=a:1:2|b:1:2",
    "server.4=a:1:2,server.4=b:1:2",
    `server.${"9".repeat(23)}=h:1:2`,
    "server.1=h1:1:2",
  ]) {
    assert.equal(linesAfter({ joining: line }), undefined, line);
  }
});

test("servers are listed by number, and the text of a configuration is a valid list of members", () => {
  assert.deepEqual(linesAfter({ joining: THREE[0]! }), THREE);
  assert.deepEqual(linesAfter({ members: `${THREE.join(", ")},version=100000000` }), THREE);
  const observer = linesAfter({ joining: "server.0=h:1:2:OBSERVER" });
  assert.deepEqual(observer, ["server.0=h:1:2:observer", ...THREE]);
});
