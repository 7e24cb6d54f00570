/** Cases for lock ownership: mutual exclusion, fencing tokens and guarded transactions. */
import type { LockHandle } from '../../features/lock/lock-handle.ts';
import { sleep } from '../../runtime/async/time.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import {
  type EngineCase,
  type EngineClient,
  type EngineSubject,
  hasOneWriter,
  openClient,
  withClients,
} from '../subject.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const ID = (n: number): string => n.toString(16).padStart(24, '0');

/** Makes a fenced write, which the backend rejects if the lock is no longer held. */
async function write<Tx>(client: EngineClient<Tx>, held: LockHandle<Tx>, key: string): Promise<void> {
  const { records } = client.shared.backend;
  const { stored } = await records.put(key, bytes('written'), (await records.get(key))?.revision ?? 0n, held);
  expectThat(stored, 'the write must succeed, because there is no concurrent writer');
}

/** Stalls the first holder's connection until a second client has acquired the lock, then calls `work`. */
async function afterTakeover<Tx>(
  subject: EngineSubject<Tx>,
  name: string,
  work: (
    first: EngineClient<Tx>,
    former: LockHandle<Tx>,
    second: EngineClient<Tx>,
    present: LockHandle<Tx>,
  ) => Promise<void>,
): Promise<void> {
  await withClients(subject, 2, async (first, second) => {
    const options = { ttlMs: subject.ttlMs };
    const former = await first!.shared.lock(name, options).acquire();
    await write(first!, former, name);
    first!.link.set('hold');
    const present = await second!.shared.lock(name, options).acquire();
    expectThat(former.signal.aborted, "the former holder's signal must abort before another client acquires the lock");
    first!.link.set('pass');
    await work(first!, former, second!, present);
    await present.release();
  });
}

