/**
 * The awareness protocol of y-protocols, which tells which clients are online, with their cursors and names. This state
 * is ephemeral and lives outside the document. Each client has one state and a clock that orders its updates. A null
 * state means that the client is offline.
 *
 * The caller passes the time in milliseconds, and calls {@link Awareness.tick} periodically.
 */

import { Reader } from "@quorate/kernel";

import { jsonValue, sameValue, type Value } from "../wire/any.ts";
import { written } from "../wire/encode.ts";
import { DocumentError, refusal } from "../core/errors.ts";
import { type Bytes, bytesOf } from "../wire/input.ts";
import { takeCount, takeSmall, takeText, takeUint, writeText, writeUint } from "../wire/wire.ts";

/** The local state is sent again after this time without a change. */
const RENEW_MS = 15_000;
/** Other clients are removed after this time without a message. */
const EXPIRE_MS = 30_000;
/**
 * A departed client that reconnects looks the same as a delayed echo of its old state. Two peers that echo each other's
 * updates could therefore add and remove that client forever. To stop such a loop, we accept at most this many returns
 * in a row that are less than `RETURN_MS` apart.
 */
const RETURNS = 3;
const RETURN_MS = 5000;
/** The highest clock that a receiver can decode. */
const MAX_CLOCK = 2 ** 31 - 1;

export type AwarenessState = Readonly<Record<string, Value>>;

export interface AwarenessChange {
  readonly added: readonly number[];
  /** The clients whose state was received again. `changed` lists those among them whose state differs from before. */
  readonly updated: readonly number[];
  readonly changed: readonly number[];
  readonly removed: readonly number[];
  /**
   * The clients whose received state was ignored, because its clock is not newer than the known one.
   *
   * Usually another peer has just relayed an old state. If the client sent the state itself, its clock is behind,
   * because it has reloaded its page before we noticed that it had left. Its old state then stays visible.
   *
   * A server can fix that at once: call `remove([client], now)`, and send the client `encode([client])`. The client
   * answers with a higher clock.
   */
  readonly ignored: readonly number[];
}

interface Meta {
  readonly clock: number;
  readonly at: number;
  /** Set if the client has left and then reconnected without a newer clock, for example after a page reload. */
  readonly reconnect?: Reconnect | undefined;
}

interface Reconnect {
  /**
   * The minimum clock to use when we forward the client's state. Our peers remember the clock with which the client
   * left, and would ignore a state that is not newer.
   */
  readonly clock: number;
  readonly at: number;
  /** Number of returns in quick succession. */
  readonly count: number;
}

interface Entry {
  readonly client: number;
  readonly clock: number;
  readonly state: AwarenessState | null;
}

export interface AwarenessOptions {
  readonly client: number;
  /** Maximum number of clients. Updates beyond it are rejected. Default: 10,000. */
  readonly maxClients?: number;
}

export class Awareness {
  readonly client: number;
  private readonly maxClients: number;
  private readonly known = new Map<number, AwarenessState>();
  private readonly metas = new Map<number, Meta>();

  constructor({ client, maxClients = 10_000 }: AwarenessOptions) {
    this.client = client;
    this.maxClients = maxClients;
  }

  /** The states of all clients that are online. */
  get states(): ReadonlyMap<number, AwarenessState> {
    return this.known;
  }

  /**
   * Sets the local state, or null to go offline. The caller then sends {@link encode} of the clients in the result.
   * @throws DocumentError `unsupported-value` for a state that JSON cannot represent.
   */
  show(state: AwarenessState | null, now: number): AwarenessChange {
    const before = this.known.get(this.client);
    const copy = jsonValue(state) as AwarenessState | null;
    // The first clock is 1: y-protocols ignores states with clock 0.
    const clock = (this.metas.get(this.client)?.clock ?? 0) + 1;
    this.put({ client: this.client, clock, state: copy }, now);
    const own = [this.client];
    if (state === null) return { ...NOTHING, removed: before === undefined ? [] : own };
    if (before === undefined) return { ...NOTHING, added: own };
    return { ...NOTHING, updated: own, changed: sameValue(before, state) ? [] : own };
  }

  /** Encodes an update with the states of these clients; by default, of all that are online. */
  encode(clients: readonly number[] = [...this.known.keys()]): Uint8Array {
    const told = clients.filter((client) => this.metas.has(client));
    return written((writer) => {
      writeUint(writer, told.length);
      for (const client of told) {
        writeUint(writer, client);
        writeUint(writer, sentClock(this.metas.get(client)!));
        writeText(writer, JSON.stringify(this.known.get(client) ?? null));
      }
    });
  }

  /**
   * Applies a received update. A client that has left and announces itself again under the same id is shown at once,
   * even if its clock has started anew. Such an announcement is an update with only that client's state.
   *
   * @throws DocumentError `malformed`, `too-large`; the states are then unchanged.
   */
  apply(update: Bytes, now: number): AwarenessChange {
    const entries = decodeEntries(bytesOf(update));
    const newClients = entries.filter(({ client }) => !this.metas.has(client)).length;
    if (this.metas.size + newClients > this.maxClients) {
      throw new DocumentError("too-large", `more than ${this.maxClients} clients`);
    }
    const change: MutableChange = { added: [], updated: [], changed: [], removed: [], ignored: [] };
    for (const entry of entries) {
      if (entry.client === this.client) this.receiveOwn(entry, now, change);
      else if (entries.length === 1 && this.acceptReturn(entry, now)) change.added.push(entry.client);
      else this.receive(entry, now, change);
    }
    return change;
  }

