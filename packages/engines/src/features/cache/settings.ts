/** The validated options of a cache, and the timings that all its parts share. */
import { fieldOf } from '@quorate/patterns/base';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { guardedListener } from '../../runtime/handlers/listeners.ts';
import { boundOption, checkAbove, checkFrom, checkName } from '../../runtime/validation/arguments.ts';
import type { CacheOptions } from './options.ts';

/** The timeout of a request to the backend. It is short, because a cache can always fall back on its loader. */
export const BACKEND_TIMEOUT_MS = 2000;
/** After a loader has failed, no instance calls it for that key during this time. */
export const LOADER_RETRY_MS = 1000;

export interface CacheSettings extends Required<Omit<CacheOptions, 'onError'>> {
  readonly name: string;
  /** How long a value can be of any use. Its record expires after this. */
  readonly usefulMs: number;
  /** Reports an error that no caller sees. Never throws. */
  readonly report: (key: string, error: unknown) => void;
}

export function settingsOf(context: Context<unknown>, name: string, options: CacheOptions): CacheSettings {
  checkName(name);
  if (name.includes('/')) throw invalid(`name must not contain "/": ${name}`);
  const { freshMs, staleMs = 0, staleIfErrorMs = 0, loadMs = 10_000, entriesMax = 1000 } = options ?? {};
  checkAbove('freshMs', freshMs, 0);
  checkAbove('loadMs', loadMs, 0);
  checkFrom('staleMs', staleMs, 0);
  checkFrom('staleIfErrorMs', staleIfErrorMs, 0);
  if (!Number.isInteger(entriesMax) || entriesMax < 1)
    throw invalid(`entriesMax must be an integer >= 1, not ${shown(entriesMax)}`);
  const usefulMs = freshMs + Math.max(staleMs, staleIfErrorMs, LOADER_RETRY_MS);
  const report = reporterFor(context, name, boundOption(options, 'onError'));
  return { name, freshMs, staleMs, staleIfErrorMs, loadMs, entriesMax, usefulMs, report };
}

/**
 * Errors that will not go away by themselves. `invalid-argument` comes from a client whose responses are unreadable.
 */
const REFUSALS = ['refused', 'not-prepared', 'invalid-argument'];

function reporterFor(
  { warnings, shutdown: { closing } }: Context<unknown>,
  name: string,
  onError: CacheOptions['onError'],
): CacheSettings['report'] {
  const warnOfRefusal = (_key: string, error: unknown): void => {
    if (!(error instanceof EngineError && REFUSALS.includes(error.code))) return;
    const message = `the backend refused a request of cache ${name}, so each instance loads values for itself: ${error.message}`;
    warnings.once('QUORATE_CACHE', message, { key: `cache refused ${name}` });
  };
  const listener =
    onError === undefined ? warnOfRefusal : guardedListener(warnings, `onError of cache ${name}`, onError);
  return (key, error) => {
    if (closing.aborted && [error, fieldOf(error, 'cause')].includes(closing.reason)) return;
    listener(key, error);
  };
}
