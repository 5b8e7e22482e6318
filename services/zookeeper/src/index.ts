export { adoptTree, type FetchedTree, fetchLaterTree, queryInitialStates } from "./migration/adoption.ts";
export { type Rehearsal, rehearse } from "./migration/rehearsal.ts";
export { hexOf, readDataDirectory } from "./migration/data-directory.ts";
export { writeSnapshotFile } from "./migration/snapshot-file.ts";
export {
  convert,
  convertBack,
  markConverted,
  repairConverted,
  parseState,
  stateIn,
  unconvertedFiles,
} from "./migration/conversion.ts";
export { jvmOptions } from "./compat/jvm-options.ts";
export {
  checkGroups,
  FIXED_GROUPS,
  INITIALIZE,
  mayBeginEmpty,
  nodeDirectory,
  placeOf,
  type ServerPlacement,
} from "./compat/place.ts";
export { memberName, nameAfter } from "./ensemble/member-names.ts";
export { translate } from "./compat/translate.ts";
export type { FromZooConfig } from "./prepare.ts";
export { ZooConfigError } from "./compat/config-error.ts";
export { readZooConfig, type ZooConfig } from "./compat/zoo-config.ts";
