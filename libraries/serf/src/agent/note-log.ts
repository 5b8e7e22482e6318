/** Logs and counts the _notes_ of the gossip process: its diagnostic events, such as a suspicion or a refutation. */

import type { SerfNote } from "@quorate/gossip";
import { PeerWarnings } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";

const WARNINGS: Readonly<Record<string, string>> = {
  onlyStreams: "a member answers over TCP but not over UDP: check the firewall and the advertised addresses",
  conflict: "two addresses claim one name: give each member a name of its own",
  mergeRefused: "another agent's member list was refused",
  dropped: "messages were dropped, because too many were waiting",
} satisfies Partial<Record<SerfNote["type"], string>>;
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
    this.warnings = new PeerWarnings((_, type, fields) => logger.warn(fields, WARNINGS[type] ?? type));
  }

  note(note: SerfNote): void {
    const { type, ...fields } = note;
    this.counts.set(type, (this.counts.get(type) ?? 0) + 1);
    if (type in WARNINGS) this.warnings.warn(JSON.stringify(fields), type, fields);
    else if (INFOS.has(type)) this.logger.info(fields, type);
    else this.logger.debug(fields, type);
  }
}
