/**
 * Everything that can go wrong with a data directory, as one closed union. Each fault carries the data that a program
 * needs to react, and has a one-line message that tells operators the problem and, where it can, the remedy. Bugs are
 * not included, because they are the kernel's `InvariantViolation`s.
 */

import { isError, messageOf, unreachable } from "@quorate/kernel";

/** The owner of a data directory. */
export interface Owner {
  /** Stands for the settings that the members of the owner's cluster share. */
  readonly clusterToken: string;
  readonly nodeId: string;
}

/** All faults of the disk and of its content. Offsets and sizes are in bytes. */
export type StorageFault =
  | { readonly code: "locked"; readonly path: string; readonly pid: number }
  | { readonly code: "identityMismatch"; readonly path: string; readonly expected: Owner; readonly found: Owner }
  | { readonly code: "corruptIdentity"; readonly path: string; readonly reason: string }
  /** The path holds no node's data. `nodes` lists nearby directories that do. */
  | { readonly code: "noNode"; readonly path: string; readonly nodes: readonly string[] }
  | { readonly code: "notADataDirectory"; readonly path: string; readonly found: string }
  /** The path is not a data directory itself, but its subdirectories `nodes` are. */
  | { readonly code: "nodesBelow"; readonly path: string; readonly nodes: readonly string[] }
  | { readonly code: "unsupportedFormat"; readonly path: string; readonly found: number; readonly supported: number }
  | { readonly code: "corruptRecord"; readonly path: string; readonly offset: number; readonly sequence?: number }
  | { readonly code: "missingSegment"; readonly path: string; readonly sequence: number }
  | { readonly code: "corruptCheckpoint"; readonly path: string; readonly offset: number }
  | { readonly code: "missingCheckpoint"; readonly path: string; readonly group: number; readonly sequence: number }
  | { readonly code: "recordTooLarge"; readonly bytes: number; readonly limit: number }
  | { readonly code: "checkpointRecords"; readonly group: number; readonly cause: unknown }
  | { readonly code: "closed"; readonly path: string }
  | { readonly code: "diskFull"; readonly operation: string; readonly path: string }
  | { readonly code: "io"; readonly operation: string; readonly path: string; readonly cause: unknown };

/** This package's only error class. `fault` says what went wrong. */
export class StorageError extends Error {
  override readonly name = "StorageError";
  /** The fault with its data. */
  readonly fault: StorageFault;

  constructor(fault: StorageFault) {
    super(describe(fault), "cause" in fault ? { cause: fault.cause } : undefined);
    this.fault = fault;
  }

  /** The code of the fault, for a `switch`. */
  get code(): StorageFault["code"] {
    return this.fault.code;
  }
}

/** Wraps a system error in a `StorageError`. A full disk gets the code `diskFull`, and everything else gets `io`. */
export function diskError(operation: string, path: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  const code = errnoOf(cause);
  if (code === "ENOSPC" || code === "EDQUOT") {
    return new StorageError({ code: "diskFull", operation, path });
  }
  return new StorageError({ code: "io", operation, path, cause });
}

/** The system's error code (`ENOENT`), or undefined. */
export function errnoOf(error: unknown): string | undefined {
  if (!isError(error) || !("code" in error)) return undefined;
  return typeof error.code === "string" ? error.code : undefined;
}

/** Whether an operation has failed because the device cannot read the data. */
export function isUnreadable(error: unknown): error is StorageError {
  return error instanceof StorageError && errnoOf(error.cause) === "EIO";
}

/** Ends the message about damage. What helps depends on the node's cluster, so the host adds the remedy. */
const UNCHANGED = "; nothing was modified";

function describe(fault: StorageFault): string {
  switch (fault.code) {
    case "locked":
      return `${fault.path} is in use by process ${fault.pid}: stop that process, which may run in another container, or choose another directory`;
    case "identityMismatch":
      return fault.found.nodeId === fault.expected.nodeId
        ? `${fault.path} belongs to a cluster with the name or token "${fault.found.clusterToken}": correct the settings or choose another directory`
        : `${fault.path} belongs to node "${fault.found.nodeId}", not to node "${fault.expected.nodeId}": correct the settings or choose another directory`;
    case "corruptIdentity":
      return `${fault.path} cannot be read (${fault.reason}): put back a copy of that file. Or move the data away, and let the member rejoin its cluster or restore a backup${UNCHANGED}`;
    case "noNode": {
      const remedy = fault.nodes.length === 0 ? "check the path" : `choose ${fault.nodes.join(" or ")}`;
      return `${fault.path} has no data of a node: ${remedy}`;
    }
    case "notADataDirectory":
      return `${fault.path} is not a data directory but contains "${fault.found}": choose an empty or a new directory`;
    case "nodesBelow":
      return `${fault.path} is not a data directory but contains the data of a node: choose ${fault.nodes.join(" or ")}, or a new directory for a node without data`;
    case "unsupportedFormat": {
      const remedy =
        fault.found < fault.supported
          ? "start the build that wrote it, take a backup, and restore that with this one"
          : "run the later version that wrote it";
      return `${fault.path} has format ${fault.found}, but this version reads format ${fault.supported}: ${remedy}`;
    }
    case "corruptRecord":
      return (
        `${fault.path} is damaged at offset ${fault.offset}` +
        `${fault.sequence === undefined ? "" : ` (record ${fault.sequence})`}, in acknowledged data that is still needed${UNCHANGED}`
      );
    case "missingSegment":
      return `${fault.path} is missing, with all records from ${fault.sequence} on${UNCHANGED}`;
    case "corruptCheckpoint":
      return `${fault.path} is damaged at offset ${fault.offset}${UNCHANGED}`;
    case "missingCheckpoint":
      return `${fault.path}, the checkpoint of group ${fault.group} at ${fault.sequence}, is missing${UNCHANGED}`;
    case "recordTooLarge":
      return `a record of ${fault.bytes} bytes exceeds the limit of ${fault.limit}: split it`;
    case "checkpointRecords":
      return `the records of a checkpoint of group ${fault.group} failed (${messageOf(fault.cause)}): this is a bug, report it`;
    case "closed":
      return `${fault.path} is closed: open it again to write`;
    case "diskFull":
      return `no space left to ${fault.operation} ${fault.path}: free some and start again`;
    case "io":
      return `cannot ${fault.operation} ${fault.path} (${messageOf(fault.cause)}): check the disk and its permissions, then start again`;
    default:
      return unreachable(fault);
  }
}
