/**
 * The full Chubby client: locks with sequencers, and small files with client-side caching.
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
