import assert from "node:assert/strict";
import { test } from "node:test";

import { lineOf, parseServer } from "../configured-servers.ts";
import type { Reconfiguration } from "../gateway/client.ts";
import { Code } from "../tree/errors.ts";
import {
  codeOf,
  hasOtherAddresses,
  missingChanges,
  planReconfiguration,
} from "./reconfiguration.ts";

const joining = ["4", "5"].map((id) => parseServer([`server.${id}`, "h:2888:3888"]));

test("a reconfiguration that was interrupted is completed by its repetition", () => {
  const before = {
    voters: ["1", "2", "3"],
    outgoing: [],
    learners: [],
    promotable: [],
    removed: ["5"],
    traits: [],
  };
  const plan = { joining, leaving: [1, 2], changed: [] };
  const address = "h:2888";
  assert.deepEqual(missingChanges(plan, before), [
    { type: "add", node: "4", as: "voter", address },
    { type: "add", node: "5.2", as: "voter", address },
    { type: "remove", node: "1" },
    { type: "remove", node: "2" },
  ]);
  const interrupted = { ...before, voters: ["2", "3", "4"], removed: ["1", "5"] };
  assert.deepEqual(missingChanges(plan, interrupted), [
    { type: "add", node: "5.2", as: "voter", address },
    { type: "remove", node: "2" },
  ]);
});

test("a member can get another role and address", () => {
  const config = ["server.1=h:2888:3888", "server.2=h:2889:3889:observer"].join("\n");
  const lines = ["server.1=h:2888:3888:observer", "server.2=h:2890:3889:observer"].join(",");
  const plan = planReconfiguration(config, {
    joining: lines,
    leaving: "",
    members: "",
    version: -1,
  });
  assert.deepEqual([plan!.joining, plan!.changed.map(({ id }) => id)], [[], [1, 2]]);
  const traits = [{ node: "1", address: "h:2888", priority: 1 }];
  const before = {
    voters: ["1"],
    outgoing: [],
    learners: ["2"],
    promotable: [],
    removed: [],
    traits,
  };
  assert.deepEqual(missingChanges(plan!, before), [
    { type: "demote", node: "1" },
    { type: "describe", node: "2", address: "h:2890" },
  ]);
});

test("new addresses of the same servers are detected, other changes need a reconfiguration", () => {
  const [four, five] = joining;
  const config = "server.4=h:2888:3888:participant\nserver.5=old:2888:3888:participant\nversion=1";
  assert.equal(hasOtherAddresses(config, joining), true);
  assert.equal(hasOtherAddresses(config.replace("old", "h"), joining), false);
  assert.equal(hasOtherAddresses(config, [four!]), false);
  assert.equal(hasOtherAddresses(config, [four!, { ...five!, host: "0.0.0.0" }]), false);
  assert.equal(hasOtherAddresses(config, [four!, { ...five!, isObserver: true }]), false);
});

test("a change during another one, and one without a quorum, get ZooKeeper's codes", () => {
  const codes = (["pending", "lagging", "noVoters"] as const).map(codeOf);
  assert.deepEqual(codes, [Code.reconfigInProgress, Code.newConfigNoQuorum, Code.badArguments]);
});

const THREE = [1, 2, 3].map((id) => `server.${id}=h${id}:1:2:participant;h${id}:3`);

function linesAfter(change: Partial<Reconfiguration>): readonly string[] | undefined {
  const whole = { joining: "", leaving: "", members: "", version: -1, ...change };
  return planReconfiguration(THREE.join("\n"), whole)?.servers.map(lineOf);
}

test("a reconfiguration with an unusable line is invalid", () => {
  for (const line of [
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
