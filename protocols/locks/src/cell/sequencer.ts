/**
 * Sequencers: `exclusive@17/locks/db` says that the lock of `/locks/db` was held in this mode under lock generation 17
 * (Burrows 2006, §2.4). The holder sends it with its requests. A server rejects those with a sequencer that is no
 * longer valid, or older than the newest one that it has received.
 */

import type { LockMode } from "./records.ts";

export interface Sequencer {
  readonly mode: LockMode;
  /** Higher each time that the lock passes from free to held. */
  readonly generation: number;
  readonly path: string;
}

export function sequencerText({ mode, generation, path }: Sequencer): string {
  return `${mode}@${generation}${path}`;
}

/**
 * Undefined for a text that is no sequencer.
 * @example
 * parseSequencer("exclusive@17/locks/backup")?.generation; // 17
 */
export function parseSequencer(text: string): Sequencer | undefined {
  const [, mode, digits = "", path = ""] =
    /^(shared|exclusive)@(\d{1,15})(\/.*)$/s.exec(text) ?? [];
  if (mode !== "shared" && mode !== "exclusive") return undefined;
  return { mode, generation: Number(digits), path };
}
