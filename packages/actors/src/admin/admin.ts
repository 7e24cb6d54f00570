import type { Coordinator } from '@quorate/engines';
import { attach, boundary, checkAbove, checked, checkKnown, invalid, shown } from '@quorate/engines/internal';
import { ANY, callListener, FILTER, rejects, throws } from '@quorate/patterns/base';
import type { AnyActor } from '../api/definition.ts';
import { checkGroup } from '../api/options.ts';
import { decodeRecord } from '../host/rows.ts';
import { actorKey, actorOfRow, deferredKey, NAME } from '../runtime/keys.ts';
import type { CommandStep } from './command-record.ts';
import {
  type ActorDetails,
  type ActorSummary,
  deferredKeys,
  isEmpty,
  ROWS_PER_LOAD,
  readDetails,
  summaryOf,
} from './stored-actor.ts';
import { StoredGroup } from './stored-group.ts';

/** Options of {@link actorAdmin}. */
export interface ActorAdminOptions {
  /** The `group` option of `startActors`. Default `default`. */
  readonly group?: string | undefined;
  /** The time for each request to the backend, and for an actor's owner to make a change. Default 30,000. */
  readonly timeoutMs?: number | undefined;
}

/** Inspects and repairs the actors of one group. A type is a result of `defineActor`, or its name. */
export interface ActorAdmin {
  /**
   * Yields the actors of a type that have a state, an alarm, or an undelivered or deferred message. They are sorted
   * only in chunks of about a thousand, and on Redis one may appear twice.
   *
   * It rejects with `unsupported` on a custom backend that has no `keys` method, where `get` shows no deferred messages
   * either.
   *
   * @param options `prefix` selects the ids that start with it.
   */
  list(type: AnyActor | string, options?: { readonly prefix?: string }): AsyncGenerator<ActorSummary, void>;
  /** Returns an actor's committed state, alarms and undelivered messages, or undefined if it has none. */
  get(type: AnyActor | string, id: string): Promise<ActorDetails | undefined>;
  /**
   * Deletes everything that `get` shows, after the actor's running handler has ended. Its next call starts from the
   * initial state. Returns false if there was nothing to delete.
   *
   * Idempotency keys stay until they expire. If the actor is busy for longer than `timeoutMs`, or its owner has just
   * crashed, the call rejects with the outcome `unknown`. Check with `get`, and repeat it with a longer timeout.
   */
  delete(type: AnyActor | string, id: string): Promise<boolean>;
  /**
   * Deletes the actors of a type one by one, and returns their number.
   *
   * @param options `onProgress` receives the number so far.
   */
  deleteAll(
    type: AnyActor | string,
    options?: { readonly onProgress?: ((deleted: number) => void) | undefined },
  ): Promise<number>;
  /**
   * Drops one of the messages that `get` shows for this actor, so that those behind it are delivered. Returns false if
   * it is no longer there. A delivery that is in flight may still reach the receiver.
   */
  dropMessage(type: AnyActor | string, id: string, messageId: string): Promise<boolean>;
}

const ADMIN = boundary<ActorAdmin>('actorAdmin', {
  list: throws(ANY, { prefix: FILTER }),
  get: rejects(ANY, ANY),
  delete: rejects(ANY, ANY),
  deleteAll: rejects(ANY, { onProgress: true }),
  dropMessage: rejects(ANY, ANY, ANY),
});

const TIMEOUT_MS = 30_000;
const LIST_CHUNK_KEYS = 1000;
const DELETE_CHUNK_KEYS = 10_000;

/**
 * Lists, shows and deletes stored actors, and drops their failing messages. It needs only the backend, so it works in
 * any process, and also while no process hosts the actors. Each method rejects with the reason `not-found` if the group
 * has never been started.
 *
 * @example
 * const admin = actorAdmin(shared);
 * for await (const { id } of admin.list('cart')) console.log(id, (await admin.get('cart', id))?.state);
 */
