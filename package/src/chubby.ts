/** Locks with sequencers, small files and their caches: the client of Chubby, with all that it can do. */

export {
  type AcquireOptions,
  Chubby,
  ChubbyError,
  type ChubbyReason,
  type ChubbyOptions,
  type FileContents,
  type HeldLock,
  type LockStatus,
  type OpenFile,
  type OpenOptions,
  type SessionEvent,
} from "@quorate/chubby/client";
