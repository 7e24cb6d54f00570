import { expect, test } from 'vitest';
import { simulated } from '../api/simulated.fixture.ts';
import { Coordinator } from '../coordinator.ts';
import { withTimeouts } from '../runtime/intercept.ts';
import { PortLink } from './port-link.ts';

test('synchronous backend methods stay synchronous behind a link or a timeout', () =>
  simulated(async (_shared, env, engine) => {
    const leases = Object.assign(engine.leases, { hadWaiters: () => true, renewalLagMs: () => 7 });
    const linked = new PortLink().before<never>(engine);
    for (const port of [linked.leases, withTimeouts(env, leases)])
      expect([port.hadWaiters?.('a'), port.renewalLagMs?.(1n)]).toEqual([true, 7]);
    const shared = new Coordinator(linked, env);
    expect(await shared.lock('a').run(({ signal }) => signal.aborted)).toBe(false);
    await shared.close();
  }));
