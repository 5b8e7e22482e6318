/**
 * The faults that the simulator injects by itself. A run either draws them from its seed, or takes them from a list,
 * which is how a failure is shrunk. Faults are scheduled in the same way in both cases, so a list of all of a run's
 * faults reproduces that run exactly.
 */

import type { NodeId, Random } from "@quorate/kernel";

import { jumpText } from "./host-clock.ts";
import { tcpOf } from "./tcp.ts";
import { type FaultAction, TEST, type World } from "./world.ts";

/** The kinds of faults that `simulate` can inject. */
export type FaultKind = "delay" | "cut" | "reset" | "pause" | "crash" | "kill-leader" | "clock" | "slow-io";

interface Fault {
  readonly kind: FaultKind;
  readonly atMs: number;
  /**
   * How long the fault lasts. After a crash, this is the time until the restart. Faults of clocks and I/O last until
   * `calm`, so for them it is the size of the jump, or the longest lateness.
   */
  readonly forMs: number;
  /** The host or cluster node that the fault hits. `kill-leader` ignores it, and hits whichever node leads by then. */
  readonly node: NodeId;
  /**
   * Whether a delay or cut affects the messages from the node, those to it, or both. A reset hits all of the
   * host's connections if this is `both`, and otherwise the one that it used last.
   */
  readonly way: "from" | "to" | "both";
  /** What a `clock` fault does. */
  readonly change?: (typeof CLOCK_CHANGES)[number];
}

/** A moment in a host's own progress: `afterMs` after its step number `step`, counted from its last start. */
interface Anchor {
  readonly host: NodeId;
  readonly step: number;
  readonly afterMs: number;
}

/** A fault that has begun, with what is needed to inject it again. */
export interface RecordedFault {
  readonly fault: Fault;
  /** The faults of a run are numbered in the order in which they began. */
  readonly number: number;
  /**
   * The point in a host's execution at which the fault struck. If shrinking removes an earlier fault, the host reaches
   * that point at a different time, so injecting the fault at `atMs` would miss it.
   */
  readonly anchor: Anchor;
}

/** Whether listed faults are injected at their recorded times, or at their anchors. */
export type Timing = "time" | "anchor";

/** A fault that had an effect, with its description. */
export interface InjectedFault extends RecordedFault {
  readonly text: string;
}

/**
 * A fault picks one of these durations, and lasts for 50 to 100% of it. They range from a hiccup to longer than common
 * timeouts and leases, because we do not know which timeouts the user's code has.
 */
const DURATIONS_MS = [20, 100, 500, 2000, 8000, 16_000, 40_000];
const WAYS = ["from", "to", "both"] as const;
const CLOCK_CHANGES = ["forward", "back", "slow"] as const;
/**
 * A drifting clock loses 1%. That is far more than real clocks drift, but a run lasts only minutes. No clock gains,
 * because it would skip milliseconds, and timers that are due one after the other would then fire in any order.
 */
const DRIFT_PERMILLE = 10;
const LATENESS_MS = [2, 5, 20];

export class Faults {
  readonly injected: InjectedFault[] = [];
  private readonly world: World;
  /** The functions that end the faults in progress. */
  private readonly active = new Map<Fault, () => void>();
  /**
   * The nodes that an injected fault has crashed or paused, and must restart or resume when it ends. A node is removed
   * if the test itself crashes, starts, pauses or resumes it.
   */
  private readonly held = new Map<NodeId, Fault>();
  private readonly cuts = new Map<Fault, FaultAction & { type: "partition" }>();
  /** For each host, how many steps it has taken since its start, and when it took the last one. */
  private readonly progress = new Map<NodeId, { step: number; atMs: number }>();
  private lastHost: NodeId = TEST;
  private begun = 0;
  private afterStep: (host: NodeId, step: number) => void = () => {};
  private isCalm = false;

  constructor(world: World) {
    this.world = world;
    world.onTestAction = (node) => this.held.delete(node);
    world.onHostStep = (host, step) => {
      this.progress.set(host, { step, atMs: world.now });
      this.lastHost = host;
      if (!this.isCalm) this.afterStep(host, step);
    };
  }

  /**
   * Injects random faults just after steps of the user's code, because that is when they interrupt something.
   *
   * We cannot know whether the test will take ten steps or a million. So the chance of a fault falls with the number of
   * steps so far, and each doubling of the run's length adds about the same number of faults. Each seed also uses only
   * some of the kinds, because faults mask each other (swarm testing, Groce et al. 2012).
   */
  injectRandomly(kinds: readonly FaultKind[]): void {
    const disrupt = this.randomDisruptions(kinds.filter((kind) => !isTimeFault(kind) && kind !== "reset"));
    const reset = kinds.includes("reset") ? this.randomResets() : undefined;
    const injectTimeFault = this.randomTimeFaults(kinds.filter(isTimeFault));
    this.afterStep = (host) => {
      disrupt(host);
      injectTimeFault(host);
      reset?.(host);
    };
  }

