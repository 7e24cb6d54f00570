import { checkName } from '../../runtime/validation/arguments.ts';
import { PAGE_MAX } from './bulk.ts';
import { checkInteger, type QueueListOptions } from './options.ts';

/** Validates the options of one page of jobs, and applies their defaults. */
export function checkPage({ limit, cursor, valueMaxBytes }: QueueListOptions): {
  limit: number;
  cursor: string | undefined;
  valueMaxBytes: number | undefined;
} {
  return {
    limit: checkInteger('limit', limit ?? 100, 1, PAGE_MAX),
    cursor: cursor === undefined ? undefined : checkName(cursor, 'cursor'),
    valueMaxBytes: valueMaxBytes === undefined ? undefined : checkInteger('valueMaxBytes', valueMaxBytes, 0),
  };
}
