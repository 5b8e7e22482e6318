/** The log lines of recovery, which runs in a cluster's nodes and in applications. */

import type { RecoveryEvent } from "@quorate/commit/ledger";
import type { Log } from "@quorate/net/log";

const LINES: Readonly<Record<RecoveryEvent["type"], readonly [level: keyof Log, text: string]>> = {
  settled: ["info", "recovery has ended a branch"],
  heuristic: ["error", "a branch has a heuristic outcome, contrary to the decision"],
  undecidable: ["error", "a prepared branch keeps its locks, because its outcome cannot be found out"],
  unreachable: ["warn", "a participant is unreachable"],
  reachable: ["info", "a participant is reachable again"],
  ahead: ["warn", "the ledger's time is ahead of this node's clock: check the clocks of all nodes"],
};

/** Logs an event with its fields. The text repeats them, because the default logger prints only the text. */
export function logRecovery(logger: Log, event: RecoveryEvent): void {
  const [level, text] = LINES[event.type];
  const branch = "tx" in event ? `${event.tx} at ` : "";
  const place = "participant" in event ? ` (${branch}${event.participant})` : "";
  logger[level](event, `${text}${place}${"reason" in event ? `: ${event.reason}` : ""}`);
}