  /**
   * Handles a received entry about our own client. If another client reports us as offline, or has our state from
   * before a page reload, we publish our state again with a higher clock.
   */
  private receiveOwn({ clock, state }: Entry, now: number, change: MutableChange): void {
    const { client } = this;
    const own = this.known.get(client) ?? null;
    const current = this.metas.get(client)?.clock ?? 0;
    if (clock < current || (clock === current && sameValue(own, state))) return;
    if (own === null && state === null) return this.put({ client, clock, state }, now);
    this.put({ client, clock: clock + 1, state: own }, now);
    change.updated.push(client);
  }

  /** Shows a departed client again although its clock is not newer, and returns whether it did so. */
  private acceptReturn(entry: Entry, now: number): boolean {
    const { client, clock, state } = entry;
    const meta = this.metas.get(client);
    if (state === null || meta === undefined || clock > meta.clock || this.known.has(client)) return false;
    const { reconnect } = meta;
    const count = reconnect !== undefined && now - reconnect.at < RETURN_MS ? reconnect.count + 1 : 1;
    if (count > RETURNS || sentClock(meta) >= MAX_CLOCK) return false;
    this.known.set(client, state);
    this.metas.set(client, { clock, at: now, reconnect: { clock: sentClock(meta) + 1, at: now, count } });
    return true;
  }

  private receive(entry: Entry, now: number, change: MutableChange): void {
    const { client, clock, state } = entry;
    const meta = this.metas.get(client);
    const before = this.known.get(client);
    const current = meta?.clock ?? 0;
    const isGone = current === clock && state === null && before !== undefined;
    if (clock <= current && !isGone && !(meta === undefined && clock === 0)) {
      if (state !== null && !sameValue(before, state)) change.ignored.push(client);
      return;
    }
    this.put(entry, now);
    if (state === null) {
      if (before !== undefined) change.removed.push(client);
    } else if (before === undefined) change.added.push(client);
    else {
      change.updated.push(client);
      if (!sameValue(before, state)) change.changed.push(client);
    }
  }

  /**
   * Marks other clients as offline, as a server does when their connection closes. Their clocks are not incremented,
   * because a client does not know about this call: its next state would carry the incremented clock, and be ignored as
   * not newer.
   */
  remove(clients: readonly number[], now: number): AwarenessChange {
    const removed = clients.filter((client) => this.known.has(client));
    for (const client of removed) {
      const { clock } = this.metas.get(client)!;
      this.put({ client, clock: client === this.client ? clock + 1 : clock, state: null }, now);
    }
    return { ...NOTHING, removed };
  }

  /**
   * Renews the local state and removes clients that no longer send theirs. Call it every few
   * seconds and send the result.
   */
  tick(now: number): AwarenessChange {
    const own = this.known.get(this.client);
    const meta = this.metas.get(this.client);
    const isDue = own !== undefined && meta !== undefined && now - meta.at >= RENEW_MS;
    const renewed = isDue ? this.show(own, now).updated : [];
    const removed: number[] = [];
    for (const [client, { at }] of this.metas) {
      if (client === this.client || now - at < EXPIRE_MS) continue;
      if (this.known.delete(client)) removed.push(client);
      // After twice the expiry time, forget the client's clock as well.
      else if (now - at >= 2 * EXPIRE_MS) this.metas.delete(client);
    }
    return { ...NOTHING, updated: renewed, removed };
  }

  private put({ client, clock, state }: Entry, now: number): void {
    if (state === null) this.known.delete(client);
    else this.known.set(client, state);
    this.metas.set(client, { clock, at: now, reconnect: this.metas.get(client)?.reconnect });
  }
}

function sentClock({ clock, reconnect }: Meta): number {
  return Math.max(clock, reconnect?.clock ?? 0);
}

const NOTHING: AwarenessChange = { added: [], updated: [], changed: [], removed: [], ignored: [] };

type MutableChange = { readonly [Kind in keyof AwarenessChange]: number[] };

function decodeEntries(update: Uint8Array): readonly Entry[] {
  const reader = new Reader(update);
  try {
    const entries: Entry[] = [];
    for (let left = takeCount(reader); left > 0; left--) {
      const client = takeUint(reader);
      const clock = takeSmall(reader);
      entries.push({ client, clock, state: stateOf(takeText(reader)) });
    }
    if (reader.left > 0) throw new DocumentError("malformed", "bytes after the update");
    return entries;
  } catch (error) {
    throw refusal(error);
  }
}

function stateOf(text: string): AwarenessState | null {
  try {
    const state: unknown = JSON.parse(text);
    if (typeof state === "object" && !Array.isArray(state)) return state as AwarenessState | null;
  } catch {
    // Invalid JSON gets the same error as any other invalid state, below.
  }
  throw new DocumentError("malformed", "an awareness state must be a JSON object or null");
}
