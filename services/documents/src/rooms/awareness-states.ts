/**
 * A document's awareness states: each client's cursor and name, with a clock. They are not replicated through the log,
 * and are lost when all clients have left.
 *
 * The clocks follow y-protocols, so that clients accept what this node forwards. A received state wins if its clock is
 * higher, or if the clock is equal and the state is null. Removing a client does not increase its clock, because the
 * client's own next state would then be ignored.
 */

import { bytes, type Codec, encode, list, MalformedInput, Reader, struct, uint } from "@quorate/kernel";

interface ClientState {
  readonly client: number;
  readonly clock: number;
  /** The client's state as JSON text in UTF-8. It is `null` for a client that has left. */
  readonly state: Uint8Array;
}

const MAX_CLOCK = 2 ** 31 - 1;

const stateCodec: Codec<ClientState> = struct<ClientState>({ client: uint, clock: uint, state: bytes });
const updateCodec: Codec<readonly ClientState[]> = list(stateCodec);

const ABSENT: Uint8Array = Buffer.from("null");
/**
 * A state expires after this long without renewal. Clients renew their states every 15 s, and consider each other gone
 * after 30 s.
 */
const EXPIRE_MS = 40_000;
/**
 * The clocks of departed clients are kept until a document has this many entries. y-protocols never forgets a clock, so
 * a client that returns under its old id must be told which clock it has to exceed.
 */
const REMEMBERED = 1000;
/** Maximum number of clients of a document, and maximum bytes of one state. */
const CLIENTS = 10_000;
const STATE_BYTES = 64 << 10;
/**
 * Maximum total size of a document's awareness states. It is limited because they are sent to other nodes in one
 * message.
 */
const TOTAL_BYTES = 16 << 20;

interface Entry<Owner> extends ClientState {
  /** Where the state came from: a local connection, or another node. */
  readonly owner: Owner;
  readonly atMs: number;
}

/** Reads an awareness update. @throws MalformedInput */
export function readStates(update: Uint8Array): readonly ClientState[] {
  // Limit the count before decoding, because many empty states would exhaust memory. The limit is generous, since a
  // client may repeat everyone else's states.
  if (uint.read(new Reader(update)) > 2 * CLIENTS) {
    throw new MalformedInput(`an awareness update has more than ${2 * CLIENTS} states`);
  }
  return updateCodec.read(new Reader(update));
}

/**
 * Encodes an awareness update that removes a client's state, using that client's current clock. If the client itself
 * receives this update, it sends its state again with a higher clock.
 */
export function removalOf({ client, clock }: Pick<ClientState, "client" | "clock">): Uint8Array {
  return encode(updateCodec, [{ client, clock, state: ABSENT }]);
}

export class AwarenessStates<Owner> {
  private readonly entries = new Map<number, Entry<Owner>>();
  /** Number of clients that currently have a state. */
  count = 0;
  /** Bytes of all states. */
  private bytes = 0;

  /** Whether the client has, or had, a state. */
  knows(client: number): boolean {
    return this.entries.has(client);
  }

  /** Whether the client has a state. */
  has(client: number): boolean {
    return !isAbsent(this.entries.get(client)?.state ?? ABSENT);
  }

  get(client: number): ClientState | undefined {
    return this.entries.get(client);
  }

  /** Returns the clients that have a state and belong to `owner`, or to any owner if none is given. */
  present(owner?: Owner): readonly number[] {
    const all = [...this.entries.values()].filter(({ state }) => !isAbsent(state));
    const own = owner === undefined ? all : all.filter((each) => each.owner === owner);
    return own.map(({ client }) => client);
  }

  /**
   * Merges received awareness states, and returns the clients whose state is new. A state is dropped if it is too long
   * or the document's limits are reached. Its client is then invisible to others, but can still edit.
   * @param own - The id of the client on the `owner` connection. For any other id, that connection only echoes a state
   *   that it has received.
   * @throws MalformedInput for a state that is not JSON.
   */
  apply(
    states: readonly ClientState[],
    { owner, own, nowMs }: { readonly owner: Owner; readonly own?: number; readonly nowMs: number },
  ): readonly number[] {
    const changed: number[] = [];
    for (const { client, clock, state } of states) {
      // Skip a clock that is too high. Clients read clocks of 31 bits, and must be able to answer with the next one.
      if (clock >= MAX_CLOCK || state.length > STATE_BYTES) continue;
      const known = this.entries.get(client);
      const isRemoved = known?.clock === clock && isAbsent(state) && !isAbsent(known.state);
      if (known !== undefined && clock <= known.clock && !isRemoved) {
        // The state is not new, but record that it belongs to this connection. Clients echo each other's states, so we
        // may have received it from another connection first.
        if (client === own && known.owner !== owner) this.set({ ...known, owner });
        continue;
      }
      checkState(state);
      const added = state.length - (known?.state.length ?? 0);
      if (known === undefined && this.entries.size >= CLIENTS) continue;
      if (added > 0 && this.bytes + added > TOTAL_BYTES) continue;
      // Copy the state. A `Buffer`'s `slice` would be a view that keeps the whole received message in memory.
      this.set({ client, clock, state: new Uint8Array(state), owner, atMs: nowMs });
      changed.push(client);
    }
    return changed;
  }

  ownerOf(client: number): Owner | undefined {
    return this.entries.get(client)?.owner;
  }

  encode(clients: readonly number[]): Uint8Array {
    return encode(
      updateCodec,
      clients.flatMap((client) => this.entries.get(client) ?? []),
    );
  }

  /** Removes the states of a connection or node that has gone, and returns their client ids. */
  remove(owner: Owner, nowMs: number): readonly number[] {
    const gone = this.present(owner);
    for (const client of gone) this.clear(client, nowMs);
    return gone;
  }

  /** Removes the states that were not renewed in time, and returns their client ids. */
  expire(nowMs: number): readonly number[] {
    const expired: number[] = [];
    for (const { client, state, atMs } of this.entries.values()) {
      if (nowMs - atMs < EXPIRE_MS) continue;
      if (isAbsent(state)) {
        if (this.entries.size <= REMEMBERED) continue;
        this.bytes -= state.length;
        this.entries.delete(client);
      } else {
        this.clear(client, nowMs);
        expired.push(client);
      }
    }
    return expired;
  }

  private clear(client: number, atMs: number): void {
    this.set({ ...this.entries.get(client)!, state: ABSENT, atMs });
  }

  private set(entry: Entry<Owner>): void {
    const known = this.entries.get(entry.client)?.state;
    this.count += Number(known === undefined || isAbsent(known)) - Number(isAbsent(entry.state));
    this.bytes += entry.state.length - (known?.length ?? 0);
    this.entries.set(entry.client, entry);
  }
}

function isAbsent(state: Uint8Array): boolean {
  return state.length === 4 && state[0] === ABSENT[0];
}

/**
 * Throws unless a state is a JSON object or null. Forwarding invalid JSON would make the clients that receive it fail.
 */
function checkState(state: Uint8Array): void {
  try {
    const value: unknown = JSON.parse(Buffer.from(state).toString("utf8"));
    if (typeof value === "object" && !Array.isArray(value)) return;
  } catch {
    // Invalid JSON gets the same error as any other invalid state, below.
  }
  throw new MalformedInput("an awareness state must be a JSON object or null");
}
