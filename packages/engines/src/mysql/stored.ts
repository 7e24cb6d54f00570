import type { Stored } from '../ports.ts';
import type { Row } from './client.ts';

/** A row of revision 0 is being tried by another transaction, and seen only by one that reads what is not committed. */
export const storedIn = ([row]: readonly Row[]): Stored | undefined =>
  row === undefined || BigInt(row['rev'] as number) === 0n
    ? undefined
    : { value: new Uint8Array(row['value'] as Buffer), revision: BigInt(row['rev'] as number) };
