/** Checks that no client of a fleet loses its lease, its session or an event. */

import { ownKey, SHARED_KEY } from "./protocol.ts";

export class FleetChecker {
  /** A description of each lease, session or event that was lost. */
  readonly losses: string[] = [];
  private onFailed!: () => void;
  /** Resolves as soon as any client loses something. */
  readonly failed: Promise<void> = new Promise((resolve) => (this.onFailed = resolve));
  private readonly reportsEachVersion: boolean;
  /** For each client, the latest version it has seen of each key that it watches. */
  private readonly seen: readonly Map<string, number>[];
  /** The version of each key after its last acknowledged change. */
  private readonly written = new Map<string, number>();

  constructor(clients: number, reportsEachVersion: boolean) {
    this.reportsEachVersion = reportsEachVersion;
    this.seen = Array.from({ length: clients }, (_, client) => {
      return new Map([ownKey(client), SHARED_KEY].map((key) => [key, 0]));
    });
  }

  onWritten(key: string, version: number): void {
    this.written.set(key, version);
  }

  onVersion(client: number, key: string, version: number): void {
    const seen = this.seen[client]!;
    const last = seen.get(key)!;
    const isNext = this.reportsEachVersion ? version === last + 1 : version >= last;
    if (!isNext) this.onLoss(client, `version ${version} of ${key} follows version ${last}`);
    seen.set(key, version);
  }

  onLoss(client: number, what: string): void {
    this.losses.push(`client ${client}: ${what}`);
    this.onFailed();
  }

  /** Describes the first client that has not yet seen an acknowledged change, or is undefined if all are up to date. */
  get lagging(): string | undefined {
    for (const [client, seen] of this.seen.entries()) {
      for (const [key, version] of seen) {
        const written = this.written.get(key) ?? 0;
        if (version < written) return `client ${client}: lacks version ${written} of ${key}`;
      }
    }
    return undefined;
  }
}
