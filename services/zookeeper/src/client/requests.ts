/** Requests of clients: the type of an operation and its record. */

import { Read } from "../gateway/opcodes.ts";
import { JuteWriter } from "../wire/writer.ts";
import { type Acl, OPEN_ACL } from "../state/acl.ts";
import { Op } from "../state/requests.ts";

/** For use alone, or in {@link multi}. */
export interface Operation {
  readonly op: number;
  readonly record: Uint8Array;
}

interface CreateOptions {
  /** One character per byte; null for a node without data. Default empty. */
  readonly data?: string | null;
  readonly acl?: Acl;
  /** {@link EPHEMERAL}, {@link SEQUENTIAL} or both. */
  readonly flags?: number;
  readonly ttlMs?: number;
}

/** The node is deleted with the session. */
export const EPHEMERAL = 1;
/** The server appends a number to the path. */
export const SEQUENTIAL = 2;
const CONTAINER = 4;

export function operation(op: number, write: (out: JuteWriter) => void): Operation {
  const out = new JuteWriter();
  write(out);
  return { op, record: Uint8Array.from(out.take()) };
}

export function create(
  path: string,
  { data = "", acl = OPEN_ACL, flags = 0, ttlMs }: CreateOptions = {},
): Operation {
  const op = flags === CONTAINER ? Op.createContainer : Op.create2;
  return operation(ttlMs === undefined ? op : Op.createTtl, (out) => {
    out.text(path);
    out.binary(data ?? undefined);
    writeAcl(out, acl);
    out.int(flags);
    if (ttlMs !== undefined) out.long(ttlMs);
  });
}

/** @param version - That of the data; -1 for any. */
export function remove(path: string, version: number = -1): Operation {
  return operation(Op.delete, (out) => {
    out.text(path);
    out.int(version);
  });
}

export function check(path: string, version: number = -1): Operation {
  return { ...remove(path, version), op: Op.check };
}

export function setData(path: string, data: string | undefined, version: number = -1): Operation {
  return operation(Op.setData, (out) => {
    out.text(path);
    out.binary(data);
    out.int(version);
  });
}

/** All operations or none. */
export function multi(...operations: readonly Operation[]): Operation {
  return operation(Op.multi, (out) => {
    for (const { op, record } of operations) {
      out.int(op);
      out.boolean(false);
      out.int(-1);
      out.raw(record);
    }
    out.int(-1);
    out.boolean(true);
    out.int(-1);
  });
}

/** Reads of a path. */
type ReadName = "exists" | "getData" | "getChildren2";

/** @param isWatched - Whether the next change causes an event. */
export function read(name: ReadName, path: string, isWatched: boolean = false): Operation {
  return operation(Read[name], (out) => {
    out.text(path);
    out.boolean(isWatched);
  });
}

/** The paths of this session's ephemeral nodes that begin with a prefix. The reply has the form of a list of children. */
export function readEphemerals(prefix: string): Operation {
  return operation(Read.getEphemerals, (out) => out.text(prefix));
}

/** A mode of {@link watchTree}. */
const RECURSIVE = 1;

/** Lets this connection's server catch up with the leader. */
export function sync(path: string): Operation {
  return operation(Read.sync, (out) => out.text(path));
}

/** Causes an event for each change of the node and of all below it. */
export function watchTree(path: string): Operation {
  return operation(Read.addWatch, (out) => {
    out.text(path);
    out.int(RECURSIVE);
  });
}

export function writeAcl(out: JuteWriter, acl: Acl): void {
  out.vector(acl, (writer, { permissions, scheme, id }) => {
    writer.int(permissions);
    writer.text(scheme);
    writer.text(id);
  });
}
