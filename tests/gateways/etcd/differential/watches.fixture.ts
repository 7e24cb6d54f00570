/** Generates and runs random watch scripts over a few keys, and collects the events that each watcher receives. */

import * as fc from 'fast-check';
import {
  COMPACT,
  DELETE_RANGE,
  type GrpcClient,
  type MethodRef,
  PUT,
  RANGE,
  TXN,
  WATCH,
} from '../../../../bench/etcd-client/index.ts';

type MessageOf<M> = M extends MethodRef<unknown, infer A> ? A : never;
type WatchResponse = MessageOf<typeof WATCH>;

const KEYS = ['a', 'b', 'c'] as const;

export interface ScriptedWatch {
  readonly key: string;
  readonly rangeEnd: string;
  /** The start revision, relative to the current one. Undefined watches from now on. */
  readonly start: number | undefined;
  readonly prevKv: boolean;
  readonly filters: readonly number[];
  readonly watchId: number;
}
export type ScriptedStep =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | { readonly kind: 'delete'; readonly key: string; readonly rangeEnd: string }
  | { readonly kind: 'txn'; readonly keys: readonly string[] }
  | { readonly kind: 'watch'; readonly watch: ScriptedWatch }
  | { readonly kind: 'cancel'; readonly watchId: number };
export interface WatchScript {
  /** If set, first compacts this many revisions before the current one. No watch in the script starts earlier. */
  readonly compactBehind: number | undefined;
  readonly steps: readonly ScriptedStep[];
}

const key = fc.constantFrom(...KEYS);
const rangeEnd = fc.constantFrom('', '', 'c', 'z', '\0', 'A');
/** An empty key means the smallest possible key, so it matches something only with a range end. */
const span = fc.oneof(
  { weight: 8, arbitrary: fc.record({ key: key as fc.Arbitrary<string>, rangeEnd }) },
  { weight: 1, arbitrary: fc.record({ key: fc.constant(''), rangeEnd: fc.constantFrom('c', 'z', '\0') }) },
);
const watch = fc
  .record({
    span,
    start: fc.oneof(fc.constant(undefined), fc.integer({ min: -8, max: 2 })),
    prevKv: fc.boolean(),
    filters: fc.constantFrom<readonly number[]>([], [], [0], [1]),
    watchId: fc.constantFrom(0, 0, 0, 1, 5),
  })
  .map(({ span: where, ...rest }): ScriptedWatch => ({ ...where, ...rest }));
const step: fc.Arbitrary<ScriptedStep> = fc.oneof(
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('put' as const), key, value: fc.constantFrom('', '1', '2') }) },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('delete' as const), key, rangeEnd: fc.constantFrom('', 'c', 'z') }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('txn' as const), keys: fc.uniqueArray(key, { minLength: 1 }) }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('watch' as const), watch }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('cancel' as const), watchId: fc.constantFrom(0, 1, 2, 5) }) },
);
export const watchScript: fc.Arbitrary<WatchScript> = fc.record({
  compactBehind: fc.option(fc.integer({ min: 0, max: 10 }), { nil: undefined }),
  steps: fc.array(step, { minLength: 4, maxLength: 20 }),
});

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const text = (some: Uint8Array): string => Buffer.from(some).toString('latin1');

/** Runs scripts against one server, one after the other. */
export class WatchRunner {
  readonly #client: GrpcClient;
  #responseLog: WatchResponse[] = [];
  #watches = new Map<number, ScriptedWatch>();
  #wake: () => void = () => {};
  #compacted: number | undefined;

  constructor(client: GrpcClient) {
    this.#client = client;
  }

  /** Runs a script and returns the events that each watcher received, in order. */
  async run(script: WatchScript): Promise<unknown> {
    this.#responseLog = [];
    this.#watches = new Map();
    // Before the first script, compact to the current revision so that earlier compactions do not matter.
    if (this.#compacted === undefined) await this.#compact(0);
    if (script.compactBehind !== undefined) await this.#compact(script.compactBehind);
    const stream = this.#client.stream(WATCH, {
      message: (response) => {
        this.#responseLog.push(response);
        this.#wake();
      },
      ended: () => this.#wake(),
    });
    let made = 0;
    const live = new Set<number>();
    for (const one of script.steps) {
      if (one.kind === 'watch') {
        stream.send({ ...WATCH.request.create(), createRequest: await this.#creation(one.watch) });
        made += 1;
        const answers = await this.#until((responseLog) => responseLog.filter((r) => r.created).length === made);
        const answer = answers.filter((r) => r.created).at(-1)!;
        if (!answer.canceled) live.add(answer.watchId);
        this.#watches.set(answer.watchId, one.watch);
      } else if (one.kind === 'cancel') {
        stream.send({ ...WATCH.request.create(), cancelRequest: { watchId: one.watchId } });
        // A watcher whose start was compacted has already been canceled.
        if (live.delete(one.watchId)) await this.#until((responseLog) => isOver(responseLog, one.watchId));
      } else {
        await this.#change(one);
      }
    }
    await this.#waitForAllWatchers();
    stream.cancel();
    return this.#summary();
  }

  async #compact(behind: number): Promise<void> {
    const revision = (await this.#revision()) - behind;
    try {
      await this.#client.unary(COMPACT, { revision, physical: true });
    } catch {
      // The history is already compacted beyond that revision.
    }
    this.#compacted = Math.max(this.#compacted ?? 0, revision);
  }

  async #revision(): Promise<number> {
    const answer = await this.#client.unary(RANGE, { ...RANGE.request.create(), key: bytes('a'), countOnly: true });
    return answer.header!.revision;
  }

