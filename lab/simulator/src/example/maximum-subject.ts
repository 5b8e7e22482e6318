/**
 * Describes the `Maximum` protocol to the simulator. It is the smallest complete `Subject`, and `docs/guides/lab.md`
 * explains it.
 */

import { type Broken, type Context, type NodeId, plainText, type Random, type RequestId } from "@quorate/kernel";

import type { Cluster, Settings, Settled, Subject, Workload, RunView } from "../subject.ts";
import { Maximum, type MaximumVocabulary, type Request } from "./maximum.ts";

// region: bug
/** A planted bug: answers before the value is on the disk. */
class RepliesBeforeDurable extends Maximum {
  protected override answer(ctx: Context<MaximumVocabulary>, id: RequestId): void {
    ctx.replyEagerly(id, this.value);
  }
}
// endregion

// region: workload
/** Observes a run: creates the clients' requests, and records the responses. */
class MaximumWorkload implements Workload<MaximumVocabulary, Maximum> {
  private readonly simulation: RunView<MaximumVocabulary, Maximum>;
  private readonly asked: Map<number, NodeId> = new Map();
  /** The highest number that each node has returned. */
  private readonly returned: Map<NodeId, number> = new Map();
  private highest = 0;

  constructor(simulation: RunView<MaximumVocabulary, Maximum>) {
    this.simulation = simulation;
  }

  stepped(node: NodeId, { value }: Maximum): Broken | undefined {
    const returned = this.returned.get(node) ?? 0;
    if (value >= returned) return undefined;
    return { invariant: "M1", text: `${node} has returned ${returned}, but now has ${value}` };
  }

  ask(op: number, random: Random, node: NodeId): Request {
    this.asked.set(op, node);
    return random.chance(1, 2) ? { type: "raise", value: op } : { type: "read" };
  }

  answered(op: number, value: number): Settled {
    const node = this.asked.get(op)!;
    if (value > this.highest) this.simulation.mark("raised");
    this.highest = Math.max(this.highest, value);
    this.returned.set(node, Math.max(this.returned.get(node) ?? 0, value));
    return { type: "served" };
  }

  missing(core: readonly NodeId[]): string | undefined {
    const values = core.map((node) => this.simulation.process(node)!.value);
    const highest = Math.max(...values);
    const behind = core.find((_, i) => values[i] !== highest);
    return behind === undefined ? undefined : `${behind} does not have ${highest} yet`;
  }
}
// endregion

// region: subject
export const maximum: Subject<MaximumVocabulary, Maximum> = {
  name: "maximum",
  version: 1,
  summary: "a number that only increases, and spreads to all nodes by gossip",
  parameters: { nodes: { summary: "number of nodes", fallback: 3, min: 2, max: 10_000 } },
  invariants: () => [{ name: "M1", sentence: "a node never loses a number that it has returned" }],
  marks: [{ name: "raised", text: "a client receives a higher number than any before" }],
  bugs: [
    {
      name: "answers-before-durable",
      sentence: "a response waits for the disk (kernel K4)",
      breaks: ["M1"],
      scenarios: ["crash-unsynced"],
    },
  ],
  format: {
    message: plainText,
    record: plainText,
    request: plainText,
    response: plainText,
    output: plainText,
    note: plainText,
    state: ({ value }) => `value ${value}`,
  },
  open(settings: Settings, bug: string | undefined): Cluster<MaximumVocabulary, Maximum> {
    const nodes = Array.from({ length: settings["nodes"]! }, (_, i) => `n${i + 1}`);
    const Process = bug === undefined ? Maximum : RepliesBeforeDurable;
    return {
      nodes,
      tolerates: { lost: 0, driftPermille: 100, clockSteps: true, wipe: false },
      releases: 1,
      recoveryMs: 10_000,
      create: (id) => new Process(nodes.filter((other) => other !== id)),
      workload: (simulation) => new MaximumWorkload(simulation),
    };
  },
};
// endregion
