/**
 * The workload for vector clocks. It makes servers write and send at random, and checks their timestamps and siblings
 * against the run's true causal order.
 */

import { VersionVector } from "@quorate/clocks";
import type { Broken, Invariant, NodeId, Random } from "@quorate/kernel";
import { type Mark, RunError, type RunView, type Settled, type Workload } from "@quorate/lab";

import {
  type Event,
  type EventId,
  isSame,
  type Server,
  type ServerRequest,
  type ServerVocabulary,
  stepText,
} from "./server.ts";

const ORDER: Invariant<unknown> = {
  name: "clocks-I2",
  sentence: "one stamp is before another exactly if its event happened before the other's",
};

const SIBLINGS: Invariant<unknown> = {
  name: "clocks-I4",
  sentence: "the siblings are the received writes that no other received write has replaced",
};

export const INVARIANTS: readonly Invariant<unknown>[] = [ORDER, SIBLINGS];

export const MARKS: readonly Mark[] = [
  { name: "siblings", text: "a server has siblings" },
  { name: "skewed", text: "a write has a greater timestamp than the one that replaced it" },
];

export const VALUES: readonly string[] = ["pizza", "sushi", "curry", "tacos", "salad", "ramen"];

/**
 * Each new event's timestamp is compared with those of this many recent events. Forgetting older events is safe,
 * because a causal chain between two recent events never passes through an older one.
 */
const RECENT = 32;

interface Known {
  readonly event: Event;
  /** The event itself, and the recent events that happened before it. */
  readonly past: ReadonlySet<Event>;
}

export class ClocksWorkload implements Workload<ServerVocabulary, Server> {
  private readonly run: RunView<ServerVocabulary, Server>;
  private readonly nodes: readonly NodeId[];
  /** The most recent events, the oldest first. */
  private recent: readonly Known[] = [];
  private broken: Broken | undefined;
  /** The writes that all servers have to receive. Set when the faults have stopped. */
  private target: VersionVector | undefined;

  constructor(run: RunView<ServerVocabulary, Server>, nodes: readonly NodeId[]) {
    this.run = run;
    this.nodes = nodes;
  }

  /** Forgets the events that a crash has undone. They were never sent, so nothing depends on them. */
  started(node: NodeId, { events }: Server): void {
    this.recent = this.recent.filter(({ event }) => event.node !== node || event.number <= events);
  }

  noted(node: NodeId, event: Event): void {
    const causes: EventId[] = [{ node, number: event.number - 1 }];
    if (event.type === "receive") causes.push(event.sent);
    const direct = this.recent.filter((known) => causes.some((id) => isSame(id, known.event)));
    const events = this.recent.map((known) => known.event);
    const past = new Set(events.filter((each) => direct.some((known) => known.past.has(each))));
    const known = { event, past: past.add(event) };
    this.broken ??= this.checkStamp(known);
    this.recent = [...this.recent.slice(-RECENT), known];
    this.broken ??= this.checkSiblings(known);
  }

  stepped(): Broken | undefined {
    return this.broken;
  }

  private checkStamp({ event, past }: Known): Broken | undefined {
    for (const { event: earlier } of this.recent) {
      const order = earlier.stamp.compare(event.stamp);
      if (order === (past.has(earlier) ? "before" : "concurrent")) continue;
      const truth = past.has(earlier) ? "happened before" : "is concurrent with";
      const text = `${nameOf(earlier)} ${truth} ${nameOf(event)}, but their stamps compare as ${order}`;
      return { invariant: ORDER.name, text };
    }
    return undefined;
  }

  private checkSiblings({ event, past }: Known): Broken | undefined {
    const { latest, siblings } = event.copy;
    const { values } = siblings;
    if (values.length > 1) this.run.mark("siblings");
    if (latest !== undefined && !values.some((write) => isSame(write, latest))) {
      this.run.mark("skewed");
    }
    const writes = this.recent.filter((known) => known.event.type === "write");
    const received = writes.filter((known) => past.has(known.event));
    for (const { event: write } of writes) {
      const isReplaced = received.some((later) => later.event !== write && later.past.has(write));
      const isSibling = past.has(write) && !isReplaced;
      if (values.some((each) => isSame(each, write)) === isSibling) continue;
      const wrong = isSibling ? "has lost" : "has kept";
      return { invariant: SIBLINGS.name, text: `${event.node} ${wrong} ${nameOf(write)}` };
    }
    return undefined;
  }

  ask(_op: number, random: Random, node: NodeId, words?: readonly string[]): ServerRequest {
    const others = this.nodes.filter((each) => each !== node);
    if (words !== undefined) return requestOf(words, others);
    if (random.chance(1, 3)) return { type: "write", value: VALUES[random.below(VALUES.length)]! };
    return { type: "send", to: others[random.below(others.length)]! };
  }

  answered(): Settled {
    return { type: "served" };
  }

  /**
   * Waits until all servers have the writes from before the faults stopped. Later writes do not count, because clients
   * keep writing.
   */
  missing(core: readonly NodeId[]): string | undefined {
    const contexts = core.map((node) => this.run.process(node)!.copy.siblings.context);
    this.target ??= contexts.reduce((all, context) => all.merge(context), VersionVector.empty);
    const { target } = this;
    if (contexts.every((context) => context.includes(target))) return undefined;
    return "a server lacks earlier writes";
  }
}

function requestOf(words: readonly string[], others: readonly NodeId[]): ServerRequest {
  const [type, argument = ""] = words;
  if (words.length === 2 && type === "write") return { type, value: argument };
  if (words.length === 2 && type === "send" && others.includes(argument)) {
    return { type, to: argument };
  }
  throw new RunError(`"${words.join(".")}" is neither write.VALUE nor send.NODE to another node`);
}

/** Names an event for an error message, such as `"n1 writes pizza" (its event 3)`. */
function nameOf(event: Event): string {
  return `"${event.node} ${stepText(event)}" (its event ${event.number})`;
}
