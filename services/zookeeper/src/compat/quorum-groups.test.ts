import assert from "node:assert/strict";
import { test } from "node:test";

import { parseServer } from "../ensemble/configured-servers.ts";
import { type QuorumGroups, readQuorumGroups } from "./quorum-groups.ts";
import { Settings } from "./settings.ts";

/** Three participants, and the observer 4. */
const servers = [1, 2, 3, 4].map((id) => parseServer([`server.${id}`, `host${id}:1:2${id === 4 ? ":observer" : ""}`]));

function read(lines: string): QuorumGroups | undefined {
  const entries = lines.split(" ").map((line) => [line.split("=")[0]!, line.split("=")[1]!] as const);
  return readQuorumGroups(new Settings("zoo.cfg", new Map(entries)), servers);
}

test("groups and weights have one form, however zoo.cfg writes them", () => {
  const lines = ["group.1=1:2", "group.2=3", "weight.1=3", "weight.2=1", "weight.3=0"];
  assert.deepEqual(read("weight.3=0 group.2=3 group.1=2:1 weight.1=3")?.lines, lines);
  assert.deepEqual(read("group.1=1:2:4 group.2=3 weight.1=3 weight.3=0 weight.4=0")?.lines, lines);
  assert.equal(read("weight.1=1"), undefined);
});

test("invalid groups and weights are rejected", () => {
  assert.throws(() => read("weight.1=5"), /server 1 is listed 0 times/);
  assert.throws(() => read("group.1=1:2"), /server 3 is listed 0 times/);
  assert.throws(() => read("group.1=1:2 group.2=2:3"), /server 2 is listed 2 times/);
  assert.throws(() => read("group.1=1:2:3:4"), /server 4 .* and no other server/);
  assert.throws(() => read("group.1=1,2,3"), /use numbers of servers/);
  const all = "group.1=1:2:3";
  assert.throws(() => read(`${all} weight.1=-1`), /use a whole number/);
  assert.throws(() => read(`${all} weight.1=0 weight.2=0 weight.3=0`), /a weight above 0/);
  assert.throws(() => read(`${all} reconfigEnabled=true`), /needs reconfigEnabled=false/);
  assert.throws(() => read(`${all} quorate.engine=raft`), /quorate\.engine=zab/);
});
