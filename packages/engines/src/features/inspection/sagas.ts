import type { SagaRecord } from '@quorate/patterns/transactions';
import type { RecordStore } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { checkAbove, checkInteger } from '../../runtime/validation/arguments.ts';
import { type BegunEntry, decode, describeJournals, readJournal } from '../saga/journal.ts';
import { errorAt } from '../saga/saga-errors.ts';
import { SagaKeys } from '../saga/saga-keys.ts';
import { CRASHED, STEP_STALL_MS, unfinishedAttempts } from '../saga/saga-reporter.ts';
import type { ListOptions } from './options.ts';

/** An unfinished saga, as listed by `shared.openSagas()`. */
export interface SagaStatus {
  /** The name of the saga's definition. */
  readonly name: string;
  /** The id passed to `run()`. */
  readonly id: string;
  /** The version it was started with. Keep that version's steps in `before` until no saga uses it. */
  readonly version: number;
  /** A `stuck` saga waits for `retry(id)`. */
  readonly state: 'running' | 'stuck';
  /** The step that started last. Undefined if none has started. */
  readonly step?: string;
  /** `forward` while steps run, and `back` while they are compensated. */
  readonly direction?: 'forward' | 'back';
  /** How often that step has started since the saga reached it, or was last retried. */
  readonly attempts?: number;
  /** Set if the current attempt started more than `warnAfterMs` ago. */
  readonly isStalled?: true;
  /** The most recent error. */
  readonly why?: string;
  /** The class name, stack and causes of that error, if they were recorded. */
  readonly errorDetails?: ErrorDetails;
  /** When the saga started, by the clock of the process that started it. */
  readonly since?: Date;
}

/** Options of {@link Coordinator.openSagas}. */
export interface SagaListOptions extends ListOptions {
  /** The maximum number of sagas. Stuck ones then come first. Unlimited by default. */
  readonly limit?: number | undefined;
  /** Lists only the sagas whose name or id contains this text, ignoring case. */
  readonly search?: string;
}

/** Something that has happened to a saga. */
export interface SagaEvent {
  /**
   * `started`, `done`, `failed` and `unknown` concern one attempt of a step. `turned` means that compensation began.
   */
  readonly kind: 'started' | 'done' | 'failed' | 'unknown' | 'turned' | 'stuck' | 'resumed' | 'ended';
  /** When it was recorded, by the clock of the process that ran the saga. */
  readonly at?: Date;
  /** The name of the step. */
  readonly step?: string;
  /** `forward` for the step itself, and `back` for its compensation. */
  readonly direction?: 'forward' | 'back';
  /** What the step returned. */
  readonly result?: unknown;
  /** The error. */
  readonly why?: string;
  /** The class name, stack and causes of that error, if they were recorded. */
  readonly errorDetails?: ErrorDetails;
}

/** An unfinished saga with its input and history, from `shared.admin.inspectSaga()`. */
export interface SagaDetails extends SagaStatus {
  /** The input passed to `run()`. */
  readonly input: unknown;
  /** What has happened so far, oldest first. */
  readonly events: readonly SagaEvent[];
}

const UNFINISHED_KEY = /^saga\/([^/]*)\/(?:open\/\d+\/(.*)|stuck\/(.*))$/s;

type Entry = SagaRecord<unknown, unknown> & { readonly at?: number };

export async function listSagas(
  context: Context<unknown>,
  only?: string,
  options: SagaListOptions = {},
): Promise<readonly SagaStatus[]> {
  const { timeoutMs, limit, search = '' } = options;
  if (timeoutMs !== undefined) checkAbove('timeoutMs', timeoutMs, 0);
  if (limit !== undefined) checkInteger('limit', limit, 1);
  if (typeof search !== 'string') throw invalid(`search must be a string, not ${shown(search)}`);
  const found = (await listSagaIds(context, only, timeoutMs)).filter(({ name, id }) =>
    [name, id].some((text) => text.toLowerCase().includes(search.toLowerCase())),
  );
  if (limit !== undefined) found.sort((a, b) => Number(b.isStuck) - Number(a.isStuck));
  return readSagas(context, found.slice(0, limit), timeoutMs);
}

/** An unfinished saga as the indexes show it. One that is being resumed is both open and stuck. */
export interface SagaId {
  readonly name: string;
  readonly id: string;
  readonly isOpen: boolean;
  readonly isStuck: boolean;
}

/** Lists the unfinished sagas without reading their journals. */
export async function listSagaIds(
  { env, backend }: Context<unknown>,
  only?: string,
  timeoutMs?: number,
): Promise<SagaId[]> {
  const records = withTimeouts(env, backend.records, timeoutMs);
  const names = only === undefined ? await namesIn(records) : [only];
  const prefixes = names?.flatMap((name) => [`saga/${name}/open/`, `saga/${name}/stuck/`]) ?? ['saga/'];
  const keys = (await Promise.all(prefixes.map((prefix) => keysIn(records, prefix)))).flat();
  const ids = new Map<string, SagaId>();
  for (const key of keys) {
    const [, name, open, stuck] = UNFINISHED_KEY.exec(key) ?? [];
    const id = open ?? stuck;
    if (name === undefined || id === undefined) continue;
    const { isOpen = false, isStuck = false } = ids.get(`${name}/${id}`) ?? {};
    ids.set(`${name}/${id}`, {
      name,
      id,
      isOpen: isOpen || open !== undefined,
      isStuck: isStuck || stuck !== undefined,
    });
  }
  return [...ids.values()];
}

