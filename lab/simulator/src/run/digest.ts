/** A digest of a run: equal for two runs only if the same events happened at the same times. */

import { fingerprint, type NodeId } from "@quorate/kernel";

import type { Kind } from "../simulator/sim-event.ts";
import type { Action } from "./action.ts";
import type { Spectator } from "./play.ts";

/** Computes the digest of a run. Pass it to `play` as the spectator, and read {@link text} after the run. */
export class RunDigest implements Spectator {
  private low = 0;
  private high = 0;
  private simulation: { readonly now: number } = { now: 0 };

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  steps(node: NodeId, kind: Kind | "start", from: NodeId, payload: unknown): void {
    this.add([this.simulation.now, node, kind, from, payload]);
  }

  acted(action: Action): void {
    this.add([this.simulation.now, action]);
  }

  sent(from: NodeId, to: NodeId, message: unknown, _eager: boolean, delays: readonly number[]): void {
    this.add([from, to, message, delays]);
  }

  answered(node: NodeId, _request: number, response: unknown): void {
    this.add([node, response]);
  }

  /** The digest as sixteen hexadecimal digits. */
  get text(): string {
    const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, "0");
    return hex(this.high) + hex(this.low);
  }

  private add(what: unknown): void {
    const hash = fingerprint(what);
    this.low = Math.imul(this.low ^ (hash | 0), 0x01000193);
    this.high = Math.imul(this.high ^ Math.floor(hash / 0x1_0000_0000), 0x85ebca6b) + this.low;
  }
}
