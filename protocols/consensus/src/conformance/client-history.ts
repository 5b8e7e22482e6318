/**
 * Records the requests and responses of clients, and checks their linearizability (Herlihy & Wing 1990).
 *
 * The suite's state machine is a journal, and the response to a write contains its line number. So
 * the order of writes is known, and `check` needs no search. Calls and returns are numbered in
 * chronological order.
 */

import { expect } from "./engine.ts";

interface Write {
  readonly command: string;
  readonly call: number;
  /** Logical time of the response, or `Infinity` while the write's outcome is unknown. */
  ret: number;
  line: number | undefined;
  /** Whether the write was rejected in a way that guarantees that it had no effect. */
  refused: boolean;
}

interface Read {
  readonly call: number;
  readonly ret: number;
  /** Number of lines in the result. */
  readonly seen: number;
}

export class ClientHistory {
  private readonly writes: Write[] = [];
  private readonly reads: Read[] = [];
  private moments = 0;

  /** Records the call of a write. */
  begin(command: string): Write {
    const write = { command, call: ++this.moments, ret: Infinity, line: undefined, refused: false };
    this.writes.push(write);
    return write;
  }

  executed(write: Write, line: number): void {
    write.ret = ++this.moments;
    write.line = line;
  }

  refused(write: Write): void {
    write.refused = true;
  }

  /** Records that a client has called a read, and returns the call's logical time. */
  ask(): number {
    return ++this.moments;
  }

  answered(call: number, seen: number): void {
    this.reads.push({ call, ret: ++this.moments, seen });
  }

  /** Number of requested writes. */
  get asked(): number {
    return this.writes.length;
  }

  get acknowledged(): number {
    return this.writes.filter(({ line }) => line !== undefined).length;
  }

  get readCount(): number {
    return this.reads.length;
  }

  /** Compares the records with the final journal. @throws Violation with the violated rule. */
  check(journal: readonly string[]): void {
    this.checkLines(journal);
    this.checkOrder();
    this.checkReads();
  }

  /**
   * Checks that each line of the journal is a client's write and occurs only once, and that every response is correct.
   */
  private checkLines(journal: readonly string[]): void {
    const asked = new Map(this.writes.map((write) => [write.command, write]));
    const seen = new Set<string>();
    for (const [at, line] of journal.entries()) {
      const write = asked.get(line);
      expect(write !== undefined, `line ${at} is ${line}, which was never written`);
      expect(!seen.has(line), `${line} was executed twice`);
      expect(!write.refused, `${line} was refused as having no effect, and is line ${at}`);
      seen.add(line);
    }
    for (const { command, line } of this.writes) {
      if (line === undefined) continue;
      expect(journal[line] === command, `${command} was line ${line}, which is ${journal[line]}`);
    }
  }

  /** Checks real-time order: a write that was answered before another one was called comes first in the journal. */
  private checkOrder(): void {
    const known = this.writes.filter(({ line }) => line !== undefined);
    // Walk the journal backwards. If a write on a later line was answered before this write was called, the journal has
    // them in the wrong order.
    const byLine = known.toSorted((a, b) => b.line! - a.line!);
    let earliest: Write | undefined;
    for (const write of byLine) {
      if (earliest !== undefined) {
        const order = `${write.command} (line ${write.line}) was requested after ${earliest.command}`;
        expect(write.call < earliest.ret, `${order} (line ${earliest.line}) was answered`);
      }
      if (earliest === undefined || write.ret < earliest.ret) earliest = write;
    }
  }

  /**
   * Checks that a read sees every write that was answered before it began, no write that was called after it returned,
   * and at least as much as earlier reads.
   */
  private checkReads(): void {
    const answers = this.writes.filter(({ line }) => line !== undefined).toSorted((a, b) => a.ret - b.ret);
    for (const { call, ret, seen } of this.reads) {
      const before = answers.findLast((write) => write.ret < call && write.line! >= seen);
      expect(
        before === undefined,
        `a read saw ${seen} lines though ${before?.command}, line ${before?.line}, was answered`,
      );
      const later = answers.find((write) => write.line! < seen && write.call > ret);
      expect(later === undefined, `a read saw ${later?.command} before it was written`);
    }
    let most = 0;
    const byReturn = this.reads.toSorted((a, b) => a.ret - b.ret);
    let next = 0;
    for (const { call, seen } of this.reads.toSorted((a, b) => a.call - b.call)) {
      while (next < byReturn.length && byReturn[next]!.ret < call) {
        most = Math.max(most, byReturn[next++]!.seen);
      }
      expect(seen >= most, `a read saw ${seen} lines after another had seen ${most}`);
    }
  }
}
