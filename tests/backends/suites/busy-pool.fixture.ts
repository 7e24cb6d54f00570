import type { Coordinator, Warning } from '@quorate/engines';
import { defineActor, startActors } from 'quorate/actors';
import { describe, expect, onTestFinished, test, vi } from 'vitest';

/** An application's pool, and a coordinator on it. */
export interface Application {
  readonly shared: Coordinator<never>;
  /** Sends a query that blocks until the test calls `unblock`. */
  blocked(): Promise<unknown>;
  query(): Promise<unknown>;
  transaction(work: (tx: never) => Promise<unknown>): Promise<unknown>;
  end(): Promise<unknown>;
}

export interface BusyPoolSubject {
  /** Opens a pool of `size` connections as the user `busy`. */
  open(size: number, onWarning: (warning: Warning) => void): Application;
  /** Makes `blocked` queries wait, and returns the function that lets them through. */
  block(): Promise<() => Promise<unknown>>;
  /** Ends the sessions of the user `busy` that are not running a statement. */
  killIdleSessions(): Promise<unknown>;
  /** Whether Quorate can get ahead of the pool's queue, and can see that queue. */
  readonly seesQueue: boolean;
}

const TTL_MS = 3000;
const eventually = <T>(check: () => T | Promise<T>): Promise<T> => vi.waitFor(check, { timeout: 20_000, interval: 20 });

/** Defines the tests of the connection that is reserved for leases. */
export function testBusyPool(name: string, subject: BusyPoolSubject): void {
  async function open(size: number) {
    const warnings: Warning[] = [];
    const app = subject.open(size, (warning) => warnings.push(warning));
    const { leases } = app.shared.backend;
    await app.shared.prepare();
    warnings.length = 0;
    let ending: Promise<unknown> | undefined;
    const end = () => (ending ??= app.end());
    onTestFinished(async () => {
      await app.shared.close({ timeoutMs: 1 });
      await end();
    });
    return { ...app, end, leases, warnings };
  }

  /** Returns a function that fills the pool with queries. They end with the test. */
  async function prepareBacklog(app: Application): Promise<() => void> {
    const unblock = await subject.block();
    const queries: Promise<unknown>[] = [];
    onTestFinished(async () => {
      await unblock();
      await Promise.all(queries);
    });
    return () => void queries.push(...Array.from({ length: 30 }, () => app.blocked().catch(() => {})));
  }

  /** Resolves when the lease's remaining time has gone up. */
  async function renewal({ shared }: Application, lock: string): Promise<void> {
    let before = Number.POSITIVE_INFINITY;
    await eventually(async () => {
      const { leftMs = 0 } = (await shared.locks()).find(({ name }) => name === lock)!;
      const hasRisen = leftMs > before;
      before = leftMs;
      expect(hasRisen).toBe(true);
    });
  }

  describe(`a busy pool of ${name}`, () => {
    test('a backlog does not keep an active actor from committing', async () => {
      const app = await open(3);
      const counter = defineActor('counter', { state: () => 0, calls: { add: (self) => ++self.state } });
      const actors = await startActors(app.shared, { counter }, { group: crypto.randomUUID(), shards: 1 });
      const startBacklog = await prepareBacklog(app);
      await actors.counter('x').add();
      startBacklog();
      expect(await actors.counter('x').add()).toBe(2);
    });

    test('a backlog delays neither renewals, nor releases, nor the completion of a job, nor a relay', async () => {
      const [app, other] = [await open(3), await open(3)];
      const id = `${Math.random()}`;
      const startBacklog = await prepareBacklog(app);
      const delivered: unknown[] = [];
      void app.shared
        .outbox(id)
        .relay(({ body }) => delivered.push(body))
        .catch(() => {});
      let finishJob: (() => void) | undefined;
      await app.shared.cron(
        id,
        { everyMs: 1000 },
        () => finishJob !== undefined || new Promise<void>((resolve) => (finishJob = resolve)),
      );
      await eventually(() => expect(finishJob).toBeDefined());
      await eventually(async () =>
        expect((await other.shared.locks()).filter(({ name }) => name.includes(id))).toHaveLength(2),
      );
      const held = await app.shared.lock(id, { ttlMs: TTL_MS }).acquire();
      startBacklog();
      await renewal(other, id);
      await other.transaction((tx) => other.shared.outbox(id).send(tx, { key: 'k', body: 'sent' }));
      await eventually(() => expect(delivered).toEqual(['sent']));
      finishJob!();
      await eventually(async () =>
        expect((await other.shared.cronJobs()).find((job) => job.name === id)?.runs).toContainEqual(
          expect.objectContaining({ endedAt: expect.any(Date) }),
        ),
      );
      expect(held.signal.aborted).toBe(false);
      await held.release();
      expect(await other.shared.lock(id).run(() => 'acquired', { waitMaxMs: 1000 })).toBe('acquired');
    });

    test('the pool can be ended while a lock is held', async () => {
      const app = await open(3);
      await app.shared.lock(`${Math.random()}`, { ttlMs: 3_600_000 }).acquire();
      await app.end();
    });

    test('every connection is available again after the last release', async () => {
      const app = await open(3);
      await app.shared.lock('short').run(() => {});
      expect(await app.transaction(() => app.transaction(() => app.transaction(async () => 'done')))).toBe('done');
    });

    test('a reserved connection that breaks is replaced', async () => {
      const [app, id] = [await open(3), `${Math.random()}`];
      const held = await app.shared.lock(id, { ttlMs: TTL_MS }).acquire();
      await subject.killIdleSessions();
      await renewal(await open(3), id);
      const other = await open(3);
      (await prepareBacklog(app))();
      await renewal(other, id);
      expect(held.signal.aborted).toBe(false);
    });

    // postgres.js sends queries in the order of the calls, so nothing can overtake them.
    if (subject.seesQueue) {
      test('an acquisition gets ahead of an existing backlog', async () => {
        const app = await open(3);
        let completed = 0;
        const backlog = Promise.all(Array.from({ length: 500 }, () => app.query().then(() => completed++)));
        const held = await app.shared.lock('ahead').acquire();
        expect(completed).toBeLessThan(400);
        await Promise.all([backlog, held.release()]);
      });
    }

    test.each([1, 2])('a pool of %i is shared if the application needs all of it, with one warning', async (size) => {
      const app = await open(size);
      const work = () => (size === 1 ? app.query() : app.transaction(() => app.query()));
      for (const _ of [1, 2, 3]) await app.shared.lock('small').run(work);
      expect(app.warnings.map(({ code }) => code)).toEqual(['QUORATE_POOL']);
    });
  });
}
