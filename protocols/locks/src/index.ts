export { isAllowed } from "./cell/access.ts";
export { Cell, FILE_BYTES } from "./cell/cell.ts";
export {
  type CellOp,
  type Command,
  commandCodec,
  CREATIONS,
  type HandleOp,
  type OpenOp,
} from "./cell/commands.ts";
export { type EventName, EVENTS, type HandleEvent } from "./cell/events.ts";
export { isPath } from "./cell/paths.ts";
export {
  type Acl,
  type Interest,
  INTERESTS,
  LOCK_MODES,
  type LockMode,
  type Right,
  RIGHTS,
} from "./cell/records.ts";
export { type CellResult, type RefusalCode, REFUSALS } from "./cell/results.ts";
export { parseSequencer, type Sequencer, sequencerText } from "./cell/sequencer.ts";
export { type CachedFile, FileCache } from "./client/file-cache.ts";
export { Session, type SessionState } from "./client/session.ts";
export type { Answer, Call, Change, KeepAlive, Notice, Read, Stat } from "./master/calls.ts";
export { CachedFiles } from "./master/cached-files.ts";
export { CellServer, type Executed } from "./master/cell-server.ts";
export { Lease } from "./master/lease.ts";
export { Master } from "./master/master.ts";
export { longestHoldMs, SESSION_DEFAULTS, type SessionSettings } from "./master/settings.ts";
export { type Effect, Step } from "./master/step.ts";
