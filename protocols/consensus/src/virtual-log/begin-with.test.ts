import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { virtualLog } from "../engines.ts";
import type { VirtualLogVocabulary } from "./messages.ts";
import type { VirtualLog } from "./virtual-log.ts";

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`a log on ${engine} records the members that it begins with, and ignores others after a restart`, () => {
    const nodes = ["a", "b"];
    let voters = nodes;
    const simulation = new Simulation<VirtualLogVocabulary, VirtualLog>({
      seed: 1,
      nodes,
      create: () => virtualLog(engine, { voters: [] }, {}),
      // The simulator calls this between the recovery and the start, which is where a host calls `beginWith`.
      observer: { started: (_node, log) => log.beginWith({ voters }, "a") },
    });
    for (const round of ["first start", "restart"]) {
      simulation.runFor(5000);
      const logs = simulation.processes;
      assert.deepEqual(
        logs.map((log) => log.configuration.voters),
        [nodes, nodes],
        round,
      );
      assert.ok(
        logs.some((log) => log.role === "leader"),
        round,
      );
      voters = ["c"];
      for (const node of nodes) simulation.crash(node);
      for (const node of nodes) simulation.start(node);
    }
  });
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`a log on ${engine} that resumes with another voter goes on after its last entry`, () => {
    let resumed: readonly number[] = [];
    const simulation = new Simulation<VirtualLogVocabulary, VirtualLog>({
      seed: 1,
      nodes: ["a"],
      create: () => virtualLog(engine, { voters: ["a"] }, {}),
      observer: {
        started(_node, log) {
          if (log.knownIndex + log.survivingEntries().length === 0) return;
          const kept = log.survivingEntries().length;
          log.beginWith({ voters: ["source"] }, undefined, true);
          resumed = [kept + 1, log.configurationIndex];
        },
      },
    });
    simulation.runFor(5000);
    simulation.request("a", { type: "propose", data: Uint8Array.of(1) });
    simulation.runFor(1000);
    simulation.crash("a");
    simulation.start("a");
    assert.ok(resumed[0]! > 1);
    assert.equal(resumed[1], resumed[0]);
  });
}
