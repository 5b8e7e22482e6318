import assert from "node:assert/strict";
import { test } from "node:test";

import { persistentStateCodec } from "@quorate/consensus/admission";
import { encode } from "@quorate/kernel";
import { decodeRun, play, type Subject } from "@quorate/lab";

import { admission } from "./subject.ts";
import type { MachineVocabulary } from "./vocabulary.ts";

const subject: Subject = admission;
const REJOINS = 100;
/** The time that each rejoin gets, which is enough for an election too. */
const REJOIN_MS = 3000;
/** Counters, such as positions, may take a byte more as they grow. */
const SLACK_BYTES = 24;

for (const [engine, name] of ["raft", "paxos", "zab"].entries()) {
  test(`after a hundred rejoins on ${name}, a persistent state is no larger than after ten, and a member may still fail`, () => {
    const wipes = Array.from({ length: REJOINS }, (_, i) => `${(i + 2) * REJOIN_MS}.ask.m${(i % 3) + 1}.${i + 1}.wipe`);
    const endMs = (REJOINS + 2) * REJOIN_MS;
    const actions = ["2000.ask.m1.0.add-group.0", ...wipes, `${endMs}.calm.down.m1.m2.m3`].join("~");
    const run = `admission@2,founding=1,engine=${engine},seed=1,scenario=manual,until=${2 * endMs},do=${actions}`;
    let clock = { now: 0 };
    const largest = { early: 0, late: 0 };
    const disks = new Set<string>();
    const { finding, marks } = play(subject, decodeRun(run, subject), {
      spectator: {
        opened: (simulation) => (clock = simulation),
        persisted(_node, record) {
          const { stored } = record as MachineVocabulary["Record"]; // The lab's spectators know no subject's types.
          if (stored.type !== "admissionState") return;
          const period = clock.now < 12 * REJOIN_MS ? "early" : "late";
          largest[period] = Math.max(largest[period], encode(persistentStateCodec, stored.admissionState).length);
          if (stored.admissionState.isAdmitted) disks.add(stored.admissionState.diskId);
        },
      },
    });
    assert.equal(finding, undefined);
    assert.deepEqual([disks.size, marks.has("minority-off")], [3 + REJOINS, true]);
    assert.ok(largest.late <= largest.early + SLACK_BYTES, `${largest.early} bytes grew to ${largest.late}`);
  });
}
