/**
 * The awareness states of a document: for each client its cursor and name, with a clock. Not replicated by the log, and
 * lost when all clients have gone.
 *
 * The clocks follow y-protocols, so that clients accept what this node passes on: a state counts if its clock is
 * higher, or equal and the state is null. A client that is removed keeps its clock: with a higher one, the client's own
 * next state would be ignored.
 */

import {
  bytes,
  type Codec,
  encode,
  list,
  MalformedInput,
  Reader,
  struct,
  uint,
} from "@quorate/kernel";

interface ClientState {
  readonly client: number;
  readonly clock: number;
  /** JSON. */
  readonly state: Uint8Array;
}

const MAX_CLOCK = 2 ** 31 - 1;

const stateCodec: Codec<ClientState> = struct<ClientState>({
  client: uint,
  clock: uint,
  state: bytes,
});
const updateCodec: Codec<readonly ClientState[]> = list(stateCodec);

const ABSENT: Uint8Array = Buffer.from("null");
/** Clients renew their states every 15 s, and count as gone after 30 s. */
const EXPIRE_MS = 40_000;
/** Maximum number of clients of a document, and maximum bytes of one state. */
const CLIENTS = 10_000;
const STATE_BYTES = 64 << 10;
/** Of all states together: another node receives them in one message. */
const TOTAL_BYTES = 16 << 20;

interface Entry<Owner> extends ClientState {
  /** The connection, or the other node, from which the state comes. */
  readonly owner: Owner;
  readonly atMs: number;
}

/** Reads an awareness update. @throws MalformedInput */
export function readStates(update: Uint8Array): readonly ClientState[] {
  // Many empty states would exhaust the memory. A client may repeat those of all others.
  if (uint.read(new Reader(update)) > 2 * CLIENTS) {
    throw new MalformedInput(`an awareness update has more than ${2 * CLIENTS} states`);
  }
  return updateCodec.read(new Reader(update));
}

/** Encodes the removal of a client's state at the client's own clock: the client answers with a higher one. */
export function removalOf({ client, clock }: Pick<ClientState, "client" | "clock">): Uint8Array {
  return encode(updateCodec, [{ client, clock, state: ABSENT }]);
}

export class Presence<Owner> {
  private readonly entries = new Map<number, Entry<Owner>>();
  /** Clients with a state. */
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

  /** Clients with a state, by default of all owners. */
  present(owner?: Owner): readonly number[] {
    const all = [...this.entries.values()].filter(({ state }) => !isAbsent(state));
    const own = owner === undefined ? all : all.filter((each) => each.owner === owner);
    return own.map(({ client }) => client);
  }

  /**
   * Merges received states. Returns the clients with a new one. Beyond the limits of a document, further clients stay
   * invisible, as do those with a state that is too long: they can edit nevertheless.
   *
   * @param own - The client behind the owner: others only repeat its states.
   * @throws MalformedInput for a state that is not JSON.
   */
  apply(
    states: readonly ClientState[],
    { owner, own, nowMs }: { readonly owner: Owner; readonly own?: number; readonly nowMs: number },
  ): readonly number[] {
    const changed: number[] = [];
    for (const { client, clock, state } of states) {
      // Clients read clocks of 31 bits, and answer a state of their own with the next clock.
      if (clock >= MAX_CLOCK || state.length > STATE_BYTES) continue;
      const known = this.entries.get(client);
      const isRemoved = known?.clock === clock && isAbsent(state) && !isAbsent(known.state);
      if (known !== undefined && clock <= known.clock && !isRemoved) {
        // A repeated state may have arrived before the client's own.
        if (client === own && known.owner !== owner) this.set({ ...known, owner });
        continue;
      }
      checkState(state);
      const added = state.length - (known?.state.length ?? 0);
      if (known === undefined && this.entries.size >= CLIENTS) continue;
      if (added > 0 && this.bytes + added > TOTAL_BYTES) continue;
      // `slice` of a Buffer would be a view, and keep all bytes that arrived with it.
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

  /** Removes the states of an owner that has gone. Returns the clients. */
  remove(owner: Owner, nowMs: number): readonly number[] {
    const gone = this.present(owner);
    for (const client of gone) this.clear(client, nowMs);
    return gone;
  }

  /** Removes states that were not renewed. Returns the clients. */
  expire(nowMs: number): readonly number[] {
    const expired: number[] = [];
    for (const { client, state, atMs } of this.entries.values()) {
      if (nowMs - atMs < EXPIRE_MS) continue;
      if (isAbsent(state)) {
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

/** Clients that receive anything else than JSON end with an error. */
function checkState(state: Uint8Array): void {
  try {
    const value: unknown = JSON.parse(Buffer.from(state).toString("utf8"));
    if (typeof value === "object" && !Array.isArray(value)) return;
  } catch {
    // Falls through: invalid JSON is no state either.
  }
  throw new MalformedInput("an awareness state must be a JSON object or null");
}
