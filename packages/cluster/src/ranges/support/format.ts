import { StorageError } from '../../storage/errors.ts';
import { RANGES_FORMAT } from '../protocol/commands.ts';

/** Throws a `StorageError` for data from a later release. */
export function expectFormat(format: unknown, what: string): void {
  if (format === RANGES_FORMAT) return;
  const found = `${what} of the key-value store has format ${format}, and this release reads format ${RANGES_FORMAT}`;
  throw new StorageError('version', `${found}: use the release that wrote it`);
}
