/**
 * The full Chubby client: locks with sequencers, and small files with client-side caching.
 * @module quorate/chubby
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";
export {
  type AcquireOptions,
  Cells,
  type ChangeOptions,
  Chubby,
  ChubbyError,
  type ChubbyReason,
  type ChubbyOptions,
  type FileContents,
  type FileLockStatus,
  type HeldLock,
  type OpenFile,
  type OpenFileOptions,
  parseSequencer,
  type SessionEvent,
} from "@quorate/chubby/client";
