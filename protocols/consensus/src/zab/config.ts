/** Zab's settings are those of all logs with a leader. */

import { checkSettings, type LeaderSettings, leaderDefaults } from "../leader/settings.ts";
import type { InitialMembers } from "../membership/changes.ts";

export type ZabConfig = LeaderSettings;

/**
 * Returns the default settings, which suit one machine, a local network or one region.
 * @example
 * const config = { ...zabDefaults({ voters: ["a", "b", "c"] }), electionMs: 1000 };
 */
export function zabDefaults(initial: InitialMembers): ZabConfig {
  return leaderDefaults(initial);
}

/** @throws RangeError that names the invalid setting and the reason. */
export function checkConfig(config: ZabConfig): void {
  checkSettings(config, "zab");
}
