/**
 * Tells whether all triggers of a workflow have passed an event. Each trigger lists itself in a record named
 * `workflow-triggers/<workflow>/<stream and group>`, because it may run in another process, or in none at the moment.
 */
import { Batcher, nextMicrotask } from '@quorate/env/async';
import { readEach } from '../../../../runtime/async/read-each.ts';
import { recordsUnder } from '../../../../runtime/async/read-records.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import type { ActionEvent } from '../../../queue/producer/stored-actions.ts';
import { Log } from '../../../stream/storage/log.ts';
import { cursorsOf } from '../../../stream/storage/records.ts';
import type { RunStore } from '../../storage/run-store.ts';

/** A trigger lists itself before it creates its group. After this long without a group, it counts as removed. */
const JOINING_MS = 60_000;

interface Listing {
  readonly stream: string;
  readonly group: string;
  readonly atMs: number;
}

/** The oldest event that a trigger has not handled in one partition. */
interface Unhandled extends Pick<ActionEvent, 'stream' | 'group' | 'partition' | 'position'> {
  readonly timeMs: number;
}

/** Whether the triggers had handled all other events up to this one. It holds for the events from before its load. */
export type HasPassed = (event: ActionEvent) => boolean;

function precedes(other: Unhandled, event: ActionEvent): boolean {
  if (other.stream !== event.stream) return other.timeMs <= event.time.getTime();
  // A trigger has applied the earlier events of its own partition, even if it has not stored its position yet.
  const isOwn = other.group === event.group && other.partition === event.partition;
  return !isOwn && other.position <= event.position;
}

export class TriggerProgress {
  readonly #store: RunStore;
  readonly #prefix: string;
  readonly #loads: Batcher<undefined, HasPassed>;

  constructor(store: RunStore) {
    this.#store = store;
    this.#prefix = `workflow-triggers/${fingerprintOf([store.workflow]).slice(0, 16)}/`;
    const send = async (calls: readonly undefined[]): Promise<HasPassed[]> => {
      const unhandled = await this.#unhandled();
      return calls.map(() => (event) => !unhandled.some((other) => precedes(other, event)));
    };
    this.#loads = new Batcher({ send, concurrentMax: 1, defer: nextMicrotask });
  }

  /** Lists a trigger of the workflow. The write changes the record's revision, so a concurrent removal fails. */
  async register(stream: string, group: string): Promise<void> {
    const store = this.#store;
    const { backend, serverClock } = store.context;
    await serverClock.refresh();
    const key = this.#prefix + fingerprintOf([stream, group]).slice(0, 16);
    const listing: Listing = { stream, group, atMs: Math.round(serverClock.now()) };
    const value = new TextEncoder().encode(JSON.stringify(listing));
    for (let last = { stored: false, revision: 0n }; !last.stored;) {
      const expected = last.revision;
      last = await store.request(() => backend.records.put(key, value, expected));
    }
  }

  /** Reads how far the triggers have got. Concurrent calls share their requests. */
  load(): Promise<HasPassed> {
    return this.#loads.add(undefined);
  }

  async #unhandled(): Promise<Unhandled[]> {
    const store = this.#store;
    const { records } = store.context.backend;
    const listed = await store.request(() => recordsUnder(records, this.#prefix));
    const lists = await readEach([...listed], async ([key, { value, revision }]) => {
      const unhandled = await this.#unhandledBy(JSON.parse(new TextDecoder().decode(value)));
      if (unhandled === undefined) await store.request(() => records.put(key, undefined, revision));
      return unhandled;
    });
    return lists.flat();
  }

  /** Returns the next event of each partition in which a trigger lags, or undefined if the trigger was removed. */
  async #unhandledBy({ stream, group, atMs }: Listing): Promise<Unhandled[] | undefined> {
    const { context, timeoutMs, workflow } = this.#store;
    const log = new Log(context, stream, { timeoutMs });
    let snapshot = await log.load([cursorsOf(group)]);
    if (snapshot.state.hasUnsequenced) snapshot = await log.loadLatest().then(() => log.load([cursorsOf(group)]));
    const stored = snapshot.group(group);
    if (stored?.owner?.kind !== 'workflow' || stored.owner.name !== workflow) {
      const isJoining = context.serverClock.now() < atMs + JOINING_MS;
      return isJoining ? [{ stream, group, partition: -1, position: 0, timeMs: 0 }] : undefined;
    }
    const { floors } = snapshot.header.value;
    const places = snapshot
      .cursors(stored)
      .map(({ slot, value }) => ({ partition: slot, after: Math.max(value.offset, floors[slot]!) }))
      .filter(({ partition, after }) => after < snapshot.state.offsets[partition]!);
    // An event that retention has just deleted has no time, so it counts as earlier than all others.
    return (await log.peek(places)).map((event, at) => ({
      stream,
      group,
      partition: places[at]!.partition,
      position: event?.position ?? 0,
      timeMs: event?.timeMs ?? 0,
    }));
  }
}
