/** The interface of a consensus protocol for a group: how to create its log, and how to encode its data. */

import type { LeaderSettings } from "./leader/settings.ts";
import type { LogletFactory } from "./virtual-log/messages.ts";
import type { EngineCodec } from "./virtual-log/wire.ts";
import type { LogVocabulary, OrderedLog } from "./log/ordered-log.ts";
import type { InitialMembers } from "./membership/changes.ts";

/** Settings that every engine accepts. Omitted ones take the defaults for a local network. */
export type LogSettings = Partial<Omit<LeaderSettings, "initial">>;

/**
 * A consensus protocol that can replicate a state machine. Each encoded message or record begins with a numeric tag. No
 * two engines use the same tag, so the tag tells which engine wrote the bytes.
 */
export interface Engine<L extends LogVocabulary = LogVocabulary>
  extends EngineCodec<L>, Pick<LogletFactory, "repeatsVotes"> {
  create(initial: InitialMembers, settings: LogSettings): OrderedLog<L>;
  /**
   * Returns a placeholder that recovery uses instead of `record` if the record's bytes are damaged on disk. The
   * placeholder says which entries were lost. Returns undefined if the record cannot be repaired, in which case the
   * node does not start.
   */
  placeholderOf(this: void, record: L["Record"]): L["Record"] | undefined;
  /**
   * Decides whether `message` may overtake data that is queued on its link. Returns the message to send ahead, or
   * undefined if it must wait. See `Process.urgent`.
   */
  urgent(this: void, message: L["Message"]): L["Message"] | undefined;
}