export const lockCases: readonly EngineCase[] = [
  {
    name: 'exactly one of 30 concurrent acquires succeeds',
    run: (subject) =>
      withClients(subject, 3, async (...clients) => {
        for (const round of [1, 2, 3]) {
          const asked = Array.from({ length: 30 }, (_, i) =>
            clients[i % 3]!.shared.backend.leases.acquire({
              name: `thirty ${round}`,
              attempt: ID(i),
              ttlMs: 60_000,
              waits: false,
            }),
          );
          const won = (await Promise.all(asked)).filter(({ kind }) => kind === 'taken');
          expectEqual(won.length, 1, 'successful acquires');
        }
      }),
  },
  {
    name: "the holder's token re-enters the lock from any process, and the inner release keeps it held",
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const [own, other] = [first!.shared.lock('again'), second!.shared.lock('again')];
        const former = await own.run(async ({ token, signal }) => {
          await own.run((inner) => write(first!, inner, 'again'), { token });
          await other.run((inner) => write(second!, inner, 'again'), { token });
          expectThat(!signal.aborted, 'the outer lock handle must stay valid');
          expectThat((await other.tryAcquire()) === undefined, 'the lock must still be held');
          await expectCode(
            () => other.acquire({ token: token + 1n }),
            'lease-lost',
            're-entry with a token that was never issued',
          );
          return token;
        });
        await expectCode(() => other.acquire({ token: former }), 'lease-lost', 're-entry with a released token');
        await other.run(() =>
          expectCode(() => own.acquire({ token: former }), 'lease-lost', "re-entry with a former holder's token"),
        );
      }),
  },
  {
    name: "a paused holder's writes are rejected after another client acquires the lock",
    run: (subject) =>
      afterTakeover(subject, 'paused', async (first, former, second, present) => {
        await expectCode(() => write(first, former, 'paused'), 'lease-lost', 'write by the former holder');
        await expectCode(
          () => first.shared.backend.logs.append('paused', 0n, bytes('x'), former),
          'lease-lost',
          'log append by the former holder',
        );
        await write(second, present, 'paused');
      }),
  },
  {
    name: 'tokens keep increasing and former holders stay fenced after an unused lock is cleaned up',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const lock = client!.shared.lock('!seldom', { ttlMs: subject.ttlMs });
        const former = await lock.acquire();
        await former.release();
        await subject.outdate?.('!seldom');
        const present = await lock.acquire();
        expectThat(present.token > former.token, `token ${present.token} must be greater than ${former.token}`);
        await expectCode(() => write(client!, former, 'seldom'), 'lease-lost', 'write by the former holder');
        await write(client!, present, 'seldom');
        await present.release();
      }),
  },
  {
    name: 'fencing tokens increase with each holder, after both expiry and release',
    run: (subject) =>
      afterTakeover(subject, 'growing', async (first, former, _second, present) => {
        expectThat(present.token > former.token, `token ${present.token} must be greater than ${former.token}`);
        await present.release();
        const next = await first.shared.lock('growing', { ttlMs: subject.ttlMs }).acquire();
        expectThat(next.token > present.token, `token ${next.token} must be greater than ${present.token}`);
        await next.release();
      }),
  },
  {
    name: 'a former holder can neither renew nor release',
    run: (subject) =>
      afterTakeover(subject, 'former', async (first, former, second, present) => {
        const { leases } = first.shared.backend;
        expectEqual(await leases.renew('former', former.token, 60_000), false, 'result of renew()');
        expectEqual(await leases.release('former', ID(1)), false, 'result of release()');
        expectEqual(
          await first.shared.lock('former').tryAcquire(),
          undefined,
          'tryAcquire() while the new holder has the lock',
        );
        await write(second, present, 'former');
      }),
  },
  {
    name: "a waiter's future token is not valid for writes",
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { leases, records } = client!.shared.backend;
        const request = { name: 'not yet', ttlMs: subject.ttlMs };
        const taken = await leases.acquire({ ...request, attempt: ID(1), waits: false });
        expectThat(taken.kind === 'taken', 'a free lock must be acquired');
        // The waiter is queued even if the response is lost.
        const next = await leases.acquire({ ...request, attempt: ID(2), waits: true }).catch(() => undefined);
        // If tokens are the server's revision numbers, the waiter's token is one of the next few.
        for (let token = taken.token + 1n; next?.kind !== 'taken' && token <= taken.token + 5n; token += 1n) {
          const put = (): Promise<unknown> => records.put('not yet', bytes('x'), 0n, { name: 'not yet', token });
          await expectCode(put, 'lease-lost', 'write with a future token');
        }
        for (const attempt of [ID(2), ID(1)]) await leases.release('not yet', attempt);
      }),
  },
  {
    name: 'a holder cannot write, renew or release again after releasing',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { leases } = client!.shared.backend;
        const request = { name: 'given back', attempt: ID(7), ttlMs: 60_000, waits: false };
        const taken = await leases.acquire(request);
        expectThat(taken.kind === 'taken', 'a free lock must be acquired');
        expectEqual(await leases.release('given back', ID(7)), true, 'first release');
        expectEqual(await leases.release('given back', ID(7)), false, 'second release');
        expectEqual(await leases.renew('given back', taken.token, 60_000), false, 'result of renew()');
        const under = { name: 'given back', token: taken.token };
        const put = (): Promise<unknown> => client!.shared.backend.records.put('given back', bytes('x'), 0n, under);
        await expectCode(put, 'lease-lost', 'write after the release');
        const remove = (): Promise<unknown> => client!.shared.backend.records.put('given back', undefined, 0n, under);
        await expectCode(remove, 'lease-lost', 'deletion of a missing record after the release');
      }),
  },
  {
    name: 'a retried acquire returns the same token and restarts the TTL',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { leases } = client!.shared.backend;
        const request = { name: 'asked again', attempt: ID(1), ttlMs: subject.ttlMs, waits: false };
        const first = await leases.acquire(request);
        await sleep(subject.env, subject.ttlMs * 0.55);
        expectEqual(await leases.acquire(request), first, 'result of the retry');
        await sleep(subject.env, subject.ttlMs * 0.55);
        const other = await leases.acquire({ ...request, attempt: ID(2) });
        expectEqual(other.kind, 'busy', 'result for another attempt');
        const { token, holder = token } = { ...first, ...other } as { token: bigint; holder?: bigint };
        expectEqual(holder, token, 'token of the reported holder');
      }),
  },
  {
    name: 'unusual lock names stay distinct, and names that some backends cannot store are rejected',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const names = ['a', 'a/b', 'A', '}x', '', '.', '..', "'", ' a', 'ü🎈\n', 'u\u0308', '%2F', 'x'.repeat(512)];
        const held = await Promise.all(names.map((name) => shared.lock(name, { timeoutMs: 20_000 }).acquire()));
        for (const name of names)
          expectEqual(await shared.lock(name).tryAcquire(), undefined, `tryAcquire() of the held lock '${name}'`);
        await Promise.all(held.map((each) => each.release()));
        for (const name of ['\0', 'a\0b', '\ud800', 'x'.repeat(513)])
          await expectCode(
            async () => shared.lock(name).acquire(),
            'invalid-argument',
            `lock name ${JSON.stringify(name)}`,
          );
      }),
  },
  {
    alone: true,
    name: 'one client can hold 1,000 locks concurrently',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const names = Array.from({ length: 1000 }, (_, i) => `many ${i}`);
        const options = { ttlMs: 60_000, timeoutMs: 60_000 };
        const held = await Promise.all(names.map((name) => client!.shared.lock(name, options).acquire()));
        expectEqual(held.filter(({ signal }) => signal.aborted).length, 0, 'number of lost locks');
        await Promise.all(held.map((each) => each.release()));
      }),
  },
  {
    name: 'locks do not depend on the wall clock of a client',
    async run(subject) {
      const clients: EngineClient[] = [];
      try {
        for (const hours of [-6, 6, 0]) clients.push(await openClient(subject, { wallAheadMs: hours * 3_600_000 }));
        const [behind, ahead] = clients as [EngineClient, EngineClient];
        const options = { ttlMs: subject.ttlMs };
        const hold = async (holder: EngineClient, name: string): Promise<void> => {
          const others = clients.filter((client) => client !== holder);
          const held = await holder.shared.lock(name, options).acquire();
          for (const other of others)
            expectEqual(
              await other.shared.lock(name, options).tryAcquire(),
              undefined,
              'tryAcquire() by another client',
            );
          await sleep(subject.env, subject.ttlMs * 1.5);
          expectEqual(held.signal.aborted, false, 'lock lost despite renewal');
          await held.release();
          for (const other of others) await (await other.shared.lock(name, options).acquire()).release();
        };
        // A lease that is never released must expire on time for every client, whatever its clock says.
        const abandon = async (): Promise<void> => {
          await ahead.shared.backend.leases.acquire({
            name: 'clocks',
            attempt: ID(1),
            ttlMs: subject.ttlMs,
            waits: false,
          });
          await (await behind.shared.lock('clocks', options).acquire()).release();
        };
        await Promise.all([...clients.map((client, i) => hold(client, `clocks ${i}`)), abandon()]);
      } finally {
        await Promise.all(clients.map((client) => client.close()));
      }
    },
  },
  {
    name: "tokens keep increasing when the last one is ahead of the server's clock",
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        if (subject.plant === undefined) return;
        const planted = 4_000_000_000_000_000n;
        await subject.plant('planted', planted);
        const held = await client!.shared.lock('planted').acquire();
        expectEqual(held.token, planted + 1n, 'next token');
        await held.release();
      }),
  },
];

