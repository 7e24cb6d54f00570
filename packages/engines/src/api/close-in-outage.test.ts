import { expect, test, vi } from 'vitest';
import { PortLink } from '../conformance/port-link.ts';
import { Coordinator } from '../coordinator.ts';
import { sleep } from '../runtime/async/time.ts';
import { simulated } from './simulated.fixture.ts';

type Call = (shared: Coordinator, work: () => Promise<string>) => Promise<unknown>;

const request: Call = async (shared, work) => {
  const claim = await shared.claim('k', '', undefined, undefined, 'broken off');
  return typeof claim === 'string' ? claim : claim.keep(await work());
};
const saga: Call = async (shared, run) => {
  const orders = shared.sagas('orders', [{ name: 'pay', run }]);
  void orders.recover();
  return (await orders.run('7', {})).kind;
};

test.each<[string, Call]>([
  ['once', (shared, work) => shared.once('k', work)],
  ['a request', request],
  ['a step', saga],
])('%s that ends during close and a short outage is written down', (_what, call) =>
  simulated(async (other, env, engine) => {
    const link = new PortLink();
    const shared = new Coordinator<never>(link.before(engine), env);
    const work = vi.fn(() => sleep(env, 1000).then(() => 'completed'));
    const first = call(shared, work);
    await sleep(env, 500);
    link.set('cut');
    await Promise.allSettled([first, shared.close(), sleep(env, 2000).then(() => link.set('pass'))]);
    await sleep(env, 20_000);
    expect(await call(other, work)).toBe('completed');
    expect(work).toHaveBeenCalledOnce();
  }),
);

test('a silent engine gets 5 seconds more at close, whatever time a lock has', () =>
  simulated(async (shared, env, { leases }) => {
    await shared.lock('x', { timeoutMs: 20_000, ttlMs: 60_000 }).acquire();
    leases.release = () => new Promise(() => {});
    const since = env.clock.monotonic();
    await shared.close({ timeoutMs: 500 });
    expect(Math.round((env.clock.monotonic() - since) / 100)).toBe(55);
  }));
