/**
 * The workload for the mesh. It writes to all four data types and publishes messages at random. It compares each
 * replica with the reference model and with its own earlier states, and checks the messages that it delivers.
 */

import type { Actor } from "@quorate/clocks";
import type { Broken, Invariant, NodeId, Position, Random } from "@quorate/kernel";
import type { Mark, RunView, Settled, Workload } from "@quorate/lab";
import {
  collectionOf,
  type DataType,
  hasExpired,
  type MeshNode,
  type MeshNote,
  type MeshOutput,
  type MeshRequest,
  type MeshResponse,
  type MeshVocabulary,
} from "@quorate/mesh";

import { Deliveries, DELIVERY_INVARIANTS } from "./deliveries.ts";
import { type History, intersection, lacks, MeshModel, union } from "./model.ts";

export const INVARIANTS: readonly Invariant<unknown>[] = [
  {
    name: "mesh-I1",
    sentence:
      "each value is the result of the replica's changes: none counts twice, nothing deleted returns, nothing expires early",
  },
  { name: "mesh-I2", sentence: "a member that discards a change reports that it was pruned" },
  { name: "mesh-I3", sentence: "no change is discarded while no replica lags by a third of the pruning period" },
  { name: "mesh-I4", sentence: "a write that n replicas have confirmed was on n disks" },
  { name: "mesh-I5", sentence: "a member recovers the changes that were on its disk" },
  ...DELIVERY_INVARIANTS,
];

export const MARKS: readonly Mark[] = [
  { name: "prune", text: "a replica prunes absent actors" },
  { name: "join", text: "a replica joins the state of another one" },
  { name: "rebase", text: "a replica takes the state of a conflicting generation" },
  { name: "pruned", text: "a pruned member returns as a new one" },
  { name: "sweep", text: "a replica removes expired entries" },
  { name: "replicated", text: "other replicas confirm a write" },
  { name: "missed", text: "a member skips messages that are no longer kept" },
];

/** The longest time to live. It is about the length of a fault, so that entries expire during partitions. */
const TTL_MS = 3000;
const KEYS = ["a", "b", "c", "d"];
/**
 * The workload switches to new collection names every 2^12 = 4,096 operations. The reference model keeps all writes to
 * a name, and would otherwise grow without bound.
 */
const NAME_BITS = 12;
/** A replica's values are checked after this many changes, and whenever it merges another replica's state or prunes. */
const CHECK_EVERY = 16;
/**
 * The workload samples the replicas to detect whether one lags too far. It takes this many samples within the longest
 * lag that is allowed.
 */
const SAMPLES = 8;

/** What the workload has observed of one node. */
interface Observed {
  history: History;
  digest: number;
  changes: number;
  /**
   * Whether the replica's values must be checked after this step, because it has merged another replica's state or has
   * pruned.
   */
  isCheckDue: boolean;
  hasReportedPruning: boolean;
  /** Position of the last record that the current step has persisted. */
  persisted: Position | undefined;
  unsynced: { readonly position: Position; readonly history: History }[];
  durable: History;
  /** All changes that have ever been on this node's disk, including disks that were wiped since. */
  stored: History;
}

export class MeshWorkload implements Workload<MeshVocabulary, MeshNode> {
  private readonly run: RunView<MeshVocabulary, MeshNode>;
  private readonly model: MeshModel = new MeshModel();
  private readonly deliveries: Deliveries = new Deliveries();
  private readonly nodes: Map<NodeId, Observed> = new Map();
  private readonly lagMs: number;
  /** Recent samples, the oldest first. Each holds all changes that existed anywhere in the mesh at that time. */
  private readonly samples: History[] = [];
  private hasLagged = false;
  private broken: Broken | undefined;
  /**
   * The pending requests that wait until a node's writes are replicated. Each entry has the node's last write before
   * the request, and the number of replicas that must confirm it.
   */
  private readonly waits: Map<number, { node: NodeId; actor: Actor; counter: number; replicas: number }> = new Map();
  /**
   * The goal of convergence, which is set when the faults stop. Every replica must get all changes in `history`. It
   * must also prune the actors in `ended`, which are earlier starts of members that no longer run. And it must free
   * the entries that have expired by `wallMs`.
   */
  private target: { readonly history: History; readonly ended: readonly Actor[]; readonly wallMs: number } | undefined;
  /** Returns the time of day at a node, which it uses for the expiry times of its writes. */
  private readonly wallMs: (node: NodeId) => number;

