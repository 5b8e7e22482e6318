/**
 * Remembers when each socket joined each of its rooms.
 *
 * After a partition, the mesh delivers another instance's calls up to a minute late. Such a call must leave out the
 * sockets that have arrived since it was made, or a client would read what was said in a room before it was let in.
 */

export class JoinTimes {
  /** For each socket's id, the time of day at which it joined each room. */
  private readonly sockets = new Map<string, Map<string, number>>();

  onJoin(id: string, room: string, wallMs: number): void {
    this.sockets.getOrInsertComputed(id, () => new Map()).set(room, wallMs);
  }

  onLeave(id: string, room: string): void {
    const rooms = this.sockets.get(id);
    rooms?.delete(room);
    if (rooms?.size === 0) this.sockets.delete(id);
  }

  /** Whether a socket has been in one of these rooms since `wallMs` or earlier. */
  wasIn(id: string, rooms: readonly string[], wallMs: number): boolean {
    return rooms.some((room) => (this.sockets.get(id)?.get(room) ?? Infinity) <= wallMs);
  }
}