  async #creation(scripted: ScriptedWatch) {
    const { key: watched, rangeEnd: end, start, prevKv, filters, watchId } = scripted;
    let startRevision = start === undefined ? 0 : Math.max(1, (await this.#revision()) + start);
    // etcd 3.4 drops a deletion at exactly the compact revision (etcd issue 19179), and Quorate does not.
    if (startRevision === this.#compacted) startRevision += 1;
    const blank = { progressNotify: false, fragment: false };
    return { ...blank, key: bytes(watched), rangeEnd: bytes(end), startRevision, prevKv, filters, watchId };
  }

  async #change(one: ScriptedStep): Promise<void> {
    if (one.kind === 'put') await this.#put(one.key, one.value);
    if (one.kind === 'delete') {
      const request = { key: bytes(one.key), rangeEnd: bytes(one.rangeEnd), prevKv: false };
      await this.#client.unary(DELETE_RANGE, request);
    }
    if (one.kind === 'txn') {
      const blank = { requestRange: undefined, requestDeleteRange: undefined, requestTxn: undefined };
      const success = one.keys.map((put) => ({
        ...blank,
        requestPut: { ...PUT.request.create(), key: bytes(put), value: bytes('txn') },
      }));
      await this.#client.unary(TXN, { compare: [], success, failure: [] });
    }
  }

  #put(into: string, value: string): Promise<unknown> {
    return this.#client.unary(PUT, { ...PUT.request.create(), key: bytes(into), value: bytes(value) });
  }

  /** Puts and deletes every key once more, and waits until each remaining watcher has received its matching events. */
  async #waitForAllWatchers(): Promise<void> {
    const from = await this.#revision();
    for (const one of KEYS) await this.#put(one, 'end');
    await this.#client.unary(DELETE_RANGE, { key: bytes('a'), rangeEnd: bytes('z'), prevKv: false });
    await this.#until((responseLog) => {
      const created = responseLog.filter((r) => r.created && !r.canceled).map((r) => r.watchId);
      return created.every(
        (id) => isOver(responseLog, id) || revisionServed(responseLog, id) >= lastFor(this.#watches.get(id)!, from),
      );
    });
  }

  async #until(condition: (responseLog: readonly WatchResponse[]) => boolean): Promise<readonly WatchResponse[]> {
    const deadline = performance.now() + 5000;
    while (!condition(this.#responseLog)) {
      if (performance.now() > deadline) return this.#responseLog;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        setTimeout(resolve, 100);
      });
    }
    return this.#responseLog;
  }

  #summary(): unknown {
    // The grouping of events into responses, and their order across watchers, depend on timing.
    const lines = new Map<string, string[]>();
    let refused = 0;
    for (const response of this.#responseLog) {
      const id = response.watchId === -1 ? `refused ${refused++}` : `${response.watchId}`;
      const line = lines.get(id) ?? [];
      lines.set(id, line);
      line.push(...describe(response));
    }
    // So does the number of events that a watcher received before it was canceled.
    const settled = [...lines].map(
      ([id, line]) => [id, line.includes(CANCELED) ? line.filter(isControl) : line] as const,
    );
    return Object.fromEntries(settled.sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}

function isOver(responseLog: readonly WatchResponse[], id: number): boolean {
  const mine = responseLog.filter((r) => r.watchId === id);
  return mine.some((r) => r.canceled) && !(mine.at(-1)?.created === true);
}

/**
 * Returns the revision of a watcher's last event, when the keys are put one by one starting at `from` and then deleted
 * together.
 */
function lastFor({ key: first, rangeEnd: end, filters }: ScriptedWatch, from: number): number {
  const watchedKeys = KEYS.filter((one) => (end === '' ? one === first : one >= first && (end === '\0' || one < end)));
  if (watchedKeys.length === 0) return 0;
  return filters.includes(1) ? from + 1 + KEYS.indexOf(watchedKeys.at(-1)!) : from + KEYS.length + 1;
}

function revisionServed(responseLog: readonly WatchResponse[], id: number): number {
  const events = responseLog.filter((r) => r.watchId === id).flatMap((r) => r.events);
  return events.at(-1)?.kv?.modRevision ?? 0;
}

const CANCELED = 'canceled, compacted 0, ""';
const isControl = (line: string): boolean => line === CANCELED || line.startsWith('created');

function describe(response: WatchResponse): string[] {
  const out: string[] = [];
  if (response.created)
    out.push(response.canceled ? `refused: ${response.cancelReason}` : `created at ${response.header!.revision}`);
  else if (response.canceled) out.push(`canceled, compacted ${response.compactRevision}, "${response.cancelReason}"`);
  for (const event of response.events) {
    const { key: k, modRevision, createRevision, version, value } = event.kv!;
    const previous =
      event.prevKv === undefined ? '' : `, before: ${text(event.prevKv.value)}@${event.prevKv.modRevision}`;
    const what = event.type === 1 ? 'delete' : `put ${text(value)} (version ${version} since ${createRevision})`;
    out.push(`${text(k)} ${what} @${modRevision}${previous}`);
  }
  return out;
}
