/** Builds client requests. Each consists of an opcode and an encoded record. */

import { Read } from "../gateway/opcodes.ts";
import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import { type Acl, OPEN_ACL } from "../state/acl.ts";
import { Op } from "../state/requests.ts";

/** An encoded request, which can be sent alone or as part of a {@link multi}. */
export interface Operation {
  readonly op: number;
  readonly record: Uint8Array;
}

interface CreateOptions {
  /** The node's data with one character per byte, or null for a node without data. Default: empty. */
  readonly data?: string | null;
  readonly acl?: Acl;
  /** {@link EPHEMERAL}, {@link SEQUENTIAL}, both, or {@link CONTAINER}. */
  readonly flags?: number;
  readonly ttlMs?: number;
}

/** Create flag: the node is deleted when its session ends. */
export const EPHEMERAL = 1;
/** Create flag: the server appends a sequence number to the path. */
export const SEQUENTIAL = 2;
/** Create flag: the servers delete the node some time after its last child. It cannot be combined with the others. */
export const CONTAINER = 4;

export function operation(op: number, write: (out: JuteWriter) => void): Operation {
  const out = new JuteWriter();
  write(out);
  return { op, record: Uint8Array.from(out.take()) };
}

export function create(path: string, { data = "", acl = OPEN_ACL, flags = 0, ttlMs }: CreateOptions = {}): Operation {
  const op = flags === CONTAINER ? Op.createContainer : Op.create2;
  return operation(ttlMs === undefined ? op : Op.createTtl, (out) => {
    out.text(path);
    out.binary(data ?? undefined);
    writeAcl(out, acl);
    out.int(flags);
    if (ttlMs !== undefined) out.long(ttlMs);
  });
}

/**
 * Deletes a node.
 * @param version - The expected data version, or -1 for any.
 */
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

/** Combines operations into one that applies all of them or none. */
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

/** Returns the path of an operation that can be part of a {@link multi}. All such records begin with it. */
export function targetOf({ record }: Operation): string {
  return new JuteReader(record).text();
}

/** The read operations that take a path and a watch flag. */
type ReadName = "exists" | "getData" | "getChildren2";

/** @param isWatched - Whether to set a watch, which fires once at the next change. */
export function read(name: ReadName, path: string, isWatched: boolean = false): Operation {
  return operation(Read[name], (out) => {
    out.text(path);
    out.boolean(isWatched);
  });
}

export function getAcl(path: string): Operation {
  return operation(Read.getAcl, (out) => out.text(path));
}

/**
 * Lists this session's ephemeral nodes whose paths begin with `prefix`. The reply has the same form as a list of
 * children.
 */
export function readEphemerals(prefix: string): Operation {
  return operation(Read.getEphemerals, (out) => out.text(prefix));
}

/** The `addWatch` mode for a persistent recursive watch, used by {@link watchTree}. */
const RECURSIVE = 1;

/** Lets this connection's server catch up with the leader. */
export function sync(path: string): Operation {
  return operation(Read.sync, (out) => out.text(path));
}

/** Sets a persistent watch that fires for every change to the node or its descendants. */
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