  constructor(run: RunView<MeshVocabulary, MeshNode>, pruneAfterMs: number, wallMs: (node: NodeId) => number) {
    this.wallMs = wallMs;
    this.run = run;
    this.lagMs = pruneAfterMs / 3;
    this.sample();
  }

  started(node: NodeId, { replica }: MeshNode): void {
    this.deliveries.onStart(node);
    const before = this.nodes.get(node);
    const history = this.model.historyOf(replica);
    const actor = before && lacks(history, before.durable);
    // A change is missing. Report that only if no replica has lagged too far in this simulation, because the mesh is
    // allowed to discard changes after such a lag.
    if (actor !== undefined && !this.hasLagged) this.report("mesh-I5", `${node} lost changes of ${actor}`);
    this.nodes.set(node, {
      history,
      digest: replica.digest,
      changes: 0,
      isCheckDue: true,
      hasReportedPruning: false,
      persisted: undefined,
      unsynced: [],
      durable: history,
      stored: union([history, before?.stored ?? history]),
    });
    this.detectLag();
  }

  wiped(node: NodeId): void {
    this.nodes.get(node)!.durable = new Map();
  }

  persisted(node: NodeId, _record: unknown, position: Position): void {
    const observed = this.nodes.get(node);
    if (observed !== undefined) observed.persisted = position;
  }

  durable(node: NodeId, upTo: Position): void {
    const observed = this.nodes.get(node)!;
    const synced = observed.unsynced.filter(({ position }) => position <= upTo).map(({ history }) => history);
    observed.unsynced = observed.unsynced.slice(synced.length);
    observed.durable = synced.at(-1) ?? observed.durable;
    observed.stored = union([observed.stored, ...synced]);
  }

  noted(node: NodeId, note: MeshNote): void {
    if (note.type === "swim" || note.type === "tree") return;
    if (note.type === "wrote") return this.model.onWrite(this.run.process(node)!.replica, note.change, note.request);
    if (note.type === "history")
      return void (this.broken ??= this.deliveries.onHistory(node, note.publisher, note.last));
    if (note.type === "sweep") this.model.sweptMs = Math.max(this.model.sweptMs, note.wallMs);
    if (note.type === "prune") this.model.onPrune(note.generation);
    this.nodes.get(node)!.isCheckDue = true;
    this.run.mark(note.type);
  }

  output(node: NodeId, output: MeshOutput): void {
    const { type } = output;
    this.broken ??= this.deliveries.onOutput(node, this.run.process(node), output);
    if (type === "missed") this.run.mark(type);
    if (type !== "pruned") return;
    this.nodes.get(node)!.hasReportedPruning = true;
    this.run.mark(type);
  }

  stepped(node: NodeId, { replica }: MeshNode): Broken | undefined {
    const observed = this.nodes.get(node)!;
    const hasChanged = observed.digest !== replica.digest;
    if (hasChanged || observed.isCheckDue) {
      const history = this.model.historyOf(replica);
      const actor = lacks(history, observed.history);
      const discards = `${node} discards changes of ${actor}`;
      if (actor !== undefined && !observed.hasReportedPruning) this.report("mesh-I2", discards);
      if (actor !== undefined && !this.hasLagged) this.report("mesh-I3", discards);
      const isDue = observed.isCheckDue || ++observed.changes % CHECK_EVERY === 0;
      const difference = isDue ? this.model.difference(replica) : undefined;
      if (difference !== undefined) this.report("mesh-I1", `at ${node}, ${difference}`);
      Object.assign(observed, { history, digest: replica.digest, isCheckDue: false, hasReportedPruning: false });
    }
    const { persisted: position, history } = observed;
    if (position !== undefined) observed.unsynced.push({ position, history });
    observed.persisted = undefined;
    return this.broken;
  }

