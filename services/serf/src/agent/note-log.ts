/** Logs and counts the _notes_ of the gossip process: its diagnostic events, such as a suspicion or a refutation. */

import type { SerfNote } from "@quorate/gossip";
import { PeerWarnings } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";

const WARNINGS: ReadonlySet<SerfNote["type"]> = new Set(["onlyStreams", "conflict", "mergeRefused", "dropped"]);
const INFOS: ReadonlySet<SerfNote["type"]> = new Set([
  "exchangeFailed",
  "suspected",
  "refuted",
  "failed",
  "reaped",
  "reclaimed",
]);

export class NoteLog {
  readonly counts: Map<SerfNote["type"], number> = new Map();
  private readonly logger: Logger;
  private readonly warnings: PeerWarnings;

  constructor(logger: Logger) {
    this.logger = logger;
    this.warnings = new PeerWarnings((_, type, fields) => logger.warn(fields, type));
  }

  note(note: SerfNote): void {
    const { type, ...fields } = note;
    this.counts.set(type, (this.counts.get(type) ?? 0) + 1);
    if (WARNINGS.has(type)) this.warnings.warn(JSON.stringify(fields), type, fields);
    else if (INFOS.has(type)) this.logger.info(fields, type);
    else this.logger.debug(fields, type);
  }
}
