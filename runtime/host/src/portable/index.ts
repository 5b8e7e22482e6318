/** The part of the host that also loads in a browser. `browser.test.ts` checks that it imports no Node module. */

export { soon, unref } from "@quorate/net/turn";

export { type BackupFormat, type Frame, FrameWriter, readFrames } from "../core/backup-frames.ts";
export { DISK_HANGS, type Driver } from "../core/driver.ts";
export { checkMajority } from "../core/group/majority-check.ts";
export { transferLeadership } from "../core/group/transfer.ts";
export { HostError, type HostErrorData } from "../core/errors.ts";
export type { InitialState } from "../core/group/founding-group.ts";
export type { Group, GroupStatus, Member, ReadLevel } from "../core/group/group.ts";
export type { GroupOptions } from "../core/group/hosted-group.ts";
export { publicError } from "../core/public-error.ts";
export { checkMember, createHost, createPortableNode, type Host } from "./create-host.ts";
export { indexedDbStorage } from "./indexed-db-storage.ts";
export { memoryStorage } from "./memory-storage.ts";
export {
  type Endpoint,
  HOST_OPTIONS,
  type HostOptions,
  type MemberOptions,
  type Storage,
  type Transport,
} from "./options.ts";
export { broadcastChannelTransport, messagePortTransport, type Port } from "./port-transports.ts";
export {
  type WebSocketLike,
  type WebSocketOptions,
  webSocketRelay,
  webSocketTransport,
} from "./web-socket-transport.ts";