  ask(op: number, random: Random, node: NodeId): MeshRequest {
    if (random.chance(1, 5)) return { type: "publish", topic: "news", data: `${op}` };
    const key = KEYS[random.below(KEYS.length)]!;
    const value = random.chance(2, 5) ? undefined : `${op}`;
    const kind = random.below(8);
    const named = (type: DataType, name = ""): string => collectionOf(type, `${name}${op >> NAME_BITS}`);
    const nowMs = Math.floor(this.wallMs(node));
    const expiresMs = random.chance(1, 4) ? nowMs + 1 + random.below(TTL_MS) : 0;
    if (kind < 2 && random.chance(1, 20)) return { type: "delete", collection: named("counter", "a"), key: "" };
    if (kind < 2) {
      // The counter "a" is deleted, "b" expires, and the others last.
      const amount = random.below(7) - 2;
      return {
        type: "increment",
        collection: named("counter", key),
        amount,
        nowMs,
        expiresMs: key === "b" ? expiresMs : 0,
      };
    }
    if (kind < 5) return { type: "write", collection: named("set"), key, value, expiresMs };
    if (kind < 6) return { type: "write", collection: named("register", key), key: "", value, expiresMs };
    if (kind < 7 && random.chance(1, 10)) return { type: "delete", collection: named("presence"), key };
    if (kind < 7) return { type: "write", collection: named("presence"), key, value, expiresMs };
    const replicas = 1 + random.below(3);
    const process = this.run.process(node);
    const actor = process?.actor ?? "";
    this.waits.set(op, { node, actor, counter: process?.replica.counterOf(actor) ?? 0, replicas });
    return { type: "replicate", replicas, timeoutMs: 500 };
  }

  abandoned(op: number): void {
    this.waits.delete(op);
  }

  answered(op: number, { type }: MeshResponse): Settled {
    const wait = this.waits.get(op);
    this.waits.delete(op);
    if (type !== "done") return { type: "refused", elsewhere: undefined };
    if (wait === undefined || this.run.process(wait.node)?.actor !== wait.actor) return { type: "served" };
    const { actor, counter, replicas } = wait;
    if (counter > 0 && replicas > 1) this.run.mark("replicated");
    const disks = [...this.nodes.values()].filter(({ stored }) => (stored.get(actor) ?? 0) >= counter);
    if (counter === 0 || disks.length >= replicas) return { type: "served" };
    const text = `${replicas} replicas have confirmed ${actor}.${counter}, which ${disks.length} have stored`;
    return { type: "broken", broken: { invariant: "mesh-I4", text } };
  }

  /**
   * Checks convergence: all members must know each other, have the changes from before the faults stopped, and have
   * pruned the actors that are no longer running.
   */
  missing(core: readonly NodeId[]): string | undefined {
    const processes = core.map((node) => this.run.process(node)!);
    const actors = processes.map(({ actor }) => actor);
    const all = union(core.map((node) => this.nodes.get(node)!.history));
    this.target ??= {
      history: all,
      wallMs: Math.min(...core.map(this.wallMs)),
      ended: [...all.keys()].filter((actor) => !actors.includes(actor)),
    };
    const target = intersection(this.target.history, all);
    for (const [at, { members, replica }] of processes.entries()) {
      const node = core[at]!;
      if (members.size !== core.length || !actors.every((actor) => members.has(actor))) {
        return `${node} has other members`;
      }
      if (replica.generation.id !== processes[0]!.replica.generation.id) return "generations differ";
      if (lacks(this.nodes.get(node)!.history, target) !== undefined) return `${node} lacks changes`;
      const actor = this.target.ended.find((ended) => replica.counterOf(ended) > 0);
      if (actor !== undefined) return `${node} has not pruned ${actor}`;
      const { wallMs } = this.target;
      if (replica.store.entries().some((entry) => hasExpired(entry, wallMs))) return `${node} keeps an expired entry`;
    }
    return this.deliveries.missing(core, actors);
  }

  private sample(): void {
    this.samples.push(union([...this.nodes.values()].map(({ history }) => history)));
    if (this.samples.length > SAMPLES) this.samples.shift();
    this.detectLag();
    if (!this.hasLagged) this.run.after(Math.ceil(this.lagMs / SAMPLES), () => this.sample());
  }

  /**
   * Sets `hasLagged` if a running replica is too far behind. That is the case if it lacks a change that already existed
   * at the oldest sample, although another running replica has it.
   */
  private detectLag(): void {
    const running = [...this.nodes].filter(([node]) => this.run.process(node) !== undefined);
    const histories = running.map(([, { history }]) => history);
    const old = intersection(this.samples[0]!, union(histories));
    this.hasLagged ||= histories.some((history) => lacks(history, old) !== undefined);
  }

  private report(invariant: string, text: string): void {
    this.broken ??= { invariant, text };
  }
}
