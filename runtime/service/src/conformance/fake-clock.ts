import type { Clock } from "../clock.ts";

interface Tick {
  readonly ms: number;
  readonly run: () => void;
  at: number;
}

/** A clock that a test advances. */
export class FakeClock implements Clock {
  private time = 0;
  private readonly ticks = new Set<Tick>();

  /** The number of timers that have not been cancelled. */
  get running(): number {
    return this.ticks.size;
  }

  now(): number {
    return this.time;
  }

  wallMs(): number {
    return this.time;
  }

  every(ms: number, run: () => void): () => void {
    const tick = { ms, run, at: this.time + ms };
    this.ticks.add(tick);
    return () => this.ticks.delete(tick);
  }

  after(ms: number, task: () => void): () => void {
    const cancel = this.every(ms, () => {
      cancel();
      task();
    });
    return cancel;
  }

  soon(task: () => void): () => void {
    return this.after(0, task);
  }

  /** Advances the time and runs everything that becomes due, in order. */
  pass(ms: number): void {
    const end = this.time + ms;
    for (;;) {
      const [next] = [...this.ticks].toSorted((a, b) => a.at - b.at);
      if (next === undefined || next.at > end) break;
      this.time = next.at;
      next.at += next.ms;
      next.run();
    }
    this.time = end;
  }

  /** Advances the time without running anything, like the clock of a suspended process. */
  jump(ms: number): void {
    this.time += ms;
    for (const tick of this.ticks) tick.at += ms;
  }
}
