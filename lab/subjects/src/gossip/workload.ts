/**
 * The workload for a cluster of Serf nodes. It sends events and tags, checks the invariants, and compares the nodes'
 * member lists.
 */

import { gossipInvariants, type Serf, type SerfNote, type SerfOutput, type SerfVocabulary } from "@quorate/gossip";
import { BoundedMap, type Broken, type Invariant, type NodeId, type Random } from "@quorate/kernel";
import type { Mark, Settled, Workload, RunView } from "@quorate/lab";

const EVENTS_ONCE: Invariant<Serf> = {
  name: "gossip-I7",
  sentence: "a node delivers an event at most once between two restarts",
};

/** Creates the gossip invariants. They keep state, so each run needs its own. */
export function invariants(): readonly Invariant<Serf>[] {
  return [...gossipInvariants(), EVENTS_ONCE];
}

export const MARKS: readonly Mark[] = [
  { name: "suspected", text: "a member is suspected" },
  { name: "confirmed", text: "another member confirms a suspicion" },
  { name: "refuted", text: "a member refutes its suspicion or death" },
  { name: "failed", text: "a member is declared dead" },
  { name: "unhealthy", text: "the health score of a node is above 0" },
  { name: "event", text: "an event is delivered" },
];

/**
 * To detect duplicate deliveries, the checker remembers this many events per node. That is enough, because a node
 * itself remembers fewer events and rejects any that are older.
 */
const EVENTS_MAX = 4096;

export class GossipWorkload implements Workload<SerfVocabulary, Serf> {
  private readonly simulation: RunView<SerfVocabulary, Serf>;
  private readonly nodes: readonly NodeId[];
  /** Events that each node has delivered since its last start. */
  private readonly delivered: Map<NodeId, BoundedMap<string, true>> = new Map();
  private repeated: Broken | undefined;

  constructor(simulation: RunView<SerfVocabulary, Serf>, nodes: readonly NodeId[]) {
    this.simulation = simulation;
    this.nodes = nodes;
  }

  started(node: NodeId): void {
    this.delivered.set(node, new BoundedMap(EVENTS_MAX));
  }

  stepped(): Broken | undefined {
    return this.repeated;
  }

  noted(_node: NodeId, note: SerfNote): void {
    if (note.type === "health") {
      if (note.score > 0) this.simulation.mark("unhealthy");
      return;
    }
    if (MARKS.some(({ name }) => name === note.type)) this.simulation.mark(note.type);
  }

  output(node: NodeId, output: SerfOutput): void {
    if (output.type !== "userEvent") return;
    this.simulation.mark("event");
    const { ltime, name } = output.event;
    const delivered = this.delivered.get(node)!;
    const event = `${name}@${ltime}`;
    if (delivered.has(event)) {
      this.repeated ??= { invariant: EVENTS_ONCE.name, text: `${node} delivered ${event} twice` };
    }
    delivered.set(event, true);
  }

  ask(op: number, random: Random): SerfVocabulary["Request"] {
    if (random.chance(1, 4)) return { type: "setTags", tags: { op: `${op}` } };
    const payload = new Uint8Array(random.below(100));
    return { type: "userEvent", name: `event ${op}`, payload, coalesce: false };
  }

  answered(_op: number, response: SerfVocabulary["Response"]): Settled {
    const served = response.type === "done" || response.type === "sent";
    return served ? { type: "served" } : { type: "refused", elsewhere: undefined };
  }

  missing(core: readonly NodeId[]): string | undefined {
    for (const node of core) {
      const process = this.simulation.process(node);
      if (process === undefined) return `${node} is down`;
      for (const other of this.nodes) {
        const state = process.swim.members.get(other)?.state;
        const expected = core.includes(other);
        if (expected && state !== "alive") return `at ${node}, ${other} is ${state ?? "unknown"}`;
        if (!expected && (state === "alive" || state === "suspect")) {
          return `at ${node}, ${other} is ${state}, but it is gone`;
        }
      }
    }
    return undefined;
  }
}
