export {
  type DataDirectory,
  lockDataDirectory,
  openDataDirectory,
  RECOVERY_PLAN,
  readDataDirectoryOwner,
} from './data-directory.ts';
export { StorageError, type StorageErrorCode } from './errors.ts';
export { hasBegun, hasLostItsLog, isFirstStart, markBegun, NEW_DISK } from './first-start.ts';
export { HISTORY_FILE, HistoryFile } from './history-file.ts';
export type { LogOwner } from './log-recovery.ts';
export { type LogStoreOptions, openLogStore } from './log-store.ts';
export { openSnapshotStore } from './snapshot-store.ts';
export {
  GroupId,
  type HistoryStore,
  type LogStore,
  type PersistRequest,
  type RecoveredGroup,
  type SnapshotReader,
  type SnapshotStore,
  type SnapshotWriter,
} from './types.ts';
