/** Who has a name, who does not any more, and what the engine lets them do. */
import type { LockHandle } from '../lock/held.ts';
import { pause } from '../world.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, withClients } from './subject.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const ID = (n: number): string => n.toString(16).padStart(24, '0');

/** What a holder writes, refused by the engine once it is none. */
async function write<Tx>(client: EngineClient<Tx>, held: LockHandle<Tx>, key: string): Promise<void> {
  const { records } = client.shared.backend;
  const { stored } = await records.put(key, bytes('written'), (await records.get(key))?.revision ?? 0n, held);
  expectThat(stored, 'nobody else wrote');
}

/** The first holder's process is paused until the second has the name. */
async function overtaken<Tx>(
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
    expectThat(former.signal.aborted, 'the former holder must have been told before another has the name');
    first!.link.set('pass');
    await work(first!, former, second!, present);
    await present.release();
  });
}

export const holderCases: readonly EngineCase[] = [
  {
    name: 'thirty at once: one wins',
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
          expectEqual(won.length, 1, 'winners');
        }
      }),
  },
  {
    name: "the holder's token enters again, in its process and in another, and leaving releases nothing",
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const [own, other] = [first!.shared.lock('again'), second!.shared.lock('again')];
        const former = await own.run(async ({ token, signal }) => {
          await own.run((inner) => write(first!, inner, 'again'), { token });
          await other.run((inner) => write(second!, inner, 'again'), { token });
          expectThat(!signal.aborted, 'the outer hold must go on');
          expectThat((await other.tryAcquire()) === undefined, 'the lock must still be held');
          await expectCode(() => other.acquire({ token: token + 1n }), 'lease-lost', 'a token that nobody has');
          return token;
        });
        await expectCode(() => other.acquire({ token: former }), 'lease-lost', 'a token that was given back');
        await other.run(() => expectCode(() => own.acquire({ token: former }), 'lease-lost', 'a former token'));
      }),
  },
  {
    name: 'what a paused holder writes is refused once another has the name',
    run: (subject) =>
      overtaken(subject, 'paused', async (first, former, second, present) => {
        await expectCode(() => write(first, former, 'paused'), 'lease-lost', 'the former holder writes');
        await expectCode(
          () => first.shared.backend.logs.append('paused', 0n, bytes('x'), former),
          'lease-lost',
          'the former holder appends',
        );
        await write(second, present, 'paused');
      }),
  },
  {
    name: 'the tokens of a name that the engine has forgotten go on growing, and its former holders stay out',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const lock = client!.shared.lock('!seldom', { ttlMs: subject.ttlMs });
        const former = await lock.acquire();
        await former.release();
        await subject.outdate?.('!seldom');
        const present = await lock.acquire();
        expectThat(present.token > former.token, `${present.token} came after ${former.token}`);
        await expectCode(() => write(client!, former, 'seldom'), 'lease-lost', 'the former holder writes');
        await write(client!, present, 'seldom');
        await present.release();
      }),
  },
  {
    name: 'tokens grow from one holder to the next, after a loss and after a release',
    run: (subject) =>
      overtaken(subject, 'growing', async (first, former, _second, present) => {
        expectThat(present.token > former.token, `${present.token} came after ${former.token}`);
        await present.release();
        const next = await first.shared.lock('growing', { ttlMs: subject.ttlMs }).acquire();
        expectThat(next.token > present.token, `${next.token} came after ${present.token}`);
        await next.release();
      }),
  },
  {
    name: 'a former holder can neither renew nor release',
    run: (subject) =>
      overtaken(subject, 'former', async (first, former, second, present) => {
        const { leases } = first.shared.backend;
        expectEqual(await leases.renew('former', former.token, 60_000), false, 'renewed');
        expectEqual(await leases.release('former', ID(1)), false, 'released');
        expectEqual(await first.shared.lock('former').tryAcquire(), undefined, 'what another can take');
        await write(second, present, 'former');
      }),
  },
  {
    name: 'the token that a waiter will have does not count yet',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { leases, records } = client!.shared.backend;
        const request = { name: 'not yet', ttlMs: subject.ttlMs };
        const taken = await leases.acquire({ ...request, attempt: ID(1), waits: false });
        expectThat(taken.kind === 'taken', 'the name is free');
        // It has its place also when the answer is lost.
        const next = await leases.acquire({ ...request, attempt: ID(2), waits: true }).catch(() => undefined);
        // Where tokens are the server's count of its writes, it is one of the next.
        for (let token = taken.token + 1n; next?.kind !== 'taken' && token <= taken.token + 5n; token += 1n) {
          const put = (): Promise<unknown> => records.put('not yet', bytes('x'), 0n, { name: 'not yet', token });
          await expectCode(put, 'lease-lost', 'a write under a later token');
        }
        for (const attempt of [ID(2), ID(1)]) await leases.release('not yet', attempt);
      }),
  },
  {
    name: 'after its own release a holder cannot write, and has nothing more to release',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { leases } = client!.shared.backend;
        const request = { name: 'given back', attempt: ID(7), ttlMs: 60_000, waits: false };
        const taken = await leases.acquire(request);
        expectThat(taken.kind === 'taken', 'the name is free');
        expectEqual(await leases.release('given back', ID(7)), true, 'first release');
        expectEqual(await leases.release('given back', ID(7)), false, 'second release');
        expectEqual(await leases.renew('given back', taken.token, 60_000), false, 'renewed');
        const under = { name: 'given back', token: taken.token };
        const put = (): Promise<unknown> => client!.shared.backend.records.put('given back', bytes('x'), 0n, under);
        await expectCode(put, 'lease-lost', 'a write after the release');
        const remove = (): Promise<unknown> => client!.shared.backend.records.put('given back', undefined, 0n, under);
        await expectCode(remove, 'lease-lost', 'a removal of nothing after the release');
      }),
  },
  {
    name: 'an attempt that asks again has the same token, and the full time',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { leases } = client!.shared.backend;
        const request = { name: 'asked again', attempt: ID(1), ttlMs: subject.ttlMs, waits: false };
        const first = await leases.acquire(request);
        await pause(subject.env, subject.ttlMs * 0.55);
        expectEqual(await leases.acquire(request), first, 'the second answer');
        await pause(subject.env, subject.ttlMs * 0.55);
        const other = await leases.acquire({ ...request, attempt: ID(2) });
        expectEqual(other.kind, 'busy', 'what another is told');
        const { token, holder = token } = { ...first, ...other } as { token: bigint; holder?: bigint };
        expectEqual(holder, token, 'whose it is');
      }),
  },
  {
    name: 'odd names stay apart, and what not every engine can store is refused',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { shared } = client!;
        const names = ['a', 'a/b', 'A', '}x', '', '.', '..', "'", ' a', 'ü🎈\n', 'u\u0308', '%2F', 'x'.repeat(512)];
        const held = await Promise.all(names.map((name) => shared.lock(name, { timeoutMs: 20_000 }).acquire()));
        for (const name of names)
          expectEqual(await shared.lock(name).tryAcquire(), undefined, `what else has '${name}'`);
        await Promise.all(held.map((each) => each.release()));
        for (const name of ['\0', 'a\0b', '\ud800', 'x'.repeat(513)])
          await expectCode(
            async () => shared.lock(name).acquire(),
            'invalid-argument',
            `the name ${JSON.stringify(name)}`,
          );
      }),
  },
  {
    alone: true,
    name: 'a thousand names at once',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const names = Array.from({ length: 1000 }, (_, i) => `many ${i}`);
        const options = { ttlMs: 60_000, timeoutMs: 60_000 };
        const held = await Promise.all(names.map((name) => client!.shared.lock(name, options).acquire()));
        expectEqual(held.filter(({ signal }) => signal.aborted).length, 0, 'lost');
        await Promise.all(held.map((each) => each.release()));
      }),
  },
  {
    name: 'the wall clock of a process plays no part',
    async run(subject) {
      const clients: EngineClient[] = [];
      try {
        for (const hours of [-6, 6, 0]) clients.push(await subject.open({ wallAheadMs: hours * 3_600_000 }));
        const [behind, ahead] = clients as [EngineClient, EngineClient];
        const options = { ttlMs: subject.ttlMs };
        const hold = async (holder: EngineClient, name: string): Promise<void> => {
          const others = clients.filter((client) => client !== holder);
          const held = await holder.shared.lock(name, options).acquire();
          for (const other of others)
            expectEqual(await other.shared.lock(name, options).tryAcquire(), undefined, 'what another has meanwhile');
          await pause(subject.env, subject.ttlMs * 1.5);
          expectEqual(held.signal.aborted, false, 'lost although it is renewed');
          await held.release();
          for (const other of others) await (await other.shared.lock(name, options).acquire()).release();
        };
        // Nobody releases it: its time must be up for all of them when it is.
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
    name: 'a token ahead of the server’s clock is followed by a larger one',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        if (subject.plant === undefined) return;
        const planted = 4_000_000_000_000_000n;
        await subject.plant('planted', planted);
        const held = await client!.shared.lock('planted').acquire();
        expectEqual(held.token, planted + 1n, 'the next token');
        await held.release();
      }),
  },
  {
    name: 'what is written in a transaction of the application is there when that commits, and only then',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { transaction, shared } = client!;
        if (transaction === undefined) return;
        const { joined, records, logs } = shared.backend;
        const writing = (end: () => void) => async (tx: unknown) => {
          const stored = await joined!.records(tx as never).put('joined', bytes('x'), 0n);
          const appended = await joined!.logs(tx as never).append('joined', 0n, bytes('x'));
          expectEqual([stored.stored, appended], [true, true], 'written');
          end();
        };
        const rollBack = (): never => {
          throw Object.assign(new Error('enough'), { code: 'enough' });
        };
        await expectCode(() => transaction(writing(rollBack)), 'enough', 'the transaction');
        expectEqual([await records.get('joined'), (await logs.read('joined', 0n, 9)).length], [undefined, 0], 'then');
        await transaction(writing(() => {}));
        expectEqual((await logs.read('joined', 0n, 9)).length, 1, 'entries after the commit');
        expectThat((await records.get('joined')) !== undefined, 'the record is there after the commit');
      }),
  },
  {
    name: 'a guarded transaction delays the takeover until it has ended',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        if (first!.transaction === undefined) return;
        const { leases } = first!.shared.backend;
        const taken = await leases.acquire({ name: 'guarded', attempt: ID(1), ttlMs: subject.ttlMs, waits: false });
        expectThat(taken.kind === 'taken', 'the name is free');
        const guard = (tx: unknown): Promise<void> =>
          first!.shared.backend.joined!.guard(tx as never, 'guarded', taken.token);
        const other = { name: 'guarded', attempt: ID(2), ttlMs: 60_000, waits: false };
        await first!.transaction(async (tx) => {
          await guard(tx);
          await pause(subject.env, subject.ttlMs * 1.5);
          expectEqual((await second!.shared.backend.leases.acquire(other)).kind, 'busy', 'during the transaction');
        });
        expectEqual((await second!.shared.backend.leases.acquire(other)).kind, 'taken', 'after the transaction');
        await expectCode(() => first!.transaction!(guard), 'lease-lost', 'the former holder’s next transaction');
      }),
  },
];