export function actorAdmin<Tx>(shared: Coordinator<Tx>, options: ActorAdminOptions = {}): ActorAdmin {
  const context = attach(shared, 'actorAdmin');
  checkKnown('actorAdmin', options, { group: true, timeoutMs: true });
  const name = checkGroup(options.group ?? 'default');
  const timeoutMs = checkAbove('timeoutMs', options.timeoutMs ?? TIMEOUT_MS, 0);
  const open = (): Promise<StoredGroup> => StoredGroup.open(context, name, timeoutMs);
  const admin: ActorAdmin = {
    async *list(type, listOptions = {}) {
      const { prefix = '' } = listOptions;
      const start = prefix === '' ? `${nameOf(type)}/` : actorKey(nameOf(type), prefix);
      yield* summaries(await open(), start);
    },
    async get(type, id) {
      const actor = actorKey(nameOf(type), id);
      return readDetails(await open(), actor);
    },
    async delete(type, id) {
      const [actor, group] = [actorKey(nameOf(type), id), await open()];
      const steps = stepsToDelete([actor]);
      for await (const keys of deferredKeys(group, actor)) steps.push(...stepsToDelete(keys));
      return (await group.withHost(() => group.execute(steps))).length > 0;
    },
    async deleteAll(type, deleteOptions = {}) {
      const [prefix, group] = [`${nameOf(type)}/`, await open()];
      return group.withHost(() => deleteRows(group, prefix, deleteOptions.onProgress));
    },
    async dropMessage(type, id, messageId) {
      if (typeof messageId !== 'string' || !/^[\da-f]{32}$/.test(messageId))
        throw invalid(`the id of a message has 32 hexadecimal digits, unlike ${shown(messageId)}`);
      const [actor, group] = [actorKey(nameOf(type), id), await open()];
      const message = (await readDetails(group, actor))?.messages.find((each) => each.id === messageId);
      const dropAt = (at: string): Promise<CommandStep[]> =>
        group.execute([{ actor: at, action: 'drop', messages: [messageId] }]);
      return group.withHost(async () => {
        const isDropped = (await dropAt(actor)).length > 0;
        // The receiver's process reports the failure, and would otherwise do so for minutes more.
        if (message?.status === 'failing') await dropAt(actorKey(message.to.type, message.to.id)).catch(() => {});
        return isDropped;
      });
    },
  };
  return checked(admin, ADMIN);
}

function nameOf(type: AnyActor | string): string {
  const name: unknown = typeof type === 'string' ? type : type?.name;
  if (typeof name === 'string' && NAME.test(name)) return name;
  throw invalid(`an actor type is a result of defineActor(), or 1 to 64 letters, digits, _ or -, not ${shown(type)}`);
}

async function* summaries(group: StoredGroup, prefix: string): AsyncGenerator<ActorSummary, void> {
  // The rows of an actor may be spread over two chunks, so each chunk waits for the next.
  let previous = new Map<string, number>();
  for await (const keys of group.keys(prefix, LIST_CHUNK_KEYS)) {
    const current = new Map<string, number>();
    for (const key of keys) {
      const actor = actorOfRow(key);
      const isDeferred = key.startsWith(deferredKey(actor, ''));
      const counts = previous.has(actor) ? previous : current;
      if (key === actor || isDeferred) counts.set(actor, (counts.get(actor) ?? 0) + Number(isDeferred));
    }
    yield* loadSummaries(group, previous);
    previous = current;
  }
  yield* loadSummaries(group, previous);
}

/** @param deferredCounts The actors to load, each with the number of its deferred messages. */
async function* loadSummaries(
  group: StoredGroup,
  deferredCounts: ReadonlyMap<string, number>,
): AsyncGenerator<ActorSummary, void> {
  const remaining = [...deferredCounts.keys()];
  while (remaining.length > 0) {
    const actors = remaining.splice(0, ROWS_PER_LOAD);
    for (const [index, row] of (await group.load(actors)).entries()) {
      const actor = actors[index]!;
      const record = decodeRecord(group.values, 'inspect', actor, row);
      const deferredCount = deferredCounts.get(actor)!;
      if (!isEmpty(record) || deferredCount > 0) yield summaryOf(group, actor, record, deferredCount);
    }
  }
}

async function deleteRows(group: StoredGroup, prefix: string, onProgress?: (deleted: number) => void): Promise<number> {
  let deleted = 0;
  for await (const keys of group.keys(prefix, DELETE_CHUNK_KEYS)) {
    deleted += (await group.execute(stepsToDelete(keys))).filter(({ action }) => action === 'delete').length;
    callListener(() => onProgress?.(deleted));
  }
  return deleted;
}

/** The other side rows keep retries from being applied again, and expire by themselves. */
const stepsToDelete = (rows: readonly string[]): CommandStep[] =>
  rows.flatMap((row): CommandStep[] => {
    const actor = actorOfRow(row);
    const prefix = deferredKey(actor, '');
    if (row === actor) return [{ actor, action: 'delete', messages: [] }];
    return row.startsWith(prefix) ? [{ actor, action: 'drop', messages: [row.slice(prefix.length)] }] : [];
  });
