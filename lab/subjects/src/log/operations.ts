/**
 * Creates the clients' requests to an ordered log, and checks the responses. The log holds a small key-value store: a
 * proposal writes a key, and a read returns the key's value as of the log index in its response.
 *
 * Every response contains a log index, so linearizability can be checked without a search. An operation must come later
 * in the log than all operations that were answered before it was requested.
 */

import type { Entry, LogRequest, LogResponse } from "@quorate/consensus";
import { BoundedMap, type Broken, invariant, type NodeId, type Random } from "@quorate/kernel";
import { RunError, type RunView, type Settled } from "@quorate/lab";
import { Recorder, type Token } from "@quorate/lab/judge";

import type { BoundedHistory } from "../bounded-history.ts";

/** The parts of `RunView` that this file needs. They do not depend on the protocol's types. */
type OperationsView = Pick<RunView, "now" | "mark" | "wantsHistory">;

const KEYS = 4;
/**
 * The checker remembers this many rejected proposals, to verify that none of them is committed later. That is enough,
 * because a log never holds this many entries at once.
 */
const REFUSED = 1 << 15;

type Kind = "write" | "read" | "leaseRead" | "transfer" | "replace";

interface Pending {
  readonly kind: Kind;
  readonly node: NodeId;
  readonly key: number;
  /** The written bytes, which are unique to this operation. */
  readonly data: Uint8Array | undefined;
  /** The highest log index of any operation that was answered before this one was requested. */
  readonly floor: number;
  readonly token: Token | undefined;
}

export class Operations {
  private readonly simulation: OperationsView;
  private readonly nodes: readonly NodeId[];
  private readonly leases: boolean;
  /** The voters to which clients try to reconfigure the cluster, or `undefined` if the initial voters stay. */
  private readonly successors: readonly NodeId[] | undefined;
  private readonly pending: Map<number, Pending> = new Map();
  /** The numbers of the writes that were definitely rejected. None of them may ever be committed. */
  private readonly refused: BoundedMap<number, true> = new BoundedMap(REFUSED);
  /** Committed values by key. Kept only if a history is recorded, since it grows without limit. */
  private readonly versions: Map<string, { readonly index: number; readonly value: string }[]> = new Map();
  private readonly recorder: Recorder | undefined;
  private floor = 0;

  constructor(simulation: OperationsView, nodes: readonly NodeId[], leases: boolean, successors?: readonly NodeId[]) {
    this.successors = successors;
    this.simulation = simulation;
    this.nodes = nodes;
    this.leases = leases;
    if (simulation.wantsHistory) this.recorder = new Recorder();
  }

  /** @param words - `["write", "pizza"]` asks for a write with that caption. Without words, the request is random. */
  ask(op: number, random: Random, node: NodeId, words?: readonly string[]): LogRequest {
    const key = random.below(KEYS);
    if (words !== undefined) return this.write(op, node, key, captionOf(words));
    const draw = random.below(100);
    if (draw < 3) {
      const to = random.chance(1, 2) ? undefined : this.nodes[random.below(this.nodes.length)]!;
      this.begin(op, "transfer", node, key, undefined);
      return { type: "transfer", to };
    }
    if (this.successors !== undefined && draw >= 95) {
      this.begin(op, "replace", node, key, undefined);
      const change = { type: "replace", voters: this.successors } as const;
      return { type: "reconfigure", changes: [change], basedOn: undefined };
    }
    if (draw < 40) {
      const lease = this.leases && random.chance(1, 2);
      this.begin(op, lease ? "leaseRead" : "read", node, key, undefined);
      return { type: "read", level: lease ? "lease" : "linearizable" };
    }
    return this.write(op, node, key, "");
  }

  private write(op: number, node: NodeId, key: number, caption: string): LogRequest {
    const data = writeOf(key, op, caption);
    this.begin(op, "write", node, key, data);
    return { type: "propose", data };
  }

  private begin(op: number, kind: Kind, node: NodeId, key: number, data: Uint8Array | undefined): void {
    const token = this.invoke(op, kind, key);
    this.pending.set(op, { kind, node, key, data, floor: this.floor, token });
  }

  private invoke(op: number, kind: Kind, key: number): Token | undefined {
    if (this.recorder === undefined || kind === "transfer" || kind === "replace") return undefined;
    const request =
      kind === "write"
        ? ({ type: "put", key: `k${key}`, value: `${op}` } as const)
        : ({ type: "get", key: `k${key}` } as const);
    return this.recorder.invoke(`c${op}`, request, this.simulation.now);
  }

