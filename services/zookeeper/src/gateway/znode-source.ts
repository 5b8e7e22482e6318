/**
 * Lets the status page browse the tree. An HTTP client has the same identities as it would at the client port: its
 * address, its certificate, and `Authorization: digest USER:PASSWORD` or `sasl USER:PASSWORD`. It needs no session.
 */

import { readLabel } from "@quorate/kernel/lock-queue";
import {
  isRefused,
  lockPage,
  type LockQuery,
  notServing,
  PAGE,
  previewOf,
  type Refused,
  refused,
  type StoreSource,
  type ViewClient,
  type Watch,
  withAncestors,
} from "@quorate/service";
import type { Change, Details, Entry, Listing, LockListing } from "@quorate/service/view-responses";

import { isAllowed } from "../state/acl-check.ts";
import { type AclEntry, Permission } from "../state/acl.ts";
import { type DataTree, EventType } from "../state/data-tree.ts";
import { Int } from "../state/node-table.ts";
import { childOf, nameOf } from "../state/paths.ts";
import { connectionIdentities } from "./credentials.ts";
import { Identification } from "./identification.ts";
import { shownAcl } from "./reads.ts";
import type { ReplicatedTree } from "./replicated-tree.ts";
import type { ServerSettings } from "./server-settings.ts";
import { hex } from "../state/session-id.ts";
import type { Watcher } from "./watches.ts";

type Reader = Pick<Watcher, "identities">;

/**
 * A node with more children than this lists them unsorted, in the tree's order, because sorting would have to read all
 * of them.
 */
const SORTED = 1000;
/** Matches the names of shared-lock nodes from Curator, kazoo and ZooKeeper's recipe. */
const FOREIGN_SHARED = /(?:__READ__|__rlock__|read-)\d{10}$/;
const CHANGES: Partial<Record<EventType, Change["type"]>> = {
  [EventType.created]: "created",
  [EventType.dataChanged]: "changed",
  [EventType.deleted]: "deleted",
};

export class ZnodeSource implements StoreSource<Reader> {
  private readonly replicated: ReplicatedTree;
  private readonly settings: ServerSettings;

  constructor(replicated: ReplicatedTree, settings: ServerSettings) {
    this.replicated = replicated;
    this.settings = settings;
  }

  private get tree(): DataTree {
    return this.replicated.store.tree;
  }

  whenReadable(onReadable: (isReadable: boolean) => void): void {
    const { replicated, settings } = this;
    replicated.synchronize((isCurrent) => {
      const isServing = settings.isMember() && (!replicated.isCutOff || settings.allowsReadOnly);
      onReadable(isCurrent && isServing && !replicated.hasFault);
    }, "local");
  }

  readerOf({ socket, headers: { authorization } }: ViewClient): Reader | Refused {
    const reader = new Identification(this.settings, connectionIdentities(socket));
    if (authorization !== undefined && !logIn(reader, authorization)) {
      return refused(401, "login", "authentication failed");
    }
    if (reader.isSufficient) return reader;
    const schemes = [...this.settings.requiredSchemes].join(" or ");
    return refused(401, "login", `clients must authenticate by ${schemes}`);
  }

  /**
   * Lists one page of a node's children.
   * @param from - Name of the child at which the page begins.
   */
  list(reader: Reader, path: string, from: string): Listing | Refused {
    const { tree } = this;
    const row = this.find(reader, path);
    if (isRefused(row)) return row;
    const total = tree.nodes.int(row, Int.children);
    const isSorted = total <= SORTED;
    let names: string[] = [];
    if (isSorted)
      names = tree
        .children(row)
        .filter((name) => name >= from)
        .toSorted();
    else {
      // Do not look up a `from` with a slash. It would name a deeper node, and the page would list the wrong node's
      // children.
      const first = from === "" || from.includes("/") ? undefined : tree.find(childOf(path, from));
      if (from !== "" && first === undefined) {
        return refused(409, "pageGone", "the first znode of this page was deleted");
      }
      for (const child of tree.childRows(row, first)) {
        if (names.push(nameOf(tree.nodes.pathAt(child)!)) > PAGE) break;
      }
    }
    const entries = names.slice(0, PAGE).map((name) => this.entryAt(reader, childOf(path, name)));
    return { entries, total, isSorted, next: names[PAGE] };
  }

