/**
 * The connections to the registered participants. Each is opened when it is first used, and reopened when its
 * registration changes.
 */

import { type Openable, type OpenParticipant, openParticipant } from "./open.ts";
import { ParticipantError, shutDown } from "./participant.ts";

export class Participants {
  private readonly registered: ReadonlyMap<string, Openable>;
  private readonly connections: number;
  private readonly open = new Map<
    string,
    { readonly registration: Openable; readonly participant: Promise<OpenParticipant> }
  >();
  private isClosed = false;

  /** @param connections - Maximum number of connections to each participant. */
  constructor(registered: ReadonlyMap<string, Openable>, connections: number) {
    this.registered = registered;
    this.connections = connections;
  }

  get names(): readonly string[] {
    return [...this.registered.keys()];
  }

  has(name: string): boolean {
    return this.registered.has(name);
  }

  /** Whether a key space of another cluster is registered under the name. */
  isKeyspace(name: string): boolean {
    return this.registered.get(name)?.type === "keyspace";
  }

  /**
   * Returns the participant of this name, and opens it if necessary. Resolves to undefined if there is none.
   * @throws ParticipantError
   */
  get(name: string): Promise<OpenParticipant | undefined> {
    if (this.isClosed) return Promise.reject(new ParticipantError(name, "its connections are closed"));
    const registration = this.registered.get(name);
    const known = this.open.get(name);
    if (known !== undefined && known.registration === registration) return known.participant;
    this.open.delete(name);
    // Running calls finish on the old connections.
    void known?.participant.then((participant) => participant.close()).catch(() => {});
    if (registration === undefined) return Promise.resolve(undefined);
    const participant = openParticipant(registration, this.connections);
    this.open.set(name, { registration, participant });
    // Do not cache a failure to open, because a missing password may be available at the next attempt.
    participant.catch(() => this.open.delete(name));
    return participant;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    const open = [...this.open.values()];
    this.open.clear();
    await Promise.allSettled(open.map(async ({ participant }) => shutDown(await participant)));
  }
}
