/** Expiry options such as `EX 10`, `PXAT 1700000000000` and `NX`. */
import { toBinary } from '../../data/keyspace.ts';
import { toInteger } from '../../data/numbers.ts';
import { ErrorReply } from '../../resp/reply.ts';

const UNITS: Readonly<Record<string, (given: number, nowMs: number) => number>> = {
  EX: (given, nowMs) => nowMs + given * 1000,
  PX: (given, nowMs) => nowMs + given,
  EXAT: (given) => given * 1000,
  PXAT: (given) => given,
};

export const isExpiryUnit = (word: string): boolean => Object.hasOwn(UNITS, word);

/** Returns the expiry time in Unix milliseconds. `command` is used in the error for an invalid time. */
export function expiryOf(unit: string, time: Uint8Array, nowMs: number, command: string): number {
  const given = toInteger(time);
  const atMs = UNITS[unit]!(given, nowMs);
  if (given <= 0 || !Number.isSafeInteger(atMs))
    throw new ErrorReply(`ERR invalid expire time in '${command}' command`);
  return atMs;
}

/** Parses the options of `EXPIRE` into a test of whether the expiry `wanted` may replace `old`. */
export function expiryCondition(options: readonly Uint8Array[]): (old: number | undefined, wanted: number) => boolean {
  const named = options.map((option) => toBinary(option).toUpperCase());
  const unknown = named.find((option) => CONDITIONS[option] === undefined);
  if (unknown !== undefined) throw new ErrorReply(`ERR Unsupported option ${unknown}`);
  if (named.includes('NX') && named.some((option) => option !== 'NX'))
    throw new ErrorReply('ERR NX and XX, GT or LT options at the same time are not compatible');
  if (named.includes('GT') && named.includes('LT'))
    throw new ErrorReply('ERR GT and LT options at the same time are not compatible');
  return (old, wanted) => named.every((option) => CONDITIONS[option]!(old, wanted));
}

const CONDITIONS: Readonly<Record<string, (old: number | undefined, wanted: number) => boolean>> = {
  NX: (old) => old === undefined,
  XX: (old) => old !== undefined,
  GT: (old, wanted) => old !== undefined && wanted > old,
  LT: (old, wanted) => old === undefined || wanted < old,
};
