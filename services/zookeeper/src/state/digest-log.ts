/**
 * Records a hash of the replicated state at regular zxids. All servers use the same zxids, so an operator can compare
 * their hashes to find a tree that has diverged.
 */

export interface ZxidDigest {
  readonly zxid: number;
  readonly digest: number;
}

/** As in ZooKeeper, a hash is recorded at every 128th zxid, and the last 1024 are kept. */
const INTERVAL = 128;
const LIMIT = 1024;

export class DigestLog {
  private readonly entries: ZxidDigest[] = [];

  get all(): readonly ZxidDigest[] {
    return this.entries;
  }

  /** Records the digest if a command, which may take several zxids, has crossed a multiple of {@link INTERVAL}. */
  observe(before: number, zxid: number, digest: number): void {
    if (Math.floor(before / INTERVAL) === Math.floor(zxid / INTERVAL)) return;
    this.entries.push({ zxid, digest });
    if (this.entries.length > LIMIT) this.entries.shift();
  }
}
