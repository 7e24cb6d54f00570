/** Cases for shared settings, service discovery and id generation. */
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, type EngineSubject, withClients } from '../subject.ts';

async function until({ env, ttlMs }: EngineSubject, what: string, condition: () => boolean): Promise<void> {
  for (let waitedMs = 0; !condition(); waitedMs += 20) {
    expectThat(waitedMs < 20 * ttlMs, `timed out waiting for ${what}`);
    await sleep(env, 20);
  }
}

export const registryCases: readonly EngineCase[] = [
  {
    name: 'concurrent changes to settings converge on all clients',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const defaults = { a: 0, b: 0 };
        const options = { pollMs: 100 };
        const [here, there] = await Promise.all(
          [first!, second!].map(({ shared }) => shared.settings('registry', defaults, options)),
        );
        for (let i = 1; i <= 5; i++) await Promise.all([here!.set({ a: i }), there!.set({ b: i })]);
        const wanted = JSON.stringify({ a: 5, b: 5 });
        await until(subject, 'both clients to see all changes', () =>
          [here!, there!].every(({ values }) => JSON.stringify(values) === wanted),
        );
        for (const each of [here!, there!]) each.close();
      }),
  },
  {
    name: 'an instance is listed while it is reachable, and again after a network partition heals',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { id: 'a', ttlMs: subject.ttlMs };
        const registration = await first!.shared.register('registry', { port: 1 }, options);
        const instances = await second!.shared.instances('registry', { pollMs: 100 });
        expectEqual(instances.all, [{ id: 'a', value: { port: 1 } }], 'listed instances');
        await sleep(subject.env, 2 * subject.ttlMs);
        expectEqual(instances.all.length, 1, 'number of instances after twice the TTL');
        first!.link.set('hold');
        await until(subject, 'the registration to expire', () => instances.all.length === 0);
        first!.link.set('pass');
        await until(subject, 'the instance to register again', () => instances.all.length === 1);
        const hasId = async (): Promise<boolean> =>
          (await second!.shared.backend.leases.held('instances/registry/')).length !== 0;
        // The old lease may still exist and expire just before the instance acquires a new one, so check twice.
        for (let left = 100; !((await hasId()) && (await hasId())); left--) {
          expectThat(left > 0, 'the instance must reacquire the lease on its id');
          await sleep(subject.env, subject.ttlMs / 10);
        }
        await registration.deregister();
        await until(subject, 'the instance to be deregistered', () => instances.all.length === 0);
        instances.close();
      }),
  },
  {
    name: 'id generators get distinct worker numbers, and a reused number continues after its last id',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { processesMax: 2, ttlMs: subject.ttlMs };
        const here = await first!.shared.ids('conformance', options);
        const there = await second!.shared.ids('conformance', options);
        expectThat(here.worker !== there.worker, 'the worker numbers must differ');
        const { worker } = here;
        const last = BigInt(here.next());
        await here.close();
        const next = await first!.shared.ids('conformance', options);
        expectEqual(next.worker, worker, 'reused worker number');
        expectThat(BigInt(next.next()) > last, 'ids must keep increasing when a worker number is reused');
        await Promise.all([next.close(), there.close()]);
      }),
  },
];
