/** Actions on many rows. Each row is changed only if it is still as the operator saw it. */
import type { QueueJobState } from '@quorate/engines';
import type { Seen } from '@quorate/engines/internal';
import { conflict, HttpError, required } from '../section.ts';
import type { Params, Preview } from '../views.ts';
import { integerIn, type SelectedRow, selectedIn } from './inputs.ts';
import { counted } from './values.ts';

/** A browser waits for the response, so an action on many rows stops after this time. */
const BULK_MS_MAX = 20_000;
/** The ids of this many jobs fit into a request of 1 MiB, which is the default limit of common proxies. */
const IDS_MAX = 50_000;
const ID_DIGITS = 24;
/** Counting takes time in proportion to the result, so it stops here. */
const COUNT_MAX = 10_000;

/**
 * Calls `change` for each selected row. It returns false for a row that has changed meanwhile, or that the action does
 * not apply to. A row for which it throws a conflict does not stop the others.
 */
export async function changeSelected(
  params: Params,
  noun: string,
  change: (row: SelectedRow) => Promise<boolean>,
): Promise<string> {
  const rows = selectedIn(params);
  const deadline = performance.now() + BULK_MS_MAX;
  const refusals: string[] = [];
  let changed = 0;
  let unchanged = 0;
  // One at a time, because the pool is the application's.
  for (const row of rows) {
    if (performance.now() >= deadline) break;
    try {
      if (await change(row)) changed++;
      else unchanged++;
    } catch (error) {
      if (!(error instanceof HttpError && error.status === 409)) throw error;
      refusals.push(error.message);
    }
  }
  if (unchanged === rows.length)
    throw conflict(
      `The selected ${noun}s have changed since the page showed them, or this does not apply to their state. Nothing was done.`,
    );
  const left = rows.length - changed - unchanged - refusals.length;
  const report = [
    changed > 0 && `Applied to ${counted(changed, noun)}.`,
    unchanged > 0 && `${counted(unchanged, noun)} had changed or had another state, and stayed untouched.`,
    refusals.length > 0 && `It failed for ${counted(refusals.length, noun)}: ${refusals[0]}`,
    left > 0 && `Repeat the action for the other ${counted(left, noun)}.`,
  ]
    .filter(Boolean)
    .join(' ');
  if (changed === 0) throw conflict(report);
  return report;
}

/** No store records when a job has entered one of these states. */
const needsIds = (states: readonly QueueJobState[]): boolean =>
  states.some((state) => state === 'waiting' || state === 'delayed' || state === 'running');

/** The jobs or runs in these states that existed, or had finished, when the page read its list at the time `asOf`. */
export function listedIn(params: Params, states: readonly QueueJobState[]): Seen {
  const asOfMs = integerIn(params, 'asOf');
  return { condition: { states, addedUntilMs: asOfMs, finishedUntilMs: asOfMs } };
}

/** Like `listedIn`, for the action itself. Unfinished jobs or runs must also be among those of its preview. */
export function confirmedIn(params: Params, states: readonly QueueJobState[]): Seen {
  const listed = listedIn(params, states);
  if (!needsIds(states)) return listed;
  const digits = Buffer.from(required(params, 'ids'), 'base64url').toString('hex');
  return { ...listed, ids: new Set(digits.match(new RegExp(`.{${ID_DIGITS}}`, 'g'))) };
}

/**
 * Counts what an action on a whole list applies to, and returns the parameters that `confirmedIn` reads.
 *
 * @param verb Such as `cancels`.
 * @param pages The stored ids of the jobs or runs that meet `listedIn(params, states)`.
 */
export async function previewList(
  verb: string,
  noun: string,
  states: readonly QueueJobState[],
  pages: AsyncIterable<readonly string[]>,
): Promise<Preview> {
  const deadline = performance.now() + BULK_MS_MAX;
  const max = needsIds(states) ? IDS_MAX : COUNT_MAX;
  const found = new Set<string>();
  let isPartial = false;
  for await (const page of pages) {
    for (const id of page) found.add(id);
    isPartial = found.size > max || (found.size > 0 && performance.now() >= deadline);
    if (isPartial) break;
  }
  if (found.size === 0) throw conflict(`None of the ${noun}s that the page showed is still in this list.`);
  const ids = [...found].slice(0, max);
  const items = counted(ids.length, noun);
  if (!needsIds(states)) return { message: `This ${verb} ${isPartial ? 'at least ' : ''}${items}.` };
  return {
    message: isPartial ? `This ${verb} the first ${items}. Repeat it for the rest.` : `This ${verb} ${items}.`,
    params: { ids: Buffer.from(ids.join(''), 'hex').toString('base64url') },
  };
}

export const noneLeft = (noun: string): HttpError =>
  conflict(`The ${noun}s that the page showed have changed, so nothing was done.`);

/**
 * Changes a list page by page, and describes the result.
 *
 * @param verb Such as `Deleted`.
 * @param pages Changes the next page on demand, and yields how many it has changed.
 */
export async function changePages(verb: string, noun: string, pages: AsyncIterable<number>): Promise<string> {
  const deadline = performance.now() + BULK_MS_MAX;
  let total = 0;
  for await (const changed of pages) {
    total += changed;
    if (performance.now() >= deadline) return `${verb} ${counted(total, noun)} so far. Repeat the action for the rest.`;
  }
  if (total === 0) throw noneLeft(noun);
  return `${verb} ${counted(total, noun)}.`;
}
