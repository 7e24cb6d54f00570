/**
 * Actions on jobs and runs. Each is written once, and applies to one item, to the checked rows, or to a whole list. An
 * item is changed only if it is still as the operator saw it.
 */
import type { QueueJobState } from '@quorate/engines';
import type { Seen } from '@quorate/engines/internal';
import {
  type ActionForm,
  changedSince,
  conflict,
  formOf,
  HttpError,
  required,
  type SectionAction,
  type Shared,
} from '../section.ts';
import type { Action, Params, Preview } from '../views.ts';
import { integerIn, selectedIn } from './inputs.ts';
import { counted } from './values.ts';

/** A browser waits for the response, so an action on many items stops after this time. */
const BULK_MS_MAX = 20_000;
/** The ids of this many jobs fit into a request of 1 MiB, which is the default limit of common proxies. */
const IDS_MAX = 50_000;
const ID_DIGITS = 24;
const PAGE_IDS = 1000;
/** Counting takes time in proportion to the result, so it stops here. */
const COUNT_MAX = 10_000;

/** A job or a run. */
export interface Item {
  readonly id: string;
  readonly storedId: string;
  /** The states in which its stored job may be, while it counts as unchanged. */
  readonly jobStates: readonly QueueJobState[];
  readonly addedAt: Date;
  readonly finishedAt: Date | undefined;
  /** The value of `Row.seen` that it has now. */
  readonly seen: string;
}

/** The stored ids of up to 1,000 items, and what the store must check when it changes them. */
export interface Batch extends Seen {
  readonly ids: ReadonlySet<string>;
}

/** The jobs of a queue, or the runs of a workflow. */
export interface Items<T extends Item> {
  /** Also the parameter that names one item. */
  readonly noun: 'job' | 'run';
  get(shared: Shared, params: Params, id: string): Promise<T | undefined>;
  /** The states in which an item of the list that `params` describes may be. */
  statesIn(params: Params): readonly QueueJobState[];
  /** Yields that list as it was at the time `asOfMs`, in pages. A page may be empty. */
  list(shared: Shared, params: Params, asOfMs: number, isOldestFirst: boolean): AsyncIterable<readonly T[]>;
}

export interface ItemChange<T extends Item> {
  readonly forms: readonly ActionForm[];
  /** Such as `deletes`. */
  readonly verb: string;
  /** Whether it can be done to an item in this state. */
  appliesTo(item: T): boolean;
  /** The order in which the items of a key must be changed. Default: the latest first. */
  readonly isOldestFirst?: boolean;
  /** Completes the preview. `items` has the first of the `count` items, in the order in which they are changed. */
  explain?(shared: Shared, params: Params, items: readonly T[], count: number): Promise<Partial<Preview>>;
  /** Changes the items that `seen` selects, in the order of its ids, and returns their number. */
  change(shared: Shared, params: Params, seen: Batch): Promise<number>;
  /** Describes the result. `items` reads like `3 jobs`. */
  report(items: string, shared: Shared, params: Params): string | Promise<string>;
}

interface Targets<T extends Item> {
  readonly pages: AsyncIterable<readonly T[]> | Iterable<readonly T[]>;
  readonly condition: Seen['condition'];
  /** How many rows the operator has chosen, unless the action is on a whole list. */
  readonly chosen?: number;
}

async function targetsIn<T extends Item>(
  items: Items<T>,
  { appliesTo, isOldestFirst = false }: ItemChange<T>,
  shared: Shared,
  params: Params,
): Promise<Targets<T>> {
  const form = formOf(params, items.noun);
  if (form === 'list') {
    const asOfMs = integerIn(params, 'asOf');
    const condition = { states: items.statesIn(params), addedUntilMs: asOfMs, finishedUntilMs: asOfMs };
    async function* pages(): AsyncGenerator<readonly T[], void> {
      for await (const page of items.list(shared, params, asOfMs, isOldestFirst)) yield page.filter(appliesTo);
    }
    return { pages: pages(), condition };
  }
  const rows = form === 'one' ? [{ id: params[items.noun]!, seen: required(params, 'seen') }] : selectedIn(params);
  const found: T[] = [];
  // One at a time, because the pool is the application's.
  for (const { id, seen } of rows) {
    const item = await items.get(shared, params, id);
    if (item?.seen === seen && appliesTo(item)) found.push(item);
    else if (form === 'one') throw changedSince(`The ${items.noun}`, item !== undefined);
  }
  found.sort((a, b) => (isOldestFirst ? 1 : -1) * (Number(a.addedAt) - Number(b.addedAt)));
  const condition = {
    states: [...new Set(found.flatMap(({ jobStates }) => jobStates))],
    addedUntilMs: Math.max(...found.map(({ addedAt }) => Number(addedAt))),
    finishedUntilMs: found.some(({ finishedAt }) => finishedAt !== undefined)
      ? Math.max(...found.map(({ finishedAt }) => Number(finishedAt ?? 0)))
      : undefined,
  };
  return { pages: [found], condition, chosen: rows.length };
}

/**
 * Whether the preview of a list must name its items. No store records when a job has entered an unfinished state, and
 * a search is too slow to repeat. For other lists, the time at which the page read them is enough.
 */