  /** Called when an entry is committed for the first time. Checks that its write was not rejected earlier. */
  committed(index: number, { kind, data }: Entry): Broken | undefined {
    if (kind !== "command" || data.length === 0) return undefined;
    const op = opOf(data);
    if (this.refused.has(op)) {
      const text = `${textOf(data)} is committed at ${index}, but was definitely rejected`;
      return { invariant: "log-L4", text };
    }
    if (this.recorder === undefined) return undefined;
    const key = `k${data[1]! - ZERO}`;
    const versions = this.versions.get(key) ?? [];
    this.versions.set(key, versions);
    versions.push({ index, value: `${op}` });
    return undefined;
  }

  answered(op: number, response: LogResponse, log: BoundedHistory<Entry>): Settled {
    const asked = this.pending.get(op);
    invariant(asked !== undefined, "a response must belong to a request");
    this.pending.delete(op);
    switch (response.type) {
      case "committed":
        return this.wrote(asked, response.index, log);
      case "readable":
        return this.read(asked, response.index);
      case "transferred":
        this.simulation.mark("transferred");
        return { type: "served" };
      case "reconfigured":
        return { type: "served" };
      case "rejected": {
        const { definite, leader, reason } = response;
        if (reason === "overloaded") this.simulation.mark("overloaded");
        if (definite && asked.data !== undefined) this.refused.set(op, true);
        if (definite) this.fail(asked);
        else this.lose(asked);
        return { type: "refused", elsewhere: leader };
      }
      default:
        return { type: "refused", elsewhere: undefined };
    }
  }

  private wrote(asked: Pending, index: number, log: BoundedHistory<Entry>): Settled {
    if (!log.hasForgotten(index) && log.at(index)?.data !== asked.data) {
      const text = `${asked.node} reports that ${textOf(asked.data)} is committed at ${index}, where another entry is`;
      return { type: "broken", broken: { invariant: "log-L2", text } };
    }
    if (asked.token !== undefined) this.recorder?.complete(asked.token, this.simulation.now);
    this.floor = Math.max(this.floor, index);
    return { type: "served" };
  }

  private read(asked: Pending, index: number): Settled {
    this.simulation.mark(asked.kind === "leaseRead" ? "lease-read" : "read");
    if (asked.token !== undefined) {
      const value = this.valueAt(`k${asked.key}`, index);
      this.recorder?.complete(asked.token, this.simulation.now, { value });
    }
    if (index < asked.floor) {
      const text = `${asked.node} lets a read see entries up to ${index}, but ${asked.floor} was answered before the read was requested`;
      return { type: "broken", broken: { invariant: "log-L3", text } };
    }
    this.floor = Math.max(this.floor, index);
    return { type: "served" };
  }

  private valueAt(key: string, index: number): string | null {
    const versions = this.versions.get(key) ?? [];
    return versions.findLast((version) => version.index <= index)?.value ?? null;
  }

  abandoned(op: number): void {
    const asked = this.pending.get(op);
    if (asked === undefined) return;
    this.pending.delete(op);
    this.lose(asked);
  }

  private lose({ kind, token }: Pending): void {
    if (kind === "write") this.simulation.mark("outcome-unknown");
    if (token !== undefined) this.recorder?.info(token);
  }

  private fail({ token }: Pending): void {
    if (token !== undefined) this.recorder?.fail(token, this.simulation.now);
  }

  history(): string {
    return this.recorder?.text() ?? "";
  }
}

const ZERO = 0x30;
const EQUALS = 0x3d;

const SPACE = 0x20;

function captionOf(words: readonly string[]): string {
  const [verb, caption = ""] = words;
  if (verb === "write" && words.length === 2 && /^\w+$/.test(caption)) return caption;
  throw new RunError(`"${words.join(".")}" must be "write" and one word, as in write.pizza`);
}

/**
 * Encodes a write as text such as `k2=17`, which means that operation 17 writes its own number to key 2. A caption
 * follows after a space, and only serves people who watch the run.
 */
function writeOf(key: number, op: number, caption: string): Uint8Array {
  const value = caption === "" ? `${op}` : `${op} ${caption}`;
  const data = new Uint8Array(3 + value.length);
  data[0] = 0x6b;
  data[1] = ZERO + key;
  data[2] = EQUALS;
  for (let i = 0; i < value.length; i++) data[3 + i] = value.charCodeAt(i);
  return data;
}

/** Returns the number of the operation that wrote these bytes. */
function opOf(data: Uint8Array): number {
  let op = 0;
  for (let i = 3; i < data.length && data[i] !== SPACE; i++) op = op * 10 + data[i]! - ZERO;
  return op;
}

function textOf(data: Uint8Array | undefined): string {
  return data === undefined ? "a read" : String.fromCharCode(...data);
}
