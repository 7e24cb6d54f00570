/** What the dashboard shares with the HTTP port. Not part of the public API. */
export type { BackupStatus } from './http/live/backups.ts';
export { clusterReader } from './http/live/cluster-reader.ts';
export type { LocksPage, LockView } from './http/live/locks-page.ts';
export type { RangeRow, RangesPage } from './http/live/ranges-page.ts';
