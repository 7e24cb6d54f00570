/** Cases that compare `Backend.due` with what the stores hold. A backend without it passes them. */
import type { Backend } from '../ports/backend.ts';
import type { DueQuery } from '../ports/due-work.ts';
import type { NewQueueJob } from '../ports/queue-store.ts';
import { randomId } from '../runtime/random-id.ts';
import { expectEqual } from './expect.ts';
import { type EngineCase, type EngineClient, withClients } from './subject.ts';

const HOUR_MS = 3_600_000;

interface Setting {
  readonly backend: Backend<unknown>;
  readonly client: EngineClient;
  readonly name: string;
  newId(): string;
  /** Checks whether the work is due now. A backend that does not know the kind passes. */
  expectDue(query: DueQuery, isDue: boolean, when: string): Promise<void>;
}

const dueCase = (name: string, run: (setting: Setting) => Promise<void>): EngineCase => ({
  name: `due: ${name}`,
  run: (subject) =>
    withClients(subject, 1, async (client) => {
      const { backend } = client.shared;
      if (backend.due === undefined) return;
      const newId = (): string => randomId(subject.env);
      const expectDue = async (query: DueQuery, isDue: boolean, when: string): Promise<void> => {
        // The other queries show that answers keep their positions, and that a later kind is no error.
        const [, answer, unknown] = await backend.due!([
          { kind: 'lease', name: newId() },
          query,
          { kind: 'later' } as never,
        ]);
        expectEqual(unknown, undefined, 'the answer for an unknown kind');
        if (answer !== undefined) expectEqual(answer.dueInMs === 0, isDue, `whether ${query.kind} is due ${when}`);
      };
      await run({ backend, client, name: newId(), newId, expectDue });
    }),
});

const jobOf = (id: string, more?: Partial<NewQueueJob>): NewQueueJob => ({
  ...{ id, data: '1', options: undefined, priority: 0, delayMs: 0, runAtMs: undefined },
  ...{ key: undefined, keyConcurrentMax: 1, dedupeKey: undefined, replaces: false, ...more },
});

export const dueCases: readonly EngineCase[] = [
  dueCase(
    'a queue is due while a worker would find something to do',
    async ({ backend: { queues }, name, newId, expectDue }) => {
      if (queues === undefined) return;
      const query = { kind: 'queue', name } as const;
      const retention = (keepMs: number): DueQuery => ({ kind: 'retention', name, keepMs, keepDeadMs: HOUR_MS });
      const claim = { claimId: newId(), isRepeat: false, limit: 1, ttlMs: HOUR_MS, acceptsSuspect: true };
      const id = newId();
      await expectDue(query, false, 'before its first job');
      await queues.add(name, [jobOf(newId(), { delayMs: HOUR_MS })]);
      await expectDue(query, false, 'with a delayed job');
      await queues.add(name, [jobOf(id, { key: 'key', priority: 5 })]);
      await expectDue(query, true, 'with a job that has a key');
      await queues.maintain(name, { keepMs: HOUR_MS, keepDeadMs: HOUR_MS });
      await expectDue(query, true, 'with a waiting job');
      await queues.setPaused(name, true);
      await expectDue(query, false, 'while it is paused');
      await queues.setPaused(name, false);
      await queues.exchange(name, [], claim);
      await expectDue(query, false, 'with a running job');
      await queues.extend(name, [{ id, claimId: claim.claimId }], 0);
      await expectDue(query, true, 'with an expired claim');
      await expectDue(retention(0), false, 'without a finished job');
      await queues.exchange(name, [{ id, claimId: claim.claimId, kind: 'complete', result: undefined }]);
      await expectDue(retention(HOUR_MS), false, 'with a recent job');
      await expectDue(retention(0), true, 'with an old job');
    },
  ),
  dueCase('an outbox is due while it has a message', async ({ backend, client, name, newId, expectDue }) => {
    const { outboxes, leases } = backend;
    if (outboxes === undefined) return;
    const query = { kind: 'outbox', name } as const;
    await expectDue(query, false, 'while it is empty');
    const append = (tx: unknown): Promise<void> => outboxes.append(tx, name, [{ id: newId(), key: 'key', body: '1' }]);
    await (client.transaction?.(append) ?? append(undefined));
    await expectDue(query, true, 'with a new message');
    const lease = await leases.acquire({ name, attempt: newId(), ttlMs: HOUR_MS, waits: false });
    const [message] = await outboxes.read(
      name,
      0,
      1,
      { name, token: lease.kind === 'taken' ? lease.token : 0n },
      undefined,
    );
    await expectDue(query, true, 'with a message that has been read');
    await outboxes.remove(name, [message!.position]);
    await expectDue(query, false, 'after the delivery');
  }),
  dueCase('a lease is due while it is free', async ({ backend: { leases }, name, newId, expectDue }) => {
    const [query, attempt] = [{ kind: 'lease', name } as const, newId()];
    await expectDue(query, true, 'before its first holder');
    await leases.acquire({ name, attempt, ttlMs: HOUR_MS, waits: false });
    await expectDue(query, false, 'while it is held');
    await leases.release(name, attempt);
    await expectDue(query, true, 'after its release');
  }),
  dueCase('alarms are due within the horizon, in the given shards', async ({ backend, name: group, expectDue }) => {
    const { actors } = backend;
    if (actors === undefined || backend.now === undefined) return;
    const write = {
      key: 'actor',
      value: '1',
      dueAt: Math.floor(await backend.now()) + HOUR_MS,
      previousDueAt: undefined,
    };
    await actors.claim(group, [{ shard: 17, generation: 1 }]);
    await actors.commit(group, [{ shard: 17, generation: 1, sequence: 1, writes: [write] }]);
    const alarms = (withinMs: number, ...shards: number[]): DueQuery => ({ kind: 'alarms', group, shards, withinMs });
    await expectDue(alarms(2 * HOUR_MS, 0, 1, 17), true, 'within the horizon');
    await expectDue(alarms(5000, 0, 1, 17), false, 'beyond the horizon');
    await expectDue(alarms(2 * HOUR_MS, 0, 1), false, 'in other shards');
    await expectDue(alarms(2 * HOUR_MS), false, 'without shards');
  }),
  dueCase('records are listed like the start of records.list', async ({ backend, name }) => {
    for (const suffix of ['/b', '/é "', '/a', '0']) await backend.records.put(name + suffix, Uint8Array.of(1), 0n);
    const listed = (await backend.records.list(`${name}/`)).map(({ key, revision }) => `${key} ${revision}`);
    const limits = [2, 10];
    const answers = await backend.due!(limits.map((limit) => ({ kind: 'records', prefix: `${name}/`, limit })));
    for (const [index, answer] of answers.entries()) {
      const found = answer?.records?.map(({ key, revision }) => `${key} ${revision}`);
      if (answer !== undefined) expectEqual(found, listed.slice(0, limits[index]), 'the records');
    }
  }),
];
