/** The log lines of recovery. */

import type { RecoveryEvent } from "@quorate/commit/ledger";
import type { Log } from "@quorate/net/log";

const LINES: Readonly<Record<RecoveryEvent["type"], readonly [level: keyof Log, text: string]>> = {
  settled: ["info", "recovery has ended a branch"],
  undecidable: ["error", "a prepared branch keeps its locks, because its outcome cannot be found out"],
  unreachable: ["warn", "a participant is unreachable"],
  reachable: ["info", "a participant is reachable again"],
};

/** Logs an event with its fields. The text repeats them, because the default logger prints only the text. */
export function logRecovery(logger: Log, event: RecoveryEvent): void {
  const [level, text] = LINES[event.type];
  const branch = "tx" in event ? `${event.tx} at ` : "";
  const place = ` (${branch}${event.participant})`;
  logger[level](event, `${text}${place}${"reason" in event ? `: ${event.reason}` : ""}`);
}
