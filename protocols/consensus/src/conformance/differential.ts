/**
 * Runs the same workload with the same faults on several engines, and compares the responses to the client.
 *
 * Timing differs between engines, so the responses to concurrent clients may differ. But a single client that sends
 * its requests one by one, and repeats each until it is answered, must get identical responses. Faults occur at fixed
 * times.
 */

import type { NodeId } from "@quorate/kernel";

import type { LogVocabulary } from "../log/ordered-log.ts";
import { type PendingResponse, encoded, randomFaults, TestCluster } from "./test-cluster.ts";
import { type Engine, expect, type MakeSimulation } from "./engine.ts";

/**
 * An engine in a comparison. The interface hides the engine's message types, so that different engines fit in one list.
 */
export interface ComparedEngine {
  readonly name: string;
  /** Runs a workload and returns the responses to its client in order. */
  run(workload: Workload): RunResult;
}

export interface Workload {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  readonly steps: readonly WorkStep[];
}

/** An event, and the delay before it in milliseconds. */
type WorkStep = { readonly afterMs: number } & (
  | { readonly type: "crash" | "start"; readonly node: NodeId }
  | { readonly type: "partition"; readonly side: readonly NodeId[] }
  | { readonly type: "heal" }
  | { readonly type: "write" | "read"; readonly node: NodeId }
);

/** The responses to a client, and the duration of the run. */
export interface RunResult {
  readonly answers: readonly string[];
  /** Virtual time from the first request to the last response, which differs between engines. */
  readonly durationMs: number;
}

/** Creates a workload from a seed: writes and reads of one client, and faults. */
export function workload(seed: number, draw: (below: number) => number): Workload {
  const nodes = ["a", "b", "c"];
  const steps: WorkStep[] = [];
  const any = () => nodes[draw(nodes.length)]!;
  for (let i = 0; i < 60; i++) {
    const afterMs = draw(200);
    const kind = draw(20);
    if (kind === 0) steps.push({ type: "crash", node: any(), afterMs });
    else if (kind === 1) steps.push({ type: "partition", side: [any()], afterMs });
    else if (kind < 4) steps.push({ type: "heal", afterMs });
    else if (kind < 6) steps.push({ type: "start", node: any(), afterMs });
    else steps.push({ type: kind < 10 ? "read" : "write", node: any(), afterMs });
  }
  return { seed, nodes, steps };
}

/** An engine with its simulated cluster, for {@link compare}. */
export function comparedEngine<L extends LogVocabulary>(
  engine: Engine<L>,
  makeSimulation: MakeSimulation<L>,
): ComparedEngine {
  return { name: engine.name, run: (work) => new Run(engine, makeSimulation, work).play() };
}

/**
 * Runs the workload on each engine and compares the responses.
 * @throws Violation at the first difference.
 */
export function compare(engines: readonly ComparedEngine[], work: Workload): ReadonlyMap<string, RunResult> {
  const results = new Map(engines.map((one) => [one.name, one.run(work)] as const));
  const [first, ...others] = results;
  expect(first !== undefined, "there are at least two engines");
  const [name, { answers }] = first;
  for (const [otherName, other] of others) {
    expect(other.answers.length === answers.length, `${name} and ${otherName} give the same number of responses`);
    for (const [i, answer] of answers.entries()) {
      const same = answer === other.answers[i];
      expect(same, `response ${i}: ${name} gives ${answer}, ${otherName} gives ${other.answers[i]}`);
    }
  }
  return results;
}

class Run<L extends LogVocabulary> {
  private readonly cluster: TestCluster<L>;
  private readonly work: Workload;
  private readonly answers: string[] = [];
  private session = "";
  private sequence = 0;

  constructor(engine: Engine<L>, makeSimulation: MakeSimulation<L>, work: Workload) {
    this.work = work;
    const { seed, nodes } = work;
    const replica = { checkpointBytes: 300, keepBytes: 1 };
    this.cluster = new TestCluster(engine, makeSimulation, { seed, nodes, conditions: randomFaults(seed), replica });
  }

  play(): RunResult {
    const { cluster } = this;
    const began = cluster.simulation.now;
    this.open();
    for (const step of this.work.steps) {
      cluster.run(step.afterMs);
      this.perform(step);
    }
    const durationMs = cluster.simulation.now - began;
    cluster.endFaults();
    cluster.until("all members have the same journal", 8 * cluster.recoveryMs, () => {
      return new Set(cluster.nodes.map((id) => cluster.journal(id).join(" "))).size === 1;
    });
    this.answers.push(...cluster.journal(cluster.nodes[0]!));
    return { answers: this.answers, durationMs };
  }

  private perform(step: WorkStep): void {
    const { simulation } = this.cluster;
    switch (step.type) {
      case "crash":
        if (simulation.process(step.node) !== undefined) simulation.crash(step.node);
        return;
      case "start":
        if (simulation.process(step.node) === undefined) simulation.start(step.node);
        return;
      case "partition":
        return this.cluster.partition(step.side);
      case "heal":
        return simulation.heal();
      case "write":
        return this.write(step.node);
      default:
        return this.read(step.node);
    }
  }

  private open(): void {
    const opened = this.retry("a", (node) => {
      return this.cluster.ask(node, { type: "open", timeMs: this.cluster.simulation.now });
    });
    expect(opened.type === "opened", "a session is opened");
    this.session = opened.session;
  }

  private write(node: NodeId): void {
    const once = { session: this.session, sequence: ++this.sequence };
    const command = encoded(`w${this.sequence}`);
    const executed = this.retry(node, (at) => {
      const timeMs = this.cluster.simulation.now;
      return this.cluster.ask(at, { type: "execute", command, timeMs, once });
    });
    expect(executed.type === "executed", `a write in a session gives ${executed.type}`);
    this.answers.push(`w${this.sequence} is line ${executed.result}`);
  }

  private read(node: NodeId): void {
    let reader = node;
    const readable = this.retry(node, (at) => {
      reader = at;
      return this.cluster.ask(at, { type: "read", level: "linearizable" });
    });
    expect(readable.type === "readable", `a read gives ${readable.type}`);
    this.answers.push(`read ${this.cluster.journal(reader).length} lines`);
  }

  /**
   * Retries a request until it succeeds, first at `node` and then at random nodes. After six attempts, it heals all
   * faults.
   */
  private retry(
    node: NodeId,
    ask: (node: NodeId) => PendingResponse,
  ): Exclude<NonNullable<PendingResponse["response"]>, { type: "rejected" }> {
    const { cluster } = this;
    for (let attempt = 0; attempt < 50; attempt++) {
      const at = attempt === 0 ? node : cluster.anyNode();
      const asked = ask(at);
      for (let i = 0; i < 100 && asked.response === undefined; i++) cluster.run(10);
      const { response } = asked;
      if (response !== undefined && response.type !== "rejected") return response;
      if (attempt === 5) cluster.endFaults();
    }
    throw new Error("a response comes in the end");
  }
}
