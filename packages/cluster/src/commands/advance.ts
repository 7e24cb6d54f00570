import { Kind } from '../protocol/codec/kinds.ts';
import { type EpochRecord, readEpochRecords, writeEpochRecords } from '../protocol/epoch-records.ts';
import { coreError } from '../protocol/messages.ts';
import type { CommandDefinition } from './command.ts';

/**
 * The protocol version that introduced epoch records: internal records such as the owners of a partition. They are not
 * keys, so clients cannot access them, and they do not affect the revision, the hash or the quota.
 */
export const ADVANCE_SINCE = 7;
const EPOCH_RECORDS_MAX = 16_384;
/** Maximum size of a record's name and value together. */
export const EPOCH_RECORD_BYTES_MAX = 16_384;

/**
 * Stores each record whose epoch is higher than the stored one, so that one of several competing proposals wins. An
 * epoch may skip ahead, because a record's history can be older than this cluster.
 */
export interface AdvanceCommand {
  readonly kind: 'advance';
  readonly records: readonly EpochRecord[];
}
export interface AdvanceResponse {
  readonly kind: 'advance';
  readonly revision: number;
  /** The current record for each name in the command. */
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
