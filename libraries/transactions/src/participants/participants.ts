/** The connections to the participants. Each is opened when it is first used, and reopened after a new check. */

import { type Openable, type OpenParticipant, openParticipant } from "./open.ts";
import { ParticipantError, shutDown } from "./participant.ts";

export class Participants {
  private readonly all: ReadonlyMap<string, Openable>;
  private readonly connections: number;
  private readonly open = new Map<
    string,
    { readonly openable: Openable; readonly participant: Promise<OpenParticipant> }
  >();
  private isClosed = false;

  /** @param connections - Maximum number of connections to each participant. */
  constructor(all: ReadonlyMap<string, Openable>, connections: number) {
    this.all = all;
    this.connections = connections;
  }

  get names(): readonly string[] {
    return [...this.all.keys()];
  }

  has(name: string): boolean {
    return this.all.has(name);
  }

  /**
   * Returns the participant of this name, and opens it if necessary. Resolves to undefined if there is none.
   * @throws ParticipantError
   */
  get(name: string): Promise<OpenParticipant | undefined> {
    if (this.isClosed) return Promise.reject(new ParticipantError(name, "its connections are closed"));
    const openable = this.all.get(name);
    const known = this.open.get(name);
    if (known !== undefined && known.openable === openable) return known.participant;
    this.open.delete(name);
    // Running calls finish on the old connections.
    void known?.participant.then((participant) => participant.close()).catch(() => {});
    if (openable === undefined) return Promise.resolve(undefined);
    const participant = openParticipant(openable, this.connections);
    this.open.set(name, { openable, participant });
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
