/** Describes vector clocks and dotted version vectors to the simulator, using servers with one key. */

import { DottedSet, VersionVector } from "@quorate/clocks";
import type { Format, NodeId } from "@quorate/kernel";
import type { Subject } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";
import { byTimestamp, type Copy, type Event, Server, type ServerVocabulary, stepText } from "./server.ts";
import { ClocksWorkload, INVARIANTS, MARKS } from "./workload.ts";

/** Planted bug: keeps its vector clock only in memory, so that a restart resets it. */
class ForgetsClock extends Server {
  override recover(event: Event): void {
    super.recover({ ...event, stamp: VersionVector.empty });
  }
}

/** Planted bug: drops all siblings except the one with the greatest timestamp. */
class LastWriteWins extends Server {
  protected override merge(other: Copy): void {
    super.merge(other);
    const { latest, siblings } = this.copy;
    const last = siblings.greatest(byTimestamp);
    const entries = siblings.entries.map(({ actor, counter, values, changed }) => {
      return { actor, counter, values: values.filter((write) => write === last), changed };
    });
    this.copy = { latest, siblings: new DottedSet(entries) };
  }
}

const BUGS: readonly Planted<NodeId, Server>[] = [
  planted(
    "forgets-clock",
    "a counter is durable before it is sent (clocks-C2)",
    ["clocks-I2"],
    ["crash-unsynced"],
    (self) => new ForgetsClock(self),
  ),
  planted(
    "last-write-wins",
    "a write replaces only the writes that its client has read (Almeida et al. 2014)",
    ["clocks-I4"],
    ["partitions"],
    (self) => new LastWriteWins(self),
  ),
];

const format: Format<ServerVocabulary, Server> = {
  message: ({ stamp }) => `copy ${JSON.stringify(stamp)}`,
  record: ({ number }) => `event ${number}`,
  request: (request) => {
    return request.type === "write" ? `write ${request.value}` : `send to ${request.to}`;
  },
  response: String,
  output: String,
  note: stepText,
  state: ({ clock, copy: { latest, siblings } }) => {
    const values = siblings.values.map(({ value }) => value).join(" ");
    return `${JSON.stringify(clock.stamp)}, by timestamp ${latest?.value ?? "nothing"}, siblings [${values}]`;
  },
};

export const vectorClocks: Subject<ServerVocabulary, Server> = {
  name: "vector-clocks",
  version: 1,
  summary: "vector clocks, and the siblings of a key by dotted version vectors",
  parameters: { nodes: { summary: "number of servers", fallback: 3, min: 2, max: 5, swarm: [2, 3, 4] } },
  invariants: () => INVARIANTS,
  marks: MARKS,
  bugs: BUGS.map(({ bug }) => bug),
  format,
  open({ nodes: count = 3 }, bug) {
    const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`);
    const make = BUGS.find((each) => each.bug.name === bug)?.make;
    return {
      nodes,
      tolerates: { lost: count - 2, driftPermille: 100, clockSteps: true, wipe: false },
      releases: 1,
      recoveryMs: 60_000,
      create: (self) => make?.(self) ?? new Server(self),
      workload: (run) => new ClocksWorkload(run, nodes),
    };
  },
};

export {
  type Copy,
  type Event,
  type EventId,
  isSame,
  type Server,
  type ServerRequest,
  stepText,
  type Write,
} from "./server.ts";
export { VALUES } from "./workload.ts";