  private randomDisruptions(allowed: readonly FaultKind[]): (host: NodeId) => void {
    const { world } = this;
    const random = world.random("faults");
    const preferred = allowed.filter(() => random.chance(1, 2));
    const intensity = pick(random, [1, 2, 4]);
    let steps = intensity * pick(random, [2, 4, 16]);
    return (host) => {
      if (!random.chance(intensity, steps++)) return;
      const isPossible = (kind: FaultKind): boolean => kind !== "kill-leader" || world.leader() !== undefined;
      const kinds = (preferred.some(isPossible) ? preferred : allowed).filter(isPossible);
      const others = world.simulation.nodes.filter((node) => node !== TEST);
      if (kinds.length === 0 || others.length === 0) return;
      const longestMs = pick(random, DURATIONS_MS);
      this.schedule({
        kind: pick(random, kinds),
        atMs: world.now + 1 + (random.chance(1, 2) ? 0 : random.below(20)),
        forMs: longestMs - random.below(longestMs / 2),
        node: host !== TEST && random.chance(1, 2) ? host : pick(random, others),
        way: pick(random, WAYS),
      });
    };
  }

  /** Faults of clocks and I/O interrupt nothing, so they come in addition to the others, and in half of the seeds. */
  private randomTimeFaults(allowed: readonly FaultKind[]): (host: NodeId) => void {
    const { world } = this;
    const random = world.random("time faults");
    const kinds = allowed.filter(() => random.chance(1, 2));
    let steps = 2;
    return (host) => {
      if (kinds.length === 0 || !random.chance(2, steps++)) return;
      const kind = pick(random, kinds);
      const hosts = world.simulation.nodes.filter((node) => world.node(node).clock !== undefined);
      this.schedule({
        kind,
        atMs: world.now + 1,
        forMs: pick(random, kind === "clock" ? DURATIONS_MS : LATENESS_MS),
        node: random.chance(1, 3) ? host : pick(random, hosts),
        way: "both",
        change: pick(random, CLOCK_CHANGES),
      });
    };
  }

  /**
   * Resets TCP connections at random. Resets are drawn apart from the other faults, so a test without sockets gets no
   * fewer of those.
   */
  private randomResets(): (host: NodeId) => void {
    const { world } = this;
    const random = world.random("resets");
    const intensity = pick(random, [0, 1, 2, 4]);
    let steps = intensity * pick(random, [2, 16, 64]) + 1;
    return (node) => {
      if (tcpOf(world, node)!.ends.size === 0 || !random.chance(intensity, steps++)) return;
      this.schedule({ kind: "reset", atMs: world.now + 1, forMs: 0, node, way: pick(random, WAYS) });
    };
  }

  /** Injects the faults of an earlier run. */
  injectListed(listed: readonly RecordedFault[], timing: Timing): void {
    const ordered = listed.toSorted((a, b) => a.number - b.number);
    if (timing === "time") for (const { fault } of ordered) this.schedule(fault);
    else {
      const waiting = new Set(ordered);
      this.afterStep = (host, step) => {
        for (const each of waiting) {
          const { fault, anchor } = each;
          if (anchor.host !== host || anchor.step !== step) continue;
          waiting.delete(each);
          this.schedule({ ...fault, atMs: this.world.now + anchor.afterMs });
        }
      };
    }
  }

  /** Ends all of the simulator's faults, and injects no more. */
  calm(): void {
    this.isCalm = true;
    this.world.endDelays();
    for (const end of this.active.values()) end();
    this.active.clear();
  }

  private schedule(fault: Fault): void {
    const cancel = this.world.inject(fault.atMs, () => {
      this.active.delete(fault);
      // Cluster nodes run none of the user's code, so the time of a fault on such a node is recorded relative to the
      // host that ran last.
      const host = this.progress.has(fault.node) ? fault.node : this.lastHost;
      const { step, atMs } = this.progress.get(host)!;
      const anchor = { host, step, afterMs: fault.atMs - atMs };
      const listed = { fault, number: ++this.begun, anchor };
      if (fault.kind === "delay") this.delay(listed);
      else if (fault.kind === "reset") this.reset(listed);
      else if (isTimeFault(fault.kind)) this.injectTimeFault(listed);
      else this.disrupt(listed);
    });
    this.active.set(fault, cancel);
  }

  /** Delays one message, so that later ones overtake it. */
  private delay(listed: RecordedFault): void {
    const { fault } = listed;
    const { world } = this;
    const { nodes } = world.simulation;
    world.latencies.stragglers.push({
      node: nodes.indexOf(fault.node),
      way: fault.way === "to" ? "to" : "from",
      ms: fault.forMs,
      onDelayed: (from, to) => {
        const text = `a message from ${nodes[from]} to ${nodes[to]} is delayed by ${fault.forMs} ms`;
        this.record(listed, text);
        world.note(nodes[from]!, `its message to ${nodes[to]} is delayed by ${fault.forMs} ms`, "fault");
      },
    });
  }

