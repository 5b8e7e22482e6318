export { checkBackup, type SavedGroup } from "./backup/backup.ts";
export {
  recover,
  type RecoverOptions,
  type SurvivingData,
  restore,
  type Restored,
  type RestoreOptions,
} from "./backup/restore-and-recover.ts";
export { hasNodeData, refuseIncomplete } from "./backup/directory-swap.ts";
export { adviceToMove } from "./chain/chain-place.ts";
export { moveChain } from "./chain/move-chain.ts";
export { type KnownMember, readKnownMembers } from "./members/known-members.ts";
export { readSavedCluster, saveCluster, type SavedCluster } from "./members/saved-cluster.ts";
export { type Addresses, type Leadership, RunningNode, type RunningNodeOptions } from "./running-node.ts";
export type { Listeners } from "./listeners.ts";
export { type CompleteSettings, nodeSettings } from "./settings/node-settings.ts";
export { resolveSettings } from "./settings/resolve.ts";
export { finalSettings, asTransientError } from "./members/cluster-settings.ts";
export { FIRST_APPLICATION_ID } from "./unserved-data.ts";
export { pauseServiceThreads } from "./threads/service-thread.ts";
