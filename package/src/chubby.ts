/**
 * Locks with sequencers, small files and their caches: the client of Chubby, with all that it can do.
 * @module quorate/chubby
 */

export {
  type AcquireOptions,
  Cells,
  Chubby,
  ChubbyError,
  type ChubbyReason,
  type ChubbyOptions,
  type FileContents,
  type HeldLock,
  type LockStatus,
  type OpenFile,
  type OpenOptions,
  parseSequencer,
  type SessionEvent,
} from "@quorate/chubby/client";
