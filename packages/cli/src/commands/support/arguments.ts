/** Parsers for option values. Each returns the parsed value, or throws an error that says what was expected. */
import { leaseIdOf } from '@quorate/cluster/client';
import { InvalidArgumentError } from 'commander';
import { isAddress } from 'quorate/internal/config/setting-values';

const SECONDS_MAX = 86_400;

export function wholeNumber(least: number, most: number = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (text.trim() !== '' && Number.isSafeInteger(value) && value >= least && value <= most) return value;
    const range = most === Number.MAX_SAFE_INTEGER ? `of at least ${least}` : `from ${least} to ${most}`;
    throw new InvalidArgumentError(`expected a whole number ${range}.`);
  };
}

/** Parses a lease ID. etcd clients may choose IDs of up to 63 bits. */
export function leaseId(least: 0 | 1): (text: string) => number {
  return (text) => {
    const id = /^\d{1,19}$/.test(text.trim()) ? BigInt(text) : -1n;
    if (id >= least && id < 2n ** 63n) return leaseIdOf(id);
    throw new InvalidArgumentError(`expected a lease ID of at least ${least}, as printed by "quorate lease list".`);
  };
}

export function seconds(text: string): number {
  const value = Number(text);
  if (value > 0 && value <= SECONDS_MAX) return value;
  throw new InvalidArgumentError(`expected a number of seconds above 0, at most ${SECONDS_MAX}.`);
}

export function addresses(text: string): string {
  const all = text.split(',').flatMap((address) => address.trim() || []);
  if (all.length > 0 && all.every(isAddress)) return all.join();
  throw new InvalidArgumentError('expected host:port, one or more, separated by commas.');
}

export function address(text: string): string {
  if (isAddress(text)) return text;
  throw new InvalidArgumentError('expected host:port.');
}
