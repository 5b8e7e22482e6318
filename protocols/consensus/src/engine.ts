/** The interface of a consensus protocol for a group: how to create its log, and how to encode its data. */

import type { LeaderSettings } from "./leader/settings.ts";
import type { LogletFactory } from "./virtual-log/messages.ts";
import type { EngineCodec } from "./virtual-log/wire.ts";
import type { LogVocabulary, OrderedLog } from "./log/ordered-log.ts";
import type { InitialMembers } from "./membership/changes.ts";

/** Settings that every engine accepts. Omitted ones take the defaults for a local network. */
export type LogSettings = Partial<Omit<LeaderSettings, "initial">>;

/** The tags of its messages and records differ from those of all other engines, so they identify the engine. */
export interface Engine<L extends LogVocabulary = LogVocabulary>
  extends EngineCodec<L>, Pick<LogletFactory, "repeatsVotes"> {
  create(initial: InitialMembers, settings: LogSettings): OrderedLog<L>;
  /**
   * Returns the placeholder to recover instead of `record` if its bytes are damaged; it identifies the lost entries.
   * Returns undefined if there is none, so that the node does not start.
   */
  placeholderOf(this: void, record: L["Record"]): L["Record"] | undefined;
  /** See `Process.urgent`. */
  urgent(this: void, message: L["Message"]): L["Message"] | undefined;
}