  details(reader: Reader, path: string): Details | Refused {
    const row = this.find(reader, path);
    if (isRefused(row)) return row;
    const stat = this.tree.stat(row);
    const lifetime = this.tree.lifetimeAt(row);
    const fields = {
      Type: lifetime?.type === "ttl" ? `TTL ${lifetime.ttlMs} ms` : (lifetime?.type ?? "persistent"),
      ...(stat.ephemeralOwner !== 0 && { Session: hex(stat.ephemeralOwner) }),
      Created: momentOf(stat.czxid, stat.ctime),
      Modified: momentOf(stat.mzxid, stat.mtime),
      Children: `${stat.numChildren}, last changed at ${hex(stat.pzxid)}`,
      Versions: `data ${stat.version}, children ${stat.cversion}, ACL ${stat.aversion}`,
      ACL: shownAcl(this.tree.aclAt(row), reader)!.map(aclText).join("\n"),
    };
    return { bytes: stat.dataLength, revision: hex(stat.mzxid), fields };
  }

  value(reader: Reader, path: string): Uint8Array | Refused {
    const row = this.find(reader, path);
    return isRefused(row) ? row : this.dataAt(row);
  }

  /**
   * Sets a recursive watch for the status page. It works like a client's watch, so each event is checked against its
   * node's ACL.
   */
  watch({ identities }: Reader, path: string): Watch<Reader> | Refused {
    const { watches, store } = this.replicated;
    const events: Change[] = [];
    let { replacements } = store;
    const watcher: Watcher = {
      session: 0,
      identities,
      notify: (type, at, zxid) => {
        if (events.length <= PAGE) events.push({ type: CHANGES[type]!, path: at, revision: hex(zxid) });
      },
    };
    watches.add("recursive", path, watcher);
    if (!watches.has("recursive", path, watcher)) return notServing();
    return {
      take: (reader) => {
        // Changes are also missing if the tree was replaced, because installing a snapshot produces no events.
        const isIncomplete = events.length > PAGE || replacements !== store.replacements;
        replacements = store.replacements;
        const changes = events.splice(0).slice(0, PAGE);
        return { changes: changes.map((change) => this.withValue(reader, change)), isIncomplete };
      },
      close: () => watches.removeAll(watcher),
    };
  }

  locks(reader: Reader, query: LockQuery): LockListing {
    const { locks } = this.tree;
    const isVisible = withAncestors((path) => !isRefused(this.find(reader, path)));
    const modeOf = (name: string) => (FOREIGN_SHARED.test(name) ? { permits: 1, isShared: true } : readLabel(name));
    return lockPage(locks.names(), query, isVisible, (path) => {
      const participantOf = (name: string) => {
        const { value, owner = name } = this.entryAt(reader, childOf(path, name));
        return { name: value?.text ?? "", owner };
      };
      return locks.describe(path, modeOf, participantOf);
    });
  }

  /** The row of a node that the client may read. */
  private find(reader: Reader, path: string): number | Refused {
    const row = this.tree.find(path);
    if (row === undefined) return refused(404, "notFound", "the znode does not exist");
    if (isAllowed(this.tree.aclAt(row), Permission.read, reader)) return row;
    return refused(403, "permission", "the ACL of the znode does not allow reading");
  }

  private entryAt(reader: Reader, path: string): Entry {
    const row = this.find(reader, path);
    if (isRefused(row)) return { path };
    const { dataLength, mzxid, ephemeralOwner, numChildren } = this.tree.stat(row);
    return {
      path,
      value: previewOf(dataLength, () => this.dataAt(row)),
      revision: hex(mzxid),
      children: numChildren,
      ...(ephemeralOwner !== 0 && { owner: `session ${hex(ephemeralOwner)}` }),
    };
  }

  /**
   * Adds the node's data to a reported change, because watch events carry no data. The data is left out if the node has
   * changed again since.
   */
  private withValue(reader: Reader, change: Change): Change {
    const { revision, value } = this.entryAt(reader, change.path);
    return revision === change.revision ? { ...change, value } : change;
  }

  private dataAt(row: number): Uint8Array {
    return Buffer.from(this.tree.contentAt(row) ?? "", "latin1");
  }
}

/**
 * Authenticates an HTTP client, and returns whether that succeeded.
 * @param authorization - The header's value in UTF-8, with one character per byte.
 */
function logIn(reader: Identification, authorization: string): boolean {
  const [, scheme = "", credentials = ""] = /^(\S+) (.*)$/s.exec(authorization) ?? [];
  if (scheme !== "sasl") return reader.authenticate(scheme, credentials);
  const [user = "", ...rest] = Buffer.from(credentials, "latin1").toString().split(":");
  return reader.logInByPassword(user, rest.join(":"));
}

function momentOf(zxid: number, timeMs: number): string {
  return `${new Date(timeMs).toISOString()}\nzxid ${hex(zxid)}`;
}

/** Formats an ACL entry as the `setAcl` command of zkCli.sh takes it. */
function aclText({ scheme, id, permissions }: AclEntry): string {
  const names = ["create", "delete", "read", "write", "admin"] as const;
  const granted = names.filter((name) => (permissions & Permission[name]) !== 0);
  return `${scheme}:${id}:${granted.map((name) => name[0]).join("")}`;
}
