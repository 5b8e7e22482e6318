/**
 * Describes the mesh to the simulator. The time after which the mesh prunes a silent member is set to about the length
 * of a fault. That tests members that are pruned and then return.
 */

import { type Format, plainText } from "@quorate/kernel";
import type { Cluster, Settings, Subject } from "@quorate/lab";
import { type MeshConfig, MeshNode, type MeshVocabulary } from "@quorate/mesh";

import { meshBugs } from "./bugs.ts";
import { INVARIANTS, MARKS, MeshWorkload } from "./workload.ts";

const format: Format<MeshVocabulary, MeshNode> = {
  message: (message) => plainText("message" in message ? message.message : message),
  record: ({ type }) => type,
  request: plainText,
  response: plainText,
  output: plainText,
  note: (note) => plainText("note" in note ? note.note : note),
  state: ({ actor, members, replica }) =>
    `${actor} of ${members.size}, generation ${replica.generation.id % 1000}, ${replica.actors.length} actors`,
};

export const mesh: Subject<MeshVocabulary, MeshNode> = {
  name: "mesh",
  version: 5,
  summary: "counters, sets, registers and presence without a leader, and the pruning of absent members",
  parameters: {
    nodes: { summary: "number of members", fallback: 4, min: 1, max: 50, swarm: [2, 3, 4, 7] },
    pruneAfterMs: {
      summary: "time for which a member must be absent before it is pruned",
      fallback: 2000,
      min: 500,
      max: 60_000,
      swarm: [500, 2000, 10_000],
    },
    bufferBytes: {
      summary: "size of the recent changes; a replica further behind receives the whole state",
      fallback: 4000,
      min: 100,
      max: 1 << 24,
      swarm: [500, 100_000],
    },
    skewMs: {
      summary: "difference between the times of day of neighbouring nodes",
      fallback: 0,
      min: 0,
      max: 60_000,
      swarm: [0, 0, 100, 1000],
    },
  },
  invariants: () => INVARIANTS,
  marks: MARKS,
  bugs: meshBugs.map(({ bug }) => bug),
  format,
  open,
};

function open(settings: Settings, bug: string | undefined): Cluster<MeshVocabulary, MeshNode> {
  const { nodes: count = 4, pruneAfterMs = 2000, bufferBytes = 4000, skewMs = 0 } = settings;
  const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`);
  const planted = meshBugs.find((each) => each.bug.name === bug);
  let clock = { now: 0 };
  const wallMs = (node: string): number => 1000 + clock.now + nodes.indexOf(node) * skewMs;
  return {
    nodes,
    tolerates: { lost: count - 1, driftPermille: 100, clockSteps: true, wipe: true },
    releases: 1,
    recoveryMs: 20_000 + 8 * pruneAfterMs + count * skewMs,
    create(name) {
      const config: MeshConfig = {
        name,
        seeds: nodes,
        wallMs: wallMs(name),
        pruneAfterMs,
        intervalMs: 100,
        bufferBytes,
        isDurable: true,
      };
      return planted?.make(config) ?? new MeshNode(config);
    },
    workload(run) {
      clock = run;
      return new MeshWorkload(run, pruneAfterMs, wallMs);
    },
  };
}
