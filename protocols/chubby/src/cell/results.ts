/**
 * The results of commands. The tags and the order of the refusal codes are stored on disk: append new ones, but never
 * reorder them.
 */

import { bool, type Codec, oneOf, text, uint, union } from "@quorate/kernel";

export const REFUSALS = [
  /** The request is invalid whatever the state is. */
  "badRequest",
  /** Another master has taken over since the command was sent. */
  "staleEpoch",
  /** The session has ended, and with it its handles and locks. */
  "expired",
  /** The handle is closed, or its file was deleted. */
  "invalidHandle",
  "notFound",
  /** The file exists, but was to be created. */
  "exists",
  "notEmpty",
  /** An ACL forbids the request, or the handle was not opened with the necessary right. */
  "permission",
  /** The file was changed since the generation that the request names. */
  "staleGeneration",
  /** The sequencer that was set on the handle is no longer valid, because its lock was released or has passed on. */
  "staleSequencer",
  /** Another handle holds the lock. */
  "busy",
  /** An administrator has broken the lock. */
  "lockLost",
  /** A file is too large, or there are too many files, sessions or handles. */
  "quota",
  /**
   * This `open` request is a delayed duplicate. Its retry count is lower than that of an `open` which the same session
   * has already made.
   */
  "staleRequest",
] as const;
export type RefusalCode = (typeof REFUSALS)[number];

export type Refused = { readonly type: "refused"; readonly code: RefusalCode; readonly reason: string };

export type CellResult =
  | { readonly type: "done" }
  /** The sender is now the master, with this epoch. */
  | { readonly type: "leading"; readonly epoch: number }
  | { readonly type: "opened"; readonly isCreated: boolean; readonly instance: number }
  | { readonly type: "written"; readonly generation: number }
  /** The handle holds the lock, under this lock generation. */
  | { readonly type: "held"; readonly generation: number }
  /** The handle waits for the lock. */
  | { readonly type: "waiting" }
  | Refused;

// The codec is frozen because all cells share it, and processes may share only immutable data (kernel K2).
export const resultCodec: Codec<CellResult> = Object.freeze(
  union<CellResult>({
    done: [1, {}],
    leading: [2, { epoch: uint }],
    opened: [3, { isCreated: bool, instance: uint }],
    written: [4, { generation: uint }],
    held: [5, { generation: uint }],
    waiting: [6, {}],
    refused: [7, { code: oneOf(REFUSALS), reason: text }],
  }),
);

export const DONE: CellResult = Object.freeze({ type: "done" });

export function refused(code: RefusalCode, reason: string): Refused {
  return { type: "refused", code, reason };
}
