export { type Visitor } from "./checkpoint-file.ts";
export { type CheckpointItem, type CheckpointRecords } from "./checkpointer.ts";
export { DataDirectory, type DataDirectoryOptions, type Identity, INIT_NAME, WAL_NAME } from "./data-directory.ts";
export { type Disk, type DiskFile, type Done, type Callback, type OpenMode } from "./disk.ts";
export { diskError, type Owner, StorageError, type StorageFault } from "./errors.ts";
export { MAX_RECORD_BYTES } from "./frame.ts";
export { loadLmdb } from "./load-lmdb.ts";
export { isLockName, type ProcessIdentity, type Processes } from "./lock.ts";
export { otherLogs, placeLog } from "./log-directory.ts";
export { nodeDisk, unsyncedDisk } from "./node-disk.ts";
export { replaceFile } from "./replace-file.ts";
export { type DiskOperation, type DiskFault, SimulatedDisk } from "./simulated-disk.ts";
export {
  copiesOf,
  repairSmallFile,
  type ParseFields,
  readOrEmpty,
  readSmallFile,
  writeSmallFile,
} from "./small-file.ts";
export { syncDirectorySync } from "./sync-directory.ts";
export { scanBlocks } from "./unreadable-blocks.ts";
export { Wal } from "./wal.ts";
export { type StartTimer, type WalOptions, type WalStatistics } from "./wal-options.ts";
