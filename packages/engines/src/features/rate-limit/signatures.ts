/** The signatures of the public methods of rate limiters. */
import { ANY, INTERNAL, rejects } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { RateLimiter } from './rate-limiter.ts';

const WAIT = { key: true, amount: true, signal: true, priority: true, waitMaxMs: true } as const;

export const RATE_LIMITER: ExposedClass = exposedClass<RateLimiter>(RateLimiter, 'limit', {
  tryAcquire: rejects({ key: true, amount: true }),
  acquire: rejects(WAIT),
  run: rejects(ANY, WAIT),
  // `key` names one counter, as in `acquire()`. Without it, the call concerns the counter that has no key.
  remaining: rejects({ key: true }),
  reset: rejects({ key: true }),
  warnOnce: INTERNAL,
});