const BUSY = { kind: 'busy' } as const;

export const guardCases: readonly EngineCase[] = [
  {
    name: 'writes in an application transaction are stored only if it commits',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { transaction, shared } = client!;
        if (transaction === undefined) return;
        const { joined, records, logs } = shared.backend;
        const writing = (end: () => void) => async (tx: unknown) => {
          const stored = await joined!.records(tx as never).put('joined', bytes('x'), 0n);
          const appended = await joined!.logs(tx as never).append('joined', 0n, bytes('x'));
          expectEqual([stored.stored, appended], [true, true], 'results of put() and append()');
          end();
        };
        const rollBack = (): never => {
          throw Object.assign(new Error('enough'), { code: 'enough' });
        };
        await expectCode(() => transaction(writing(rollBack)), 'enough', 'error of the rolled-back transaction');
        expectEqual(
          [await records.get('joined'), (await logs.read('joined', 0n, 9)).length],
          [undefined, 0],
          'data after the rollback',
        );
        await transaction(writing(() => {}));
        expectEqual((await logs.read('joined', 0n, 9)).length, 1, 'log entries after the commit');
        expectThat((await records.get('joined')) !== undefined, 'the record must exist after the commit');
      }),
  },
  {
    name: 'a guarded transaction blocks takeover of the lock until it ends',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        if (first!.transaction === undefined) return;
        const { leases } = first!.shared.backend;
        const taken = await leases.acquire({ name: 'guarded', attempt: ID(1), ttlMs: subject.ttlMs, waits: false });
        expectThat(taken.kind === 'taken', 'a free lock must be acquired');
        const guard = (tx: unknown): Promise<void> =>
          first!.shared.backend.joined!.guard(tx as never, 'guarded', taken.token);
        const other = { name: 'guarded', attempt: ID(2), ttlMs: 60_000, waits: false };
        await first!.transaction(async (tx) => {
          await guard(tx);
          await sleep(subject.env, subject.ttlMs * 1.5);
          const during = second!.shared.backend.leases.acquire(other);
          // On a database with a single writer, the request waits for the transaction.
          const blocked = hasOneWriter(first!) ? [sleep(subject.env, subject.ttlMs / 3).then(() => BUSY)] : [];
          expectEqual((await Promise.race([during, ...blocked])).kind, 'busy', 'acquire during the transaction');
        });
        expectEqual(
          (await second!.shared.backend.leases.acquire(other)).kind,
          'taken',
          'acquire after the transaction',
        );
        await expectCode(
          () => first!.transaction!(guard),
          'lease-lost',
          "guard() in the former holder's next transaction",
        );
      }),
  },
];
