/**
 * Connects a service's simulated clients to the simulator. It also checks two guarantees that every service gives: all
 * replicas have the same state at the same log index, and no node shows an older state than it has shown before.
 */

import { SimulatedValueDisk } from "@quorate/consensus";
import { BoundedMap, type Broken, invariant, type NodeId, Random } from "@quorate/kernel";
import type { Mark, RunView, Workload } from "@quorate/lab";

import { Connections } from "./connections.ts";
import type { ServiceNode } from "./service-node.ts";
import type { AnyMachine, Guarantee, ServiceRun, ServiceWorkload, SimulatedService } from "./service.ts";
import type { NodeVocabulary, Packet } from "./vocabulary.ts";

export const EQUAL_REPLICAS: Guarantee = {
  name: "equal-replicas",
  sentence: "replicas that have applied the same entries have the same state",
};

export const MONOTONIC_MEMBERS: Guarantee = {
  name: "monotonic-members",
  sentence: "a member never offers its clients an older state than before, not even after a restart",
};

export const SHARED_COPIES: Guarantee = {
  name: "shared-copies",
  sentence: "a member that has a good copy of a value gives it to a member whose copy is damaged",
};

export const COMMON_MARKS: readonly Mark[] = [
  { name: "reset", text: "a client's connection is reset" },
  { name: "restored", text: "a replica installs a snapshot" },
];

/** Replicas are compared only at every n-th index, because computing a digest may read the whole state. */
const DIGEST_EVERY = 16;

/**
 * Matches the fault messages of a replica that cannot apply a command because a stored value is lost. Such a replica
 * has to wait for a snapshot or for another member's copy.
 */
const LACKS_VALUE = /^the state is incomplete|^entry \d+ needs/;

type Setup = Pick<ServiceRun<AnyMachine, unknown, unknown>, "nodes" | "settings" | "bug">;

export class ClusterWorkload implements Workload<NodeVocabulary, ServiceNode> {
  readonly service: ServiceWorkload<AnyMachine, unknown, unknown>;
  readonly disks: ReadonlyMap<NodeId, SimulatedValueDisk>;
  /** Whether any value was damaged. */
  private isDamaged = false;
  private readonly damagePermille: number;
  private readonly checksSharedCopies: boolean;
  private readonly view: RunView<NodeVocabulary, ServiceNode>;
  private readonly nodes: readonly NodeId[];
  private readonly connections: Connections;
  /**
   * For each log index, the first state checksum that any node computed there. `compared` holds the last index at which
   * each node was checked.
   */
  private readonly digests = new BoundedMap<number, number>(1000);
  private readonly compared = new Map<NodeId, number>();
  /**
   * For each node, the highest applied log index at which it has been ready to serve local reads. This survives the
   * node's restarts, so that a step back in time is detected.
   */
  private readonly servedIndexes = new Map<NodeId, number>();
  /** The highest index that any node applied while faults were still being injected. */
  private applied = 0;
  /** A violation that `sent` has found. It is reported when the sender's step ends. */
  private pendingViolation: Broken | undefined;

  constructor(
    service: SimulatedService<AnyMachine, unknown, unknown>,
    setup: Setup,
    view: RunView<NodeVocabulary, ServiceNode>,
  ) {
    this.view = view;
    this.nodes = setup.nodes;
    this.disks = new Map(setup.nodes.map((node, index) => [node, new SimulatedValueDisk(new Random(index))]));
    this.damagePermille = setup.settings["damagePermille"]!;
    this.checksSharedCopies = service.checksSharedCopies === true;
    this.connections = new Connections(view);
    this.service = service.open({
      ...setup,
      get now() {
        return view.now;
      },
      after: (ms, task) => view.after(ms, task),
      connect: (node, handler) => this.connections.connect(node, handler),
      host: (node) => view.process(node)?.host,
      served: () => view.settle({ type: "served" }),
      violated(guarantee, text) {
        const isDeclared = service.guarantees.some(({ name }) => name === guarantee);
        invariant(isDeclared, `${guarantee} must be a guarantee of ${service.name}: ${text}`);
        view.settle({ type: "broken", broken: { invariant: guarantee, text } });
      },
      mark: (name) => view.mark(name),
    });
  }

  ask(op: number, random: Random, node: NodeId, words?: readonly string[]): undefined {
    if (words === undefined) {
      this.connections.onOperation(random.fork(0));
      if (this.connections.hasFaults && this.nodes.length >= 3) this.mayDamage();
    }
    this.service.operate(op, random, node, words);
  }

  /**
   * At random, damages a different value on every member at once. Some members then scrub their disks right away, and
   * the others run into the damage later.
   */
  private mayDamage(): void {
    const { nodes, disks } = this;
    const { random } = disks.get(nodes[0]!)!;
    if (!random.chance(this.damagePermille, 1000)) return;
    if (SimulatedValueDisk.damageAll([...disks.values()])) this.isDamaged = true;
    for (const node of nodes) if (random.chance(1, 4)) this.scrub(node);
  }

