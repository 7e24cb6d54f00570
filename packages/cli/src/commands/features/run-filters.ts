/** The flags of `quorate workflows` that select runs, some of which `quorate queues` shares. */

import type { WorkflowRunFilter, WorkflowRunState } from '@quorate/engines';
import { definedOnly } from '@quorate/patterns/base';
import { InvalidArgumentError, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { parseTime } from '../support/times.ts';
import type { ListingFlags } from './engine-command.ts';

export const FINISH_FLAGS = ['finishedSince', 'finishedUntil'] as const;
export const FILTER_FLAGS: readonly (keyof ListingFlags)[] = [
  'state',
  'key',
  'tag',
  'idPrefix',
  'errorGroup',
  'since',
  'until',
  ...FINISH_FLAGS,
];

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Returns the milliseconds of a duration such as `24h`. */
export function durationOf(text: string): number | undefined {
  const [, count, unit] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  return unit === undefined ? undefined : Number(count) * UNIT_MS[unit]!;
}

/** Parses an age such as `24h`, a date, or a time with its offset from UTC. */
export function pastTime(text: string): Date {
  const ageMs = durationOf(text);
  if (ageMs !== undefined) return new Date(Date.now() - ageMs);
  const time = parseTime(text);
  if (time !== undefined) return time;
  throw new InvalidArgumentError('expected an age such as 30m, 24h or 7d, or a time such as 2027-01-05T10:00Z.');
}

/** An empty prefix usually comes from a shell variable that is not set, and would select every run. */
function somePrefix(text: string): string {
  if (text === '') throw new InvalidArgumentError('expected at least one character.');
  return text;
}

/** A flag that may be repeated. */
export const tagOption = (description: string): Option =>
  new Option('--tag <tag>', description).argParser((tag, earlier: readonly string[] = []) => [...earlier, tag]);

function onlyTag(tags: readonly string[] = []): string | undefined {
  if (tags.length > 1) throw new SettingsError(`a filter takes one --tag, not ${tags.length}`);
  return tags[0];
}

export const finishOptions = (plural: string): Option[] => [
  new Option(
    '--finished-since <time>',
    `only the ${plural} that have finished since this time, or within an age such as 1h`,
  ).argParser(pastTime),
  new Option('--finished-until <time>', `only the ${plural} that have finished before this time or age`).argParser(
    pastTime,
  ),
];

export const errorGroupOption = (plural: string): Option =>
  new Option('--error-group <id>', `only the ${plural} whose last error is in this group of quorate stats errors`);

/** Formats the count of a state, with `+` if counting has stopped. */
export const shownCount = <State extends string>(
  counts: Readonly<Record<State, number>> & { readonly capped?: readonly string[] },
  state: State,
): number | string => (counts.capped?.includes(state) ? `${counts[state]}+` : counts[state]);

export const filterOptions = (): Option[] => [
  new Option('--key <key>', 'only the runs with this key, or the key of the run to start'),
  tagOption('only the runs with this tag, or a tag of the run to start (repeatable)'),
  new Option('--id-prefix <text>', 'only the runs whose id starts with this text').argParser(somePrefix),
  new Option('--since <time>', 'only the runs started since this time, or within an age such as 24h').argParser(
    pastTime,
  ),
  new Option('--until <time>', 'only the runs started before this time or age').argParser(pastTime),
  ...finishOptions('runs'),
  errorGroupOption('runs'),
];

export const filterOf = ({
  state,
  key,
  tag,
  idPrefix,
  errorGroup,
  since,
  until,
  finishedSince,
  finishedUntil,
}: ListingFlags): WorkflowRunFilter =>
  definedOnly({
    state: state as WorkflowRunState | undefined,
    key,
    tag: onlyTag(tag),
    idPrefix,
    errorGroup,
    since,
    until,
    finishedSince,
    finishedUntil,
  });

export const hasFilter = (flags: ListingFlags): boolean => FILTER_FLAGS.some((flag) => flags[flag] !== undefined);

/** For an action on one run, which would ignore a filter. */
export function refuseFilter(flags: ListingFlags): void {
  if (hasFilter(flags)) throw new SettingsError('a filter needs --all in the place of the id');
}
