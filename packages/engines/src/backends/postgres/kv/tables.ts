/**
 * The tables of the transactional key-value store.
 *
 * Each batch of commits locks the single row of `kv_clock`, and gets the next version. A row that is overwritten or
 * deleted moves from `kv` to `kv_history`, so a snapshot is only a version number and needs no open transaction.
 * `horizon` is the oldest version that can still be read, and `kv_pin` holds it back for long snapshots.
 */
import type { MigrationStep } from '../../sql/migrations.ts';
import { index, table } from '../migrations/steps.ts';
import type { Tables } from '../schema.ts';

/** How long history is kept without a pin, and how long a pin lasts. */
export const RETENTION_MS = 120_000;

/** `version` and `place` form the versionstamp. `place` numbers the commits of one batch. */
const ENTRY = `key bytea not null,
  version bigint not null,
  place int not null,
  encoding int not null,
  value bytea not null,
  expire_at_ms bigint`;

export const ENTRY_COLUMNS = 'key, version, place, encoding, value, expire_at_ms';

export const kvSchema = (tables: Tables): MigrationStep[] => [
  table(tables.kv, `${ENTRY},\nprimary key (key)`, { fillfactor: 80 }),
  index('quorate_kv_expiry', tables.kv, '(expire_at_ms) where expire_at_ms is not null'),
  table(tables.kvHistory, `${ENTRY},\nended bigint not null,\nprimary key (key, ended)`),
  index('quorate_kv_history_ended', tables.kvHistory, '(ended)'),
  table(tables.kvClock, 'id int primary key,\nversion bigint not null,\nhorizon bigint not null', { fillfactor: 10 }),
  table(tables.kvPin, 'version bigint primary key,\nuntil timestamptz not null'),
];

export const versionstampOf = (version: string, place: number): string =>
  BigInt(version).toString(16).padStart(16, '0') + place.toString(16).padStart(4, '0');
