import assert from "node:assert/strict";
import { test } from "node:test";

import type { Configuration } from "@quorate/consensus";

import { serversIn } from "./configured-servers.ts";
import { addressesToLog, missingChanges, nextChanges } from "./member-changes.ts";

/** Each of `lines` is a number, optionally with `:observer`. */
function listed(...lines: readonly string[]) {
  return serversIn(lines.map((line) => line.replace(/^\d+/, "server.$&=h$&:1:2")).join("\n"));
}

function log(fields: Partial<Configuration> = {}): Configuration {
  const none = { outgoing: [], learners: [], promotable: [], removed: [], traits: [] };
  return { voters: ["1", "2", "3"], ...none, ...fields };
}

test("new servers are added and catch up before others are removed", () => {
  const servers = listed("3", "4", "5");
  const all = ["1", "2", "3", "4", "5+2"];
  assert.deepEqual(nextChanges(servers, log({ removed: ["5"] }), all), [
    { type: "add", node: "4", as: "voter", address: "h4:1" },
    { type: "add", node: "5+2", as: "voter", address: "h5:1" },
  ]);
  const catchingUp = log({ voters: ["1", "2", "3", "4"], learners: ["5+2"], promotable: ["5+2"] });
  assert.deepEqual(nextChanges(servers, catchingUp, all), []);
  const removals = ["1", "2"].map((node) => ({ type: "remove", node }));
  assert.deepEqual(nextChanges(servers, log({ voters: all }), all), removals);
  // The removals do not wait for a new server that does not answer.
  assert.deepEqual(nextChanges(servers, catchingUp, ["1", "2", "3", "4"]), removals);
  assert.deepEqual(missingChanges(servers, log({ voters: ["3", "4", "5+2"] })), []);
});

test("no server loses its vote unless a majority of the listed participants answers", () => {
  for (const servers of [listed("1", "3"), listed("1", "2:observer", "3")]) {
    assert.deepEqual(nextChanges(servers, log(), ["1", "2"]), []);
    assert.equal(nextChanges(servers, log(), ["1", "2", "3"]).length, 1);
  }
});

test("an observer is promoted before a participant is demoted, unless it does not answer", () => {
  const servers = listed("1:observer", "2", "3", "4");
  const before = log({ learners: ["4"] });
  assert.deepEqual(nextChanges(servers, before, ["1", "2", "3", "4"]), [{ type: "promote", node: "4" }]);
  assert.deepEqual(nextChanges(servers, before, ["1", "2", "3"]), [{ type: "demote", node: "1" }]);
});

test("a member's logged address follows its server.N line, and a founder without one keeps its address in zoo.cfg", () => {
  const traits = [{ node: "2", address: "old:1", priority: 1 }];
  assert.deepEqual(missingChanges(listed("1", "2", "3"), log({ traits })), [
    { type: "describe", node: "2", address: "h2:1" },
  ]);
});

test("before a founder moves, its current address is written to the log, unless it is a wildcard", () => {
  const present = serversIn("server.1=0.0.0.0:1:2\nserver.2=old:1:2\nserver.3=h3:1:2");
  assert.deepEqual(addressesToLog(present, listed("1", "2", "3"), log()), [
    { type: "describe", node: "1", address: "h1:1" },
    { type: "describe", node: "2", address: "old:1" },
  ]);
  const traits = [{ node: "1", address: "h1:1", priority: 1 }];
  assert.deepEqual(missingChanges(present, log({ traits })), []);
});
