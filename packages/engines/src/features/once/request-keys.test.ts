import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { claimOf } from '../../conformance/coordination/request-claim.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Claim } from './claims.ts';

test.each([
  [500, 'closed'],
  [60_000, 'booked'],
])('with a requestsMs of %i, a handler that takes a lock after a second ends with %s', (requestsMs, expected) =>
  simulated(async (shared, env) => {
    await ((await claimOf(shared, 'before', '')) as Claim).keep('done');
    const claim = (await claimOf(shared, 'k', '')) as Claim;
    await Promise.allSettled([claimOf(shared, 'before', ''), claimOf(shared, 'k', '')]);
    const work = vi.fn();
    await shared.cron('x', { everyMs: 1000 }, work);
    const closed = Promise.all([shared.close({ requestsMs }), shared.close()]);
    await sleep(env, 1000);
    const booking = shared.lock('account').run(() => 'booked');
    expect(await booking.catch(({ code }) => code)).toBe(expected);
    await claim.keep(expected);
    await closed;
    expect(work).not.toHaveBeenCalled();
  }, 2000),
);
