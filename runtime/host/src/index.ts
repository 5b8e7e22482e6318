export { type Ports } from "./announced-ports.ts";
export { BACKGROUND_SLICE_MS, yieldToRequests } from "./background.ts";
export { changeGroup, type ChangeMembers, type MemberProblem } from "./change-members.ts";
export { type HostTls, mutualTls, type PeerTls } from "./transport/certificates.ts";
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
export { type GroupState, type OpenGroupState } from "./group-state.ts";
export { ClientSession, Group, type GroupStatus, type Member, type ReadLevel } from "./group.ts";
export { addProcessMetrics, type NodeMetrics } from "./metrics.ts";
export { type GroupOptions, type NodeEvent } from "./hosted-group.ts";
export { RecordedDisks } from "./known-disks.ts";
export { memberAddress } from "./membership.ts";
export { clusterIdOf, recoveredToken } from "./cluster-id.ts";
export { type NodeOptions } from "./node-options.ts";
export { Node, type ProcessOptions } from "./node.ts";
export { Channel, type Far } from "./thread/channel.ts";
export { type NodeGroup, type SavedState } from "./node-group.ts";
export { type ServiceNode, ThreadNode } from "./thread/thread-node.ts";
export { type ThreadProcesses } from "./thread/thread-processes.ts";
export { givenName, unusedName } from "./reused-name.ts";
export { isUnstartedMember, unstartedMember } from "./unstarted-member.ts";
