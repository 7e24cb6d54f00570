// Resilience policies around a service that fails a third of its calls and is sometimes slow.
// `node main.mjs` prints:
//
//   … of 60 calls succeeded, with … attempts; retry: …
//   the circuit is open; of 20 calls 3 were sent, all were answered
//   attempt 2 answered first
//   prices: 10 (fresh), 10 (stale), 11 (stale)

import { channel } from 'node:diagnostics_channel';
import { createNodeEnv } from 'quorate/env/node';
import { Instant } from 'quorate/patterns/base';
import {
  Bulkhead,
  CircuitBreaker,
  compose,
  Fallback,
  Hedge,
  Retry,
  RetryBudget,
  StaleWhileRevalidate,
  Timeout,
} from 'quorate/patterns/resilience';

const env = createNodeEnv();
const stream = env.random.stream('example');
const random = () => stream.float();
const pause = (ms) =>
  new Promise((resolve) => {
    env.timers.at(Instant.add(env.clock.monotonic(), ms), resolve);
  });

const events = channel('quorate.example');
const eventCounts = new Map();
events.subscribe((event) => {
  const { kind } = event;
  eventCounts.set(kind, (eventCounts.get(kind) ?? 0) + 1);
});

let calls = 0;
async function stock() {
  calls += 1;
  if (calls % 3 === 1) throw new Error('503');
  if (calls % 10 === 0) await pause(200);
  return 42;
}

const guarded = compose(
  new Retry(env, random, { attemptsMax: 4, backoff: { baseMs: 2 }, budget: new RetryBudget(), events }),
  new CircuitBreaker(env, { failureRate: 0.8, events }),
  new Timeout(env, { timeoutMs: 50, events }),
  new Bulkhead({ concurrentMax: 5, waitersMax: 100, events }),
);
const answers = await Promise.allSettled(Array.from({ length: 60 }, () => guarded.run(stock)));
const good = answers.filter(({ status }) => status === 'fulfilled').length;
console.log(
  `${good} of 60 calls succeeded, with ${calls} attempts; ${[...eventCounts].map(([k, n]) => `${k}: ${n}`).join(', ')}`,
);

// After three consecutive failures the circuit opens, and the fallback responds without calling the service.
let asked = 0;
const breaker = new CircuitBreaker(env, { failuresInARow: 3 });
const safe = compose(new Fallback({ answer: () => 'cached catalogue' }), breaker);
for (let i = 0; i < 20; i++)
  await safe.run(() => {
    asked += 1;
    throw new Error('down');
  });
console.log(`the circuit is ${breaker.state}; of 20 calls ${asked} were sent, all were answered`);

// Hedging: the first attempt is slow, so a second one starts after 10 ms and wins.
const hedged = compose(new Hedge(env, { after: { ms: 10 } }));
console.log(
  `attempt ${await hedged.run(async ({ attempt }) => (attempt === 1 ? pause(300).then(() => 1) : 2))} answered first`,
);

const cache = new StaleWhileRevalidate(env, { freshMs: 0, staleMs: 1_000 });
let price = 10;
const first = await cache.get('price', () => price++);
const second = await cache.get('price', () => price++);
await pause(5);
const third = await cache.get('price', () => price++);
console.log(`prices: ${[first, second, third].map(({ value, freshness }) => `${value} (${freshness})`).join(', ')}`);