const needsIds = ({ chosen, condition }: Targets<Item>, params: Params): boolean =>
  chosen === undefined &&
  (params['search'] !== undefined ||
    condition.states.some((state) => state === 'waiting' || state === 'delayed' || state === 'running'));

/** Explains the chosen rows that an action leaves out. */
export const leftOut = (chosen: number | undefined, count: number, noun: string): string =>
  chosen === undefined || chosen <= count
    ? ''
    : ` Left out: ${counted(chosen - count, noun)} that had changed or had another state.`;

export function itemAction<T extends Item>(items: Items<T>, change: ItemChange<T>): SectionAction {
  const { noun } = items;
  const targetsOf = (shared: Shared, params: Params): Promise<Targets<T>> => {
    if (change.forms.includes(formOf(params, noun))) return targetsIn(items, change, shared, params);
    throw new HttpError(400, `The parameter ${noun} is missing.`);
  };
  return {
    forms: change.forms,
    async preview(shared, params) {
      const targets = await targetsOf(shared, params);
      const hasIds = needsIds(targets, params);
      const { first, ids, isPartial } = await collect(targets, hasIds ? IDS_MAX : COUNT_MAX);
      if (ids.length === 0) throw noneLeft(noun);
      const many = counted(ids.length, noun);
      const extent = isPartial ? (hasIds ? `the first ${many}. Repeat it for the rest` : `at least ${many}`) : many;
      const extra = await change.explain?.(shared, params, first, ids.length);
      const message = extra?.message ?? `This ${change.verb} ${extent}.`;
      return {
        ...extra,
        message: message + leftOut(targets.chosen, ids.length, noun),
        params: { ...extra?.params, ...(hasIds && { ids: Buffer.from(ids.join(''), 'hex').toString('base64url') }) },
      };
    },
    async run(shared, params) {
      const targets = await targetsOf(shared, params);
      async function* changes(): AsyncGenerator<number, void> {
        for await (const ids of needsIds(targets, params) ? previewedIds(params) : storedIds(targets))
          yield ids.length === 0
            ? 0
            : change.change(shared, params, { condition: targets.condition, ids: new Set(ids) });
      }
      const { total, isComplete } = await changePages(noun, changes());
      const report = await change.report(counted(total, noun), shared, params);
      return report + (isComplete ? leftOut(targets.chosen, total, noun) : REPEAT);
    },
  };
}

/** Reads the stored ids of up to `max` targets, and keeps the first targets themselves. */
async function collect<T extends Item>({ pages }: Targets<T>, max: number) {
  const deadline = performance.now() + BULK_MS_MAX;
  const first: T[] = [];
  const ids = new Set<string>();
  let isPartial = false;
  for await (const page of pages) {
    first.push(...page.slice(0, PAGE_IDS - first.length));
    for (const { storedId } of page) ids.add(storedId);
    isPartial = ids.size > max || performance.now() >= deadline;
    if (isPartial) break;
  }
  if (isPartial && ids.size === 0) throw conflict('Reading this list takes too long. Narrow it with a filter.');
  return { first, ids: [...ids].slice(0, max), isPartial };
}

async function* storedIds({ pages }: Targets<Item>): AsyncGenerator<readonly string[], void> {
  for await (const page of pages) yield page.map(({ storedId }) => storedId);
}

function* previewedIds(params: Params): Generator<readonly string[], void> {
  const digits = Buffer.from(required(params, 'ids'), 'base64url').toString('hex');
  const ids = [...(digits.match(new RegExp(`.{${ID_DIGITS}}`, 'g')) ?? [])];
  while (ids.length > 0) yield ids.splice(0, PAGE_IDS);
}

/** How the buttons of an action read. */
export interface Wording extends Pick<Action, 'name' | 'label' | 'fields'> {
  /** Its label on a whole list. Default: `label` with "all". */
  readonly listLabel?: string;
  /** Returns the question for a subject such as `the selected jobs`. */
  question(subject: string): string;
}

/** Returns the button of an action in one of its forms. All forms have the same fields and a preview. */
export function buttonOf(wording: Wording, form: ActionForm, subject: string, params: Params): Action {
  const { name, label, listLabel = `${label} all`, fields, question } = wording;
  return {
    name,
    label: form === 'list' ? listLabel : label,
    params,
    confirm: question(subject),
    hasPreview: true,
    ...(fields && { fields }),
  };
}

export const noneLeft = (noun: string): HttpError =>
  conflict(`The ${noun}s have changed since the page showed them, or have another state, so nothing was done.`);

/** Ends the report of an action that has run out of time. */
export const REPEAT = ' Repeat the action for the rest.';

/**
 * Changes a list page by page until the time is up. Throws if nothing has changed.
 *
 * @param pages Changes the next page on demand, and yields how many it has changed.
 */
export async function changePages(
  noun: string,
  pages: AsyncIterable<number>,
): Promise<{ readonly total: number; readonly isComplete: boolean }> {
  const deadline = performance.now() + BULK_MS_MAX;
  let total = 0;
  for await (const changed of pages) {
    total += changed;
    if (performance.now() >= deadline) return { total, isComplete: false };
  }
  if (total === 0) throw noneLeft(noun);
  return { total, isComplete: true };
}
