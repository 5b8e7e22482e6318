/** Locks with sequencers, small files and their caches: the client of the lock service, with all that it can do. */

export {
  type AcquireOptions,
  Chubby,
  ChubbyError,
  type ChubbyErrorCode,
  type ChubbyOptions,
  type FileContents,
  type HeldLock,
  type LockStatus,
  type OpenFile,
  type OpenOptions,
  type SessionEvent,
} from "@quorate/chubby/client";