  private reset(listed: RecordedFault): void {
    const { node, way } = listed.fault;
    const all = this.world.nodes.has(node) ? tcpOf(this.world, node)!.ends : [];
    // Leave the connections within one host alone, because they do not cross the network.
    const ends = [...all].filter(({ peer }) => peer.host !== node).slice(way === "both" ? 0 : -1);
    if (ends.length === 0) return;
    const text = ends.length > 1 ? "connections are reset" : `connection to ${ends[0]!.peer.host} is reset`;
    this.record(listed, `${node}'s ${text}`);
    this.world.note(node, `its ${text}`, "fault");
    for (const end of ends) end.break();
  }

  private injectTimeFault(listed: RecordedFault): void {
    const { fault } = listed;
    const { kind, node, forMs, change } = fault;
    const host = this.world.nodes.get(node);
    const clock = host?.clock;
    if (clock === undefined) return;
    let text: string;
    if (kind === "slow-io") {
      if (clock.latenessMs > 0) return;
      clock.latenessMs = forMs;
      text = `calls of io() begin to take up to ${forMs} ms longer`;
    } else if (host?.tolerates?.("clock") !== true) return;
    else if (change === "slow") {
      clock.drift(-DRIFT_PERMILLE);
      text = `clock begins to run ${DRIFT_PERMILLE / 10}% ${change}`;
    } else {
      const ms = change === "back" ? -forMs : forMs;
      clock.faultMs += ms;
      text = `clock ${jumpText(ms)}`;
    }
    const announce = (): void => {
      this.record(listed, `${node}'s ${text}`);
      this.world.note(node, `its ${text}`, "fault");
    };
    // Most programs never call `io`, and their reports should not list a fault that had no effect.
    if (kind === "slow-io") clock.onFirstSlowIo = announce;
    else announce();
    this.active.set(fault, () => {
      const before = clock.wallMs;
      clock.repair();
      if (clock.wallMs !== before)
        this.world.note(node, `its clock is set right, and ${jumpText(clock.wallMs - before)}`);
    });
  }

  private disrupt(listed: RecordedFault): void {
    const { fault } = listed;
    const { world } = this;
    const { kind, forMs, way } = fault;
    const node = kind === "kill-leader" ? world.leader() : fault.node;
    if (node === undefined || !this.canHit(node, kind)) return;
    let undo: () => void;
    if (kind === "cut") {
      const what = { both: "is cut off", from: "cannot send", to: "cannot receive" }[way];
      this.record(listed, `${node} ${what} for ${forMs} ms`);
      undo = this.cut(fault);
    } else if (kind === "pause") {
      this.record(listed, `${node} is paused for ${forMs} ms`);
      undo = this.hold(fault, node, "pause", "resume");
    } else {
      const who = kind === "crash" ? node : `the leader ${node}`;
      this.record(listed, `${who} crashes, and restarts ${forMs} ms later`);
      undo = this.hold(fault, node, "crash", "start");
    }
    const cancel = world.after(forMs, () => {
      this.active.delete(fault);
      undo();
    });
    this.active.set(fault, () => {
      cancel();
      undo();
    });
  }

  private canHit(name: NodeId, kind: FaultKind): boolean {
    const { nodes, simulation } = this.world;
    const node = nodes.get(name);
    if (node === undefined || !simulation.isUp(name) || simulation.isPaused(name)) return false;
    if (node.tolerates !== undefined) return kind === "cut" || node.tolerates(kind === "pause" ? "pause" : "crash");
    // Faults hit only a minority of the cluster at a time, so that the application can make progress.
    const members = simulation.nodes.filter((each) => nodes.get(each)!.tolerates === undefined);
    const isolated = new Set([...this.cuts.keys()].map((fault) => fault.node));
    const hit = members.filter((each) => !simulation.isUp(each) || simulation.isPaused(each) || isolated.has(each));
    return hit.length < Math.max(1, (members.length - 1) >> 1);
  }

  private cut(fault: Fault): () => void {
    const { world, cuts } = this;
    const way = ({ both: "both", from: "out", to: "in" } as const)[fault.way];
    const action = { type: "partition", side: [fault.node], way } as const;
    cuts.set(fault, action);
    world.announce(action);
    world.setRandomCuts([...cuts.values()]);
    return () => {
      cuts.delete(fault);
      world.note(fault.node, "is connected again", "fault");
      world.setRandomCuts([...cuts.values()]);
    };
  }

  private hold(fault: Fault, node: NodeId, begin: "pause" | "crash", end: "resume" | "start"): () => void {
    this.held.set(node, fault);
    this.world.perform({ type: begin, node });
    return () => {
      if (this.held.get(node) !== fault) return;
      this.held.delete(node);
      this.world.perform({ type: end, node });
    };
  }

  private record(listed: RecordedFault, text: string): void {
    const { world } = this;
    world.disturbedUntilMs = Math.max(world.disturbedUntilMs, world.now + listed.fault.forMs);
    // The capital letter matters: test runners take a line that begins with "at" for a stack frame, and hide it.
    this.injected.push({ ...listed, text: `At ${this.world.now} ms, ${text}` });
  }
}

function isTimeFault(kind: FaultKind): boolean {
  return kind === "clock" || kind === "slow-io";
}

function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.below(items.length)]!;
}
