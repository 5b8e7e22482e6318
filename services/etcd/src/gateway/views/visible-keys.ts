/**
 * The current keys that one user may read, for the status page. Each method does a bounded amount of work, however many
 * keys the store has.
 */

import { readLabel } from "@quorate/kernel/lock-queue";
import { lockPage, type LockQuery, NAME_LENGTH, PAGE, previewOf } from "@quorate/service";
import type { Change, Changes, Details, Entry, Listing, LockListing, Preview } from "@quorate/service/view-responses";

import type { Access } from "../../state/auth/access.ts";
import type { Span } from "../../state/auth/key-ranges.ts";
import type { Keyspace } from "../../state/keyspace.ts";
import type { LogPosition } from "../../state/log.ts";
import { isWithin, type View } from "../../state/view.ts";
import { type Binary, endOf, prefixEnd } from "../../wire/binary.ts";
import { textOf } from "./key-text.ts";

/**
 * If more than this many keys share a prefix up to their next slash, a listing shows them as one entry, like a
 * directory.
 */
const FOLD_ABOVE_KEYS = 10;
/**
 * One poll for changes examines at most this many changes of the store, including changes to keys that are not watched.
 */
const CHANGES_PER_POLL = 50_000;

export class VisibleKeys {
  private readonly view: View;
  private readonly keyspace: Keyspace;
  private readonly access: Access | undefined;

  /** @param access - The user's permissions, or undefined while authentication is disabled. */
  constructor(view: View, access: Access | undefined) {
    this.view = view;
    this.keyspace = view.keyspace;
    this.access = access;
  }

  get revision(): number {
    return this.view.revision;
  }

  mayRead(key: Binary, rangeEnd: Binary = ""): boolean {
    return this.access?.read(key, rangeEnd) === undefined;
  }

  /**
   * Lists one page of the keys with a prefix, starting at the key `from`. A very long key is truncated and listed as if
   * it were a prefix.
   */
  list(prefix: Binary, from: Binary): Listing {
    const spans = this.spansOf(prefix);
    const entries: Entry[] = [];
    const longest = prefix.length + NAME_LENGTH;
    const startOf = (put: LogPosition): Binary => keyAt(put).slice(0, longest);
    let put = this.first(spans, from);
    while (put !== undefined && entries.length < PAGE) {
      const key = startOf(put);
      const folded = this.folderOf(key, prefix) ?? (key.length === longest ? key : undefined);
      const entry =
        folded === undefined
          ? { path: textOf(key), ...this.contentAt(put) }
          : { path: textOf(folded), children: this.count(this.spansOf(folded)) };
      entries.push(entry);
      const after = folded === undefined ? `${key}\0` : endOf(prefixEnd(folded));
      put = after === undefined ? undefined : this.first(spans, after);
    }
    return { entries, total: this.count(spans), isSorted: true, next: put && textOf(startOf(put)) };
  }

  /**
   * Returns the position of a key's current value, or undefined if the key does not exist or the user may not read it.
   */
  find(key: Binary): LogPosition | undefined {
    return this.mayRead(key) ? this.view.get(key) : undefined;
  }

  detailsAt({ segment, slot }: LogPosition): Details {
    const revision = String(segment.modAt(slot));
    const lease = this.keyspace.leases.get(segment.leaseAt(slot));
    const fields = {
      Version: String(segment.versionAt(slot)),
      "Create revision": String(segment.createAt(slot)),
      "Mod revision": revision,
      Lease: lease === undefined ? "none" : `${lease.id}, TTL ${lease.ttl} s`,
    };
    return { bytes: segment.valueLengthAt(slot), revision, fields };
  }

  valueAt(put: LogPosition): Uint8Array {
    return this.keyspace.valueAt(put);
  }

  /** Returns up to one page of the changes after a revision to the keys with a prefix. */
  changes(prefix: Binary, after: number): Changes {
    const changes: Change[] = [];
    const end = endOf(prefixEnd(prefix));
    let examined = 0;
    for (const place of this.keyspace.log.from(after + 1)) {
      if (++examined > CHANGES_PER_POLL) return { changes, isIncomplete: true };
      if (!isWithin(place, prefix, end) || !this.mayRead(keyAt(place))) continue;
      if (changes.length === PAGE) return { changes, isIncomplete: true };
      const [key, longest] = [keyAt(place), prefix.length + NAME_LENGTH];
      const path = textOf(key.slice(0, longest)) + (key.length > longest ? "…" : "");
      const { revision, value } = this.contentAt(place);
      const version = place.segment.versionAt(place.slot);
      if (version === 0) changes.push({ type: "deleted", path, revision });
      else changes.push({ type: version === 1 ? "created" : "changed", path, revision, value });
    }
    return { changes, isIncomplete: after < this.keyspace.compactRevision };
  }

  /** Lists the locks. As with etcd's `Leader` call, a lock is visible only if the user may read its whole queue. */
  locks(query: LockQuery): LockListing {
    const { locks } = this.keyspace.leases;
    const participantOf = (key: Binary) => {
      const { value, owner = "" } = this.contentAt(this.keyspace.living(key)!);
      return { name: value.text ?? "", owner };
    };
    const isVisible = (name: Binary): boolean => this.mayRead(`${name}/`, prefixEnd(`${name}/`));
    return lockPage(locks.names(), query, isVisible, (name) => {
      const lock = locks.describe(name, readLabel, participantOf);
      return { ...lock, name: textOf(name) };
    });
  }

  /**
   * Returns the folder under which a listing shows `key`: the key up to its first slash after `prefix`. Returns
   * undefined if too few keys share that folder, so that they are listed one by one.
   */
  private folderOf(key: Binary, prefix: Binary): Binary | undefined {
    const folder = key.slice(0, key.indexOf("/", prefix.length + 1) + 1);
    return folder !== "" && this.count(this.spansOf(folder)) > FOLD_ABOVE_KEYS ? folder : undefined;
  }

  private spansOf(prefix: Binary): readonly Span[] {
    const span = { start: prefix, end: endOf(prefixEnd(prefix)) };
    return this.access?.readable(span) ?? [span];
  }

  private first(spans: readonly Span[], from: Binary): LogPosition | undefined {
    for (const { start, end } of spans) {
      if (end !== undefined && end <= from) continue;
      const put = this.keyspace.tree.firstLive(start > from ? start : from);
      if (put === undefined || isWithin(put, start, end)) return put;
    }
    return undefined;
  }

  private count(spans: readonly Span[]): number {
    const { tree } = this.keyspace;
    const rank = (key: Binary | undefined): number => (key === undefined ? tree.live : tree.rank(key));
    return spans.reduce((sum, { start, end }) => sum + rank(end) - rank(start), 0);
  }

  private contentAt(place: LogPosition): { value: Preview; revision: string; owner?: string } {
    const { segment, slot } = place;
    const lease = segment.leaseAt(slot);
    return {
      value: previewOf(segment.valueLengthAt(slot), () => this.valueAt(place)),
      revision: String(segment.modAt(slot)),
      ...(lease !== "" && { owner: `lease ${lease}` }),
    };
  }
}

function keyAt({ segment, slot }: LogPosition): Binary {
  return segment.keyAt(slot);
}
