export { type Ports } from "./server/members/announced-ports.ts";
export { BACKGROUND_SLICE_MS, yieldToRequests } from "./server/background.ts";
export { changeGroup, type ChangeMembers, type MemberProblem } from "./server/members/change-members.ts";
export { type HostTls, mutualTls, type PeerTls, PRE_SHARED_KEYS } from "./server/transport/certificates.ts";
export { type SharedSetting } from "./server/transport/shared-settings.ts";
export { DISK_HANGS, Driver, type DriverOptions, type SharedLog, type SharedTransport } from "./core/driver.ts";
export { type EngineName, engines, isEngineName, type LogSettings } from "@quorate/consensus";
export { StorageError } from "@quorate/storage";
export { type BackupFormat, type Frame, FrameWriter, readFrames } from "./core/backup-frames.ts";
export { checkMajority } from "./core/group/majority-check.ts";
export { transferLeadership } from "./core/group/transfer.ts";
export { HostError, type HostErrorData } from "./core/errors.ts";
export { publicError } from "./core/public-error.ts";
export {
  initialState,
  type GroupKind,
  type NewMember,
  readSurvivor,
  type Survivor,
  type SurvivingGroup,
  writeMember,
} from "./server/stopped-node.ts";
export { type GroupState, type OpenGroupState } from "./core/group/group-state.ts";
export {
  ClientSession,
  Group,
  type GroupStatus,
  type Member,
  NOT_CAUGHT_UP,
  type ReadLevel,
} from "./core/group/group.ts";
export { addProcessMetrics, type NodeMetrics } from "./server/metrics.ts";
export { type GroupOptions, type NodeEvent } from "./core/group/hosted-group.ts";
export {
  divergedAt,
  isMarkedFounder,
  isMarkedIndependent,
  markFounder,
  markJoiner,
  readOrigin,
  rejectDirectory,
  setAsideIfRejected,
  unmarkFounder,
} from "./server/members/marker-files.ts";
export { readAdmissionState } from "./server/members/admission-file.ts";
export { memberAddress } from "./core/membership.ts";
export { type NodeOptions } from "./server/node-options.ts";
export type { UnservedData } from "./server/process-table.ts";
export { Node } from "./server/node.ts";
export { type ProcessOptions } from "./core/hosted-process.ts";
export { Channel, type Remote } from "./server/thread/channel.ts";
export { type NodeGroup, type SavedState } from "./core/group/node-group.ts";
export { type ServiceNode, ThreadNode } from "./server/thread/thread-node.ts";
export { type ThreadProcesses } from "./server/thread/thread-processes.ts";
export { type ClusterIdentity, fencedState, givenName, type Origin } from "@quorate/consensus/admission";
export { unusedName } from "./server/members/reused-name.ts";
export { isUnstartedMember, unstartedMember } from "./core/unstarted-member.ts";
export type { PeerLogin } from "./server/transport/login.ts";
