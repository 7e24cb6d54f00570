import type { StoredRecord } from '../../ports/backend.ts';
import type { Row } from './client.ts';

/** A row of revision 0 only keeps the place of an answer. */
export const storedIn = ([row]: readonly Row[]): StoredRecord | undefined =>
  row === undefined || BigInt(row['rev'] as number) === 0n
    ? undefined
    : { value: new Uint8Array(row['value'] as Buffer), revision: BigInt(row['rev'] as number) };
