/**
 * Sequencers are Chubby's fencing tokens (Burrows 2006, §2.4). `exclusive@17/locks/db` says that the lock on
 * `/locks/db` was held in exclusive mode under lock generation 17. The holder sends the sequencer with its requests to
 * other servers. A server rejects a request whose sequencer is no longer valid, or is older than the newest one that it
 * has seen.
 */

import type { LockMode } from "./records.ts";

export interface Sequencer {
  readonly mode: LockMode;
  /** The lock generation, which increases each time that the lock passes from free to held. */
  readonly generation: number;
  readonly path: string;
}

export function sequencerText({ mode, generation, path }: Sequencer): string {
  return `${mode}@${generation}${path}`;
}

/**
 * Parses a sequencer. Returns undefined if the text is not one.
 * @example
 * parseSequencer("exclusive@17/locks/backup")?.generation; // 17
 */
export function parseSequencer(text: string): Sequencer | undefined {
  const [, mode, digits = "", path = ""] = /^(shared|exclusive)@(\d{1,15})(\/.*)$/s.exec(text) ?? [];
  if (mode !== "shared" && mode !== "exclusive") return undefined;
  return { mode, generation: Number(digits), path };
}