export function readSagas(
  context: Context<unknown>,
  ids: readonly SagaId[],
  timeoutMs?: number,
): Promise<SagaStatus[]> {
  return describeJournals(
    context,
    ids,
    ({ name, id }) => `saga/${name}/log/${id}`,
    // Without a journal, it has ended since it was listed, or its process crashed before writing the first entry.
    ({ name, id }, journal) =>
      journal.length === 0 ? undefined : { name, id, ...progressOf(journal, context.env.clock.wall()) },
    timeoutMs,
  );
}

export async function inspectSaga(
  { env, backend, values }: Context<unknown>,
  name: string,
  id: string,
  timeoutMs: number,
): Promise<SagaDetails | undefined> {
  const logs = withTimeouts(env, backend.logs, timeoutMs);
  const journal = await readJournal(values, 'inspect', (from, limit) =>
    logs.read(new SagaKeys(name).log(id), from, limit),
  );
  const [begun] = journal;
  if (begun?.kind !== 'begun') return undefined;
  return { name, id, ...progressOf(journal, env.clock.wall()), input: begun.input, events: journal.flatMap(eventsOf) };
}

/** How a saga has ended. */
export interface SagaEnding {
  readonly kind: 'completed' | 'compensated';
  readonly why?: string;
  readonly errorDetails?: ErrorDetails;
  readonly results?: readonly (readonly [step: string, result?: unknown])[];
}

/** Returns undefined if the saga has not ended, or if its result is no longer kept. */
export async function readSagaEnding(
  { env, backend, values }: Context<unknown>,
  name: string,
  id: string,
): Promise<SagaEnding | undefined> {
  const stored = await withTimeouts(env, backend.records).get(new SagaKeys(name).ended(id));
  return stored && decode<SagaEnding>(values, stored.value, 'inspect');
}

function eventsOf(entry: Entry, index: number, entries: readonly Entry[]): SagaEvent[] {
  if (entry.kind === 'begun') return [];
  const event = {
    kind: entry.kind,
    ...(entry.at !== undefined && { at: new Date(entry.at) }),
    ...('step' in entry && { step: entry.step, direction: entry.direction }),
    ...('result' in entry && { result: entry.result }),
    ...('why' in entry && { why: entry.why, ...errorAt(entries, index) }),
  };
  return [event];
}

async function keysIn(records: RecordStore, prefix: string): Promise<readonly string[]> {
  const keys = await records.keys?.(prefix);
  return keys?.filter((key) => UNFINISHED_KEY.test(key)).sort() ?? (await records.list(prefix)).map(({ key }) => key);
}

/**
 * Finds the names of all sagas by skipping from one to the next: a name contains no slash, and `0` is the character
 * after the slash. Returns undefined if the backend cannot skip, so that the caller must list the finished sagas too.
 */
async function namesIn(records: RecordStore): Promise<string[] | undefined> {
  if (records.firstKey === undefined) return undefined;
  const names: string[] = [];
  for (let from = 'saga/'; ; from = `saga/${names.at(-1)}0`) {
    const key = await records.firstKey(from);
    if (key?.startsWith('saga/') !== true) return names;
    names.push(key.split('/')[1]!);
  }
}

function progressOf(entries: readonly Entry[], now: number): Omit<SagaStatus, 'name' | 'id'> {
  const { version, at, warnAfterMs = STEP_STALL_MS } = entries[0] as BegunEntry<unknown>;
  const last = entries.at(-1)!;
  const started = entries.findLast((entry) => entry.kind === 'started');
  const sinceResumed = entries.slice(entries.findLastIndex(({ kind }) => kind === 'resumed') + 1);
  const attempts = sinceResumed.filter(
    (entry) => entry.kind === 'started' && entry.step === started?.step && entry.direction === started.direction,
  ).length;
  // The last attempt without an outcome may still be running, but the ones before it have crashed.
  const why = unfinishedAttempts(entries) > 1 ? CRASHED : entries.findLast((entry) => 'why' in entry)?.why;
  return {
    version,
    state: last.kind === 'stuck' ? 'stuck' : 'running',
    ...(started !== undefined && { step: started.step, direction: started.direction, attempts }),
    ...(last.kind === 'started' && now - (last.at ?? now) > warnAfterMs && { isStalled: true }),
    ...(why !== undefined && { why }),
    ...(why !== CRASHED &&
      errorAt(
        entries,
        entries.findLastIndex((entry) => 'why' in entry),
      )),
    ...(at !== undefined && { since: new Date(at) }),
  };
}
