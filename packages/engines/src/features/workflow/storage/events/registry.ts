/**
 * A registry for finding the runs that wait for events with a given key. Each wait is stored as an empty record named
 * `workflow-waits/<workflow and stream>/<key>/<job id>/<wait id>`. The cost of looking up one key therefore does not
 * depend on the waits for other keys.
 */
import type { WorkflowEventSource } from '@quorate/patterns/workflow';
import type { RecordStore } from '../../../../ports/record-store.ts';
import { readEach } from '../../../../runtime/async/read-each.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import type { RunStore } from '../run-store.ts';

const PAGE_MAX = 500;
/**
 * The maximum number of event keys for which `forWaits` always sends one request per key. With more keys, it first
 * lists the workflow's waits on the whole stream in one request. If that request finds fewer than `FEW_WAITS` waits,
 * the list is complete, and no requests per key are needed.
 */
const FEW_KEYS = 4;
const FEW_WAITS = 100;
const VALUE = new TextEncoder().encode('{}');

interface OwnWait extends WorkflowEventSource {
  readonly id: string;
}

/** A registered wait, as `forWaits` lists it. */
export interface Registration {
  /** The event key that the run waits for. Undefined if the lookup was for all keys. */
  readonly key: string | undefined;
  readonly jobId: string;
  readonly id: string;
  remove(): Promise<unknown>;
}

type Listed = { readonly key: string; readonly revision: bigint };

const streamPrefixOf = ({ workflow }: RunStore, stream: string): string =>
  `workflow-waits/${fingerprintOf([workflow, stream]).slice(0, 16)}/`;

const prefixOf = (store: RunStore, stream: string, key: string): string =>
  `${streamPrefixOf(store, stream)}${fingerprintOf([key]).slice(0, 16)}/`;

const recordOf = (store: RunStore, jobId: string, { stream, key, id }: OwnWait): string =>
  `${prefixOf(store, stream, key)}${jobId}/${id}`;

/** Stores the record through which wakers find a run's wait, unless that record exists. */
export function register(store: RunStore, jobId: string, wait: OwnWait): ReturnType<RecordStore['put']> {
  const { records } = store.context.backend;
  return store.request(() => records.put(recordOf(store, jobId, wait), VALUE, 0n));
}

/**
 * Deletes a wait's record.
 *
 * @param revision The record's revision, if known. Passing it saves a read.
 */
export async function unregister(store: RunStore, jobId: string, wait: OwnWait, revision?: bigint): Promise<void> {
  const { records } = store.context.backend;
  const key = recordOf(store, jobId, wait);
  const current = revision ?? (await store.request(() => records.get(key)))?.revision;
  if (current !== undefined) await store.request(() => records.put(key, undefined, current));
}

/** Lists the workflow's registered waits for the given event keys of `stream`, and calls `use` with each page. */
export async function forWaits(
  store: RunStore,
  stream: string,
  keys: readonly string[] | 'all',
  use: (waits: readonly Registration[]) => Promise<void>,
): Promise<void> {
  const { records } = store.context.backend;
  const list = (prefix: string, from: string, limit: number): Promise<readonly Listed[]> =>
    store.request(() => records.list(prefix, { from, limit }));
  const byPrefix = new Map(keys === 'all' ? [] : keys.map((key) => [prefixOf(store, stream, key), key]));
  const waitsIn = (page: readonly Listed[]): Registration[] =>
    page.flatMap(({ key: record, revision }) => {
      const parts = record.split('/');
      const [jobId, id] = parts.splice(-2) as [string, string];
      const key = byPrefix.get(`${parts.join('/')}/`);
      const remove = () => store.request(() => records.put(record, undefined, revision));
      return key === undefined && keys !== 'all' ? [] : { key, jobId, id, remove };
    });
  if (byPrefix.size > FEW_KEYS) {
    const prefix = streamPrefixOf(store, stream);
    const all = await list(prefix, prefix, FEW_WAITS);
    if (all.length < FEW_WAITS) return use(waitsIn(all));
  }
  await readEach(keys === 'all' ? [streamPrefixOf(store, stream)] : [...byPrefix.keys()], async (prefix) => {
    for (let from = prefix; ;) {
      const page = await list(prefix, from, PAGE_MAX);
      await use(waitsIn(page));
      if (page.length !== PAGE_MAX) return;
      from = `${page.at(-1)!.key}-`;
    }
  });
}
