export { parseSequencer, type Sequencer } from "@quorate/chubby-protocol";

export { Cells, LOCAL, parseCellName } from "./cells.ts";
export { Chubby, type ChubbyOptions, type FileLockStatus, type OpenFileOptions } from "./chubby.ts";
export { ChubbyError, type ChubbyReason, hasReason } from "./errors.ts";
export type { HeldLock } from "./held-lock.ts";
export { Mirror, type MirrorOptions } from "./mirror.ts";
export type { SessionEvent } from "./live-session.ts";
export type { AcquireOptions, ChangeOptions, FileContents, OpenFile } from "./open-file.ts";
