/**
 * Exactly-once execution (Raft thesis §6.3; the client table of viewstamped replication). For each
 * session every replica keeps the last executed batch and the results that its client has not
 * acknowledged.
 *
 * A session numbers its batches 1, 2, 3, …. The next one is executed. A repeated one is answered
 * with the kept results. One that arrives before its predecessor is ignored, and its sender resends
 * both in order.
 */

import { type Codec, list, MalformedInput, type Reader, text, uint, type Writer } from "@quorate/kernel";

import type { Batch } from "./batch.ts";

/**
 * Maximum total size of the cached command results in a snapshot. The limit is needed because all sessions are written
 * as one record.
 */
const MAX_RESULT_BYTES = 16 << 20;

export type SequenceCheck<Result> =
  | { readonly type: "next" }
  | { readonly type: "repeated"; readonly results: readonly Result[] | undefined }
  | { readonly type: "early" }
  | { readonly type: "expired" };

interface Session<Result> {
  /** The client's incarnation: how many times it has started. A new incarnation ends the previous one. */
  incarnation: number;
  /** The last batch executed. */
  last: number;
  /** The client has received the results up to this batch, so they are dropped. */
  acknowledged: number;
  readonly results: Map<number, readonly Result[]>;
}

export class Sessions<Result> {
  /** The sessions by name, with the least recently used first. */
  private sessions: Map<string, Session<Result>> = new Map();
  private readonly capacity: number;

  /**
   * @param capacity - Maximum number of sessions. Beyond it, the least recently used one is
   * evicted.
   */
  constructor(capacity: number) {
    this.capacity = capacity;
  }

  get size(): number {
    return this.sessions.size;
  }

  has(name: string): boolean {
    return this.sessions.has(name);
  }

  /** Begins a session, or a new incarnation of it. */
  open(name: string, incarnation: number): void {
    this.sessions.delete(name);
    this.sessions.set(name, { incarnation, last: 0, acknowledged: 0, results: new Map() });
    for (const oldest of this.sessions.keys()) {
      if (this.sessions.size <= this.capacity) break;
      this.sessions.delete(oldest);
    }
  }

  /** Decides whether to execute a batch. Every replica reaches the same decision. */
  admit(name: string, incarnation: number, sequence: number): SequenceCheck<Result> {
    const session = this.sessions.get(name);
    if (session === undefined || session.incarnation !== incarnation) return { type: "expired" };
    if (sequence === session.last + 1) return { type: "next" };
    if (sequence > session.last) return { type: "early" };
    return { type: "repeated", results: session.results.get(sequence) };
  }

  /**
   * Like {@link admit}, but for a batch from a cluster node. After each start of that node, its batch number 1 opens a
   * new session (replica-S2). A later batch that arrives before number 1 is classified as `early`.
   */
  admitBatch({ client, incarnation, sequence }: Batch): SequenceCheck<Result>["type"] {
    const isNew = incarnation > this.incarnationOf(client);
    if (isNew && sequence > 1) return "early";
    if (isNew) this.open(client, incarnation);
    return this.admit(client, incarnation, sequence).type;
  }

  /** Returns a copy of the sessions without their results. It admits the same batches as the original. */
  withoutResults(): Sessions<never> {
    const copy = new Sessions<never>(this.capacity);
    for (const [name, session] of this.sessions) {
      copy.sessions.set(name, { ...session, results: new Map() });
    }
    return copy;
  }

  /** Returns a session's incarnation, or -1 if the session does not exist. */
  incarnationOf(name: string): number {
    return this.sessions.get(name)?.incarnation ?? -1;
  }

  /** The last batch executed in this incarnation of a session, or 0. */
  lastOf(name: string, incarnation: number): number {
    const session = this.sessions.get(name);
    return session?.incarnation === incarnation ? session.last : 0;
  }

  /** Keeps the results of an executed batch until its client acknowledges them. */
  record(name: string, sequence: number, acknowledged: number, results: readonly Result[]): void {
    const session = this.sessions.get(name);
    if (session === undefined) return;
    session.last = sequence;
    session.results.set(sequence, results);
    const received = Math.min(acknowledged, sequence);
    while (session.acknowledged < received) session.results.delete(++session.acknowledged);
    this.sessions.delete(name);
    this.sessions.set(name, session);
  }

  write(writer: Writer, result: Codec<Result>): void {
    const results = list(result);
    uint.write(writer, this.sessions.size);
    for (const [name, session] of this.sessions) {
      text.write(writer, name);
      uint.write(writer, session.incarnation);
      uint.write(writer, session.last);
      uint.write(writer, session.acknowledged);
      uint.write(writer, session.results.size);
      for (const [sequence, values] of session.results) {
        uint.write(writer, sequence);
        const start = writer.length;
        results.write(writer, values);
        if (writer.length <= MAX_RESULT_BYTES) continue;
        // The session's results exceed the size limit, so leave them out. A client that retries one of these commands
        // is then told that the outcome is unknown.
        writer.length = start;
        results.write(writer, []);
      }
    }
  }

  /** Replaces all sessions by encoded ones. @throws MalformedInput */
  read(reader: Reader, result: Codec<Result>): void {
    const results = list(result);
    const sessions = new Map<string, Session<Result>>();
    const count = uint.read(reader);
    if (count > this.capacity) throw new MalformedInput("the snapshot has more client sessions than the limit");
    for (let i = 0; i < count; i++) {
      const name = text.read(reader);
      const incarnation = uint.read(reader);
      const last = uint.read(reader);
      const acknowledged = uint.read(reader);
      const kept = new Map<number, readonly Result[]>();
      for (let left = uint.read(reader); left > 0; left--) {
        kept.set(uint.read(reader), results.read(reader));
      }
      sessions.set(name, { incarnation, last, acknowledged, results: kept });
    }
    this.sessions = sessions;
  }
}
