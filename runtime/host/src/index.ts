export { type Ports } from "./members/announced-ports.ts";
export { BACKGROUND_SLICE_MS, yieldToRequests } from "./group/background.ts";
export { changeGroup, type ChangeMembers, type MemberProblem } from "./members/change-members.ts";
export { type HostTls, mutualTls, type PeerTls, PRE_SHARED_KEYS } from "./transport/certificates.ts";
export { type SharedSetting } from "./transport/shared-settings.ts";
export { Driver, type DriverOptions, type SharedLog, type SharedTransport } from "./driver.ts";
export { type EngineName, engines, isEngineName, type LogSettings } from "@quorate/consensus";
export { StorageError } from "@quorate/storage";
export { HostError, type HostErrorData } from "./errors.ts";
export {
  firstState,
  type GroupKind,
  type NewMember,
  readSurvivor,
  type Survivor,
  type SurvivingGroup,
  writeMember,
} from "./founding.ts";
export { type GroupState, type OpenGroupState } from "./group/group-state.ts";
export { ClientSession, Group, type GroupStatus, type Member, NOT_CAUGHT_UP, type ReadLevel } from "./group/group.ts";
export { addProcessMetrics, type NodeMetrics } from "./metrics.ts";
export { type GroupOptions, type NodeEvent } from "./group/hosted-group.ts";
export { markReplacement, rejectDirectory, setAsideIfRejected } from "./members/disk-standing.ts";
export { RecordedDisks } from "./members/known-disks.ts";
export { memberAddress } from "./members/membership.ts";
export { clusterIdOf, recoveredToken } from "./cluster-id.ts";
export { type NodeOptions } from "./node-options.ts";
export { Node, type ProcessOptions } from "./node.ts";
export { Channel, type Far } from "./thread/channel.ts";
export { type NodeGroup, type SavedState } from "./group/node-group.ts";
export { type ServiceNode, ThreadNode } from "./thread/thread-node.ts";
export { type ThreadProcesses } from "./thread/thread-processes.ts";
export { givenName, unusedName } from "./members/reused-name.ts";
export { isUnstartedMember, unstartedMember } from "./members/unstarted-member.ts";
export type { PeerLogin } from "./transport/login.ts";