  /** Verifies all values on a node, as its scrub does. Returns how many are still waiting to be repaired. */
  private scrub(node: NodeId): number {
    const values = this.view.process(node)?.replica.machine.values;
    if (values === undefined) return 0;
    for (const ref of values.live.after(0, Infinity)) values.verify(ref);
    return [...values.lost.all.values()].filter(({ status }) => status !== "obsolete").length;
  }

  answered(): never {
    invariant(false, "a gateway responds only on connections");
  }

  output(_node: NodeId, packet: Packet): void {
    this.connections.toClient(packet);
  }

  /**
   * Checks that a node tells a peer "I have no copy of this value" only if that is true. The simulated clients cannot
   * detect a false answer: they just get the error for a damaged value, which is also correct while the good copies are
   * unreachable.
   */
  sent(from: NodeId, to: NodeId, message: NodeVocabulary["Message"]): void {
    if (!this.checksSharedCopies || message.type !== "valuePart" || message.part !== undefined) return;
    const { machine, fault } = this.view.process(from)!.replica;
    const { values } = machine;
    if (values === undefined || fault !== "") return;
    const intact = [...values.live.after(0, Infinity)].filter((ref) => !values.lost.all.has(ref));
    for (const { id, label } of machine.nameValues?.(new Set(intact)).values() ?? []) {
      if (id !== message.id) continue;
      const text = `${from} tells ${to} that it has no copy of ${label}, although it has one`;
      this.pendingViolation = { invariant: SHARED_COPIES.name, text };
    }
  }

  noted(_node: NodeId, note: NodeVocabulary["Note"]): void {
    if (note.type === "restored") this.view.mark("restored");
  }

  stopped(node: NodeId): void {
    this.disks.get(node)!.cutPower();
    this.connections.onCrash(node);
    this.compared.delete(node);
  }

  stepped(node: NodeId, { host, replica: { applied, fault, execution } }: ServiceNode): Broken | undefined {
    if (this.pendingViolation !== undefined) return this.pendingViolation;
    // Do not check a replica that has lost stored values, provided that the simulator caused the loss. It does so by
    // damaging values, or by restoring an old disk whose log refers to values that were deleted since. Such a replica
    // may have applied half of a command, but it never serves clients.
    const hasLost = (host.machine.values?.damage ?? "") !== "" || LACKS_VALUE.test(fault);
    if (hasLost && (this.isDamaged || this.view.isRestored(node))) return undefined;
    this.service.stepped?.(host);
    // Report a replica's fault as a violation at once. The replica would soon repair itself by fetching a snapshot,
    // which would hide that it had diverged.
    if (fault !== "") return { invariant: EQUAL_REPLICAS.name, text: `${node}: ${fault}` };
    const regress = host.group.hasCaughtUp ? this.checkMonotonic(node, applied) : undefined;
    if (regress !== undefined) return regress;
    if (this.connections.hasFaults) this.applied = Math.max(this.applied, applied);
    // A replica may pause in the middle of the entry at `applied`, for example while it fetches a damaged value. Its
    // state then holds only some of the entry's commands, so it is comparable only once the entry is finished.
    if (execution.isUnfinished) return undefined;
    if (applied % DIGEST_EVERY !== 0 || this.compared.get(node) === applied) return undefined;
    this.compared.set(node, applied);
    const digest = host.machine.digest();
    if (!this.digests.has(applied)) this.digests.set(applied, digest);
    if (this.digests.get(applied) === digest) return undefined;
    const text = `the state of ${node} at index ${applied} differs from that of another replica`;
    return { invariant: EQUAL_REPLICAS.name, text };
  }

  private checkMonotonic(node: NodeId, index: number): Broken | undefined {
    const before = this.servedIndexes.get(node) ?? 0;
    this.servedIndexes.set(node, index);
    if (index >= before) return undefined;
    const text = `${node} serves the state at index ${index}, after it has served that at ${before}`;
    return { invariant: MONOTONIC_MEMBERS.name, text };
  }

  /** Returns the nodes that think they are the leader, with the highest term first. */
  leaders(): readonly NodeId[] {
    const log = (node: NodeId) => this.view.process(node)?.replica.log;
    return this.nodes.filter((node) => log(node)?.role === "leader").toSorted((a, b) => log(b)!.term - log(a)!.term);
  }

  leaseHolders(): readonly NodeId[] {
    return this.leaders();
  }

  missing(core: readonly NodeId[]): string | undefined {
    this.connections.hasFaults = false;
    const ofService = this.service.missing?.(core);
    if (!this.leaders().some((node) => core.includes(node))) return "there is no leader";
    const faulty = core.find((node) => this.view.process(node)?.replica.fault);
    if (faulty !== undefined) return `${faulty} has not replaced its damaged state`;
    const damaged = this.isDamaged ? core.find((node) => this.scrub(node) > 0) : undefined;
    if (damaged !== undefined) return `${damaged} has not repaired its damaged values`;
    const late = core.find((node) => (this.view.process(node)?.replica.applied ?? -1) < this.applied);
    return late === undefined ? ofService : `${late} has not applied index ${this.applied}`;
  }

  ended(): void {
    this.service.ended?.();
  }
}
