import type { Route } from '../balancer/balancer.ts';
import { type AttemptOutcome, isIdempotent } from '../balancer/outcome.ts';
import { type Exchange, outcomeOf, type SendResult } from './exchange.ts';

/**
 * Sends a request along a route, with the retries that are safe. Returns the result of the last attempt that reached
 * an instance, so `not-connected` means that none has seen the request.
 */
export async function sendBalanced(
  exchange: Exchange,
  route: Route,
  headers: readonly string[],
  classify: (result: SendResult) => AttemptOutcome = outcomeOf,
): Promise<SendResult> {
  let result: SendResult | undefined;
  for (;;) {
    let attempt: SendResult = { kind: 'cancelled' };
    try {
      attempt = await exchange.send(route, headers, result);
    } finally {
      route.settle(classify(attempt));
    }
    if (result === undefined || attempt.kind !== 'not-connected') result = attempt;
    // After a timeout the client has waited long enough, and the request may be what makes instances slow.
    const isRepeatable = isIdempotent(exchange.request.method!) && result.kind !== 'timed-out';
    if (!exchange.isReplayable || !route.retry(isRepeatable)) return result;
  }
}
