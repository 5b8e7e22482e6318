/**
 * Hashes of the replicated state at some zxids. All servers record them at the same ones, so an operator can compare the
 * servers: they differ if their trees have diverged.
 */

export interface ZxidDigest {
  readonly zxid: number;
  readonly digest: number;
}

/** As in ZooKeeper, at every 128th zxid, and the last 1024 of them. */
const INTERVAL = 128;
const LIMIT = 1024;

export class DigestLog {
  private readonly entries: ZxidDigest[] = [];

  get all(): readonly ZxidDigest[] {
    return this.entries;
  }

  /** A command has led from one zxid to another, perhaps past several. */
  observe(before: number, zxid: number, digest: number): void {
    if (Math.floor(before / INTERVAL) === Math.floor(zxid / INTERVAL)) return;
    this.entries.push({ zxid, digest });
    if (this.entries.length > LIMIT) this.entries.shift();
  }
}
