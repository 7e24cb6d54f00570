/** The former names of options. They keep working, but the manual and the error messages use only the current ones. */
import { invalid } from '../errors/engine-error.ts';
import { boundOption, checkKnown } from './arguments.ts';

/** For each call, the current name of each former one. */
const ALIASES = {
  // `retryDelayMs` replaces `baseMs` and `capMs` together, so these two are passed on unchanged.
  cron: { runningMax: 'concurrentMax', baseMs: 'baseMs', capMs: 'capMs' },
  job: { runningMax: 'concurrentMax', baseMs: 'baseMs', capMs: 'capMs' },
  'outbox.relay': { sendingMax: 'concurrentMax', sendMs: 'runMaxMs', delayMs: 'retryDelayMs' },
  startActors: { leaseMs: 'ttlMs' },
  alarm: { afterMs: 'delayMs', at: 'runAt' },
} as const;

type AliasedCall = keyof typeof ALIASES;

/** The options `O` of a call, without their former names. */
export type CurrentOptions<Call extends AliasedCall, O> = Omit<O, keyof (typeof ALIASES)[Call]>;

/**
 * Returns a plain copy of the defined options under their current names, with methods bound to the original. Rejects
 * unknown options, and one that is set under both of its names.
 *
 * @param known The current names.
 */
export function currentOptions<Call extends AliasedCall, O extends object>(
  call: Call,
  options: O,
  known: { readonly [Name in keyof Required<CurrentOptions<Call, O>>]: true },
): CurrentOptions<Call, O> {
  const aliases: Readonly<Record<string, string>> = ALIASES[call];
  checkKnown(call, options, known, aliases);
  const current: Record<string, unknown> = {};
  for (const name of [...Object.keys(known), ...Object.keys(aliases)]) {
    const value = boundOption(options ?? {}, name as keyof O);
    if (value === undefined) continue;
    const currentName = aliases[name] ?? name;
    if (currentName in current) throw invalid(`${call}: ${name} is the former name of ${currentName}: set only one`);
    current[currentName] = value;
  }
  return current as CurrentOptions<Call, O>;
}
