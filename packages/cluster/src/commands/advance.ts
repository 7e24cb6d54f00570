/**
 * Records that the cluster keeps for itself, each with an epoch: who owns a partition. They are no keys: no client can read or write them, they make no revision, and are in no
 * hash and no quota.
 */
import { Kind } from '../protocol/codec/kinds.ts';
import { type EpochRecord, readEpochRecords, writeEpochRecords } from '../protocol/epoch-records.ts';
import { coreError } from '../protocol/messages.ts';
import type { CommandDefinition } from './command.ts';

export const ADVANCE_SINCE = 7;
const EPOCH_RECORDS_MAX = 16_384;
/** Of name and value together. */
export const EPOCH_RECORD_BYTES_MAX = 16_384;

/**
 * Each record is taken unless its name has had that epoch: so of all who want to go on from the same one, one does. An epoch may be further on than the next, for its history may
 * have begun before there was this core.
 */
export interface AdvanceCommand {
  readonly kind: 'advance';
  readonly records: readonly EpochRecord[];
}
export interface AdvanceResponse {
  readonly kind: 'advance';
  readonly revision: number;
  /** For each that was asked for the one that counts now. */
  readonly records: readonly EpochRecord[];
}

export const advance: CommandDefinition<AdvanceCommand, AdvanceResponse> = {
  kind: 'advance',
  code: Kind.advance,
  since: ADVANCE_SINCE,
  fromClients: false,
  whenCorrupt: 'refused',
  answer: {
    kind: 'advance',
    code: Kind.advance,
    isSmall: false,
    write: (writer, { records }) => writeEpochRecords(writer, records),
    read: (reader, revision) => ({ kind: 'advance', revision, records: readEpochRecords(reader) }),
  },
  write: (writer, { records }) => writeEpochRecords(writer, records),
  read: (reader) => ({ kind: 'advance', records: readEpochRecords(reader) }),
  check({ records }) {
    if (records.every(({ name, value }) => name.length + value.length <= EPOCH_RECORD_BYTES_MAX)) return undefined;
    return coreError('request-too-large', { detail: `a record has at most ${EPOCH_RECORD_BYTES_MAX} bytes` });
  },
  apply({ epochs, space }, { records }) {
    if (epochs.size + records.filter(({ name }) => !epochs.has(name)).length > EPOCH_RECORDS_MAX)
      return coreError('invalid-request', { detail: `there is room for ${EPOCH_RECORDS_MAX} records` });
    for (const record of records) {
      const known = epochs.get(record.name);
      if (known === undefined || known.epoch < record.epoch) epochs.set(record.name, record);
    }
    return { kind: 'advance', revision: space.revision, records: records.map(({ name }) => epochs.get(name)!) };
  },
};
