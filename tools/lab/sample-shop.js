/** The data of an imaginary shop, for the browser tests of the dashboard. */
import { setTimeout as sleep } from 'node:timers/promises';
import { attach, writeStats } from '@quorate/engines/internal';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { memory } from 'quorate/engines/memory';
import { createNodeEnv } from 'quorate/env/node';
import { Instant, WallTime } from 'quorate/patterns/base';

/** @import { Coordinator } from 'quorate/engines' */
/** @import { Timers } from '@quorate/env' */

const HISTORY_SECONDS = 900;
const CUSTOMERS = ['ann', 'bob', 'chen', 'dara', 'emil', 'fay', 'gus'];
const TEMPLATES = ['receipt', 'welcome', 'shipped'];
const BOUNCES = ['550 mailbox unavailable', '421 too many connections', 'connect ETIMEDOUT smtp:587'];

/**
 * Returns a memory backend with queues, cron jobs, an outbox, a saga and a lock.
 *
 * The history of the queue `emails` is played before the current time.
 *
 * @returns {Promise<Coordinator>}
 */
export async function sampleShop() {
  const startedAtMs = Date.now();
  let playedMs = 0;
  const node = createNodeEnv();
  const clock = {
    wall: () => WallTime.of(Date.now() - HISTORY_SECONDS * 1000 + playedMs),
    monotonic: () => Instant.of(Date.now() - startedAtMs + playedMs),
  };
  /** @type {Timers} */
  const timers = {
    at: (when, run) => node.timers.at(Instant.of(node.clock.monotonic() + when - clock.monotonic()), run),
  };
  const stream = new SeededStream(parseSeed(1n), 'shop');
  const random = { stream: () => stream };
  const env = { ...node, clock, timers, random };
  const shared = memory({ env, onWarning: () => {} });
  await playEmails(shared, (ms) => {
    playedMs += ms;
  });
  await writeStats(attach(shared, 'sampleShop'), emailStatistics());
  await shared
    .queue('thumbnails')
    .addMany(Array.from({ length: 60 }, (_, i) => ({ data: { file: `photo-${i}.jpg` } })));
  await shared.queue('exports').add({ report: 'sales' }, { delayMs: 3_600_000 });
  await shared.queue('exports').pause();

  await shared.cron('nightly-report', { cron: '0 3 1 1 *', timeZone: 'Europe/Berlin' }, () => {});
  await (await shared.cron('purge-sessions', { everyMs: 86_400_000 }, () => {})).pause();

  const outbox = shared.outbox('webhooks');
  await outbox.send(
    undefined,
    { key: 'order-7', body: { event: 'paid' } },
    { key: 'order-8', body: { event: 'sent' } },
  );
  const relay = new AbortController();
  const relaying = outbox.relay(fail('HTTP 410 Gone'), { attemptsMax: 1, signal: relay.signal }).catch(() => {});
  while ((await outbox.deadLetters()).length < 2) await sleep(10);
  relay.abort();
  await relaying;

  const steps = [
    { name: 'charge', run: () => ({ payment: 'pay-31' }) },
    { name: 'ship', run: fail('the carrier has no capacity'), attemptsMax: 1 },
  ];
  await shared.sagas('orders', steps).run('order-9', { items: ['tea'] });
  await shared.lock('invoices').acquire();
  return shared;
}

/** The last hour of `emails`, with one rush. `playEmails` has no workers that would record it. */
const emailStatistics = () =>
  Array.from({ length: 60 }, (_, minutesAgo) => {
    const rush = Math.exp(-(((minutesAgo - 6.5) / 1.8) ** 2));
    return {
      kind: /** @type {const} */ ('queue'),
      name: 'emails',
      at: new Date(Date.now() - minutesAgo * 60_000),
      // The jobs that were played have been counted by `addMany()`.
      added: minutesAgo * 60 < HISTORY_SECONDS ? 0 : Math.round(140 + 15 * Math.sin(minutesAgo / 2)),
      completed: Math.round(140 + 15 * Math.sin(minutesAgo / 2) + 200 * rush),
      backlog: Math.round(80 * rush),
      waitsMs: [40, 90 + 4000 * rush, 400 + 9000 * rush],
      runsMs: [180, 240 + 20 * Math.sin(minutesAgo), 420 + 2000 * rush],
      errors: rush < 0.02 ? [] : [{ error: new Error(BOUNCES[minutesAgo % 3]), retried: Math.round(60 * rush) }],
    };
  });

/** @param {string} message */
const fail = (message) => () => Promise.reject(new Error(message));

/**
 * Plays a quarter of an hour of traffic with one rush, and acts as the workers itself.
 *
 * @param {Coordinator} shared
 * @param {(ms: number) => void} advance
 */
async function playEmails(shared, advance) {
  const [queue, store] = [shared.queue('emails'), shared.backend.queues];
  if (store === undefined) throw new Error('the memory backend has no queues');
  let [added, finished] = [0, 0];
  /** @param {number} count @param {number} [delayMs] */
  const add = (count, delayMs) =>
    queue.addMany(
      Array.from({ length: count }, () => ({
        data: { to: `${CUSTOMERS[++added % 7]}@example.com`, template: TEMPLATES[added % 3] },
        delayMs,
      })),
    );
  /** @param {number} limit */
  const claim = async (limit) => {
    const request = { claimId: '0'.repeat(24), isRepeat: false, limit, ttlMs: 3_600_000, acceptsSuspect: false };
    return (await store.exchange('emails', [], request)).jobs.map(({ id }) => ({ id, claimId: request.claimId }));
  };
  for (let second = 0; second < HISTORY_SECONDS; second += 3) {
    const rush = 12 * Math.exp(-(((second - 520) / 90) ** 2));
    await add(Math.round(7 + 1.5 * Math.sin(second / 41) + Math.sin(second / 7) + rush));
    advance(400 + Math.round(300 * Math.sin(second)));
    const settlements = (await claim(17)).map((claimed) =>
      ++finished % (rush > 9 ? 25 : 700) === 0
        ? { ...claimed, kind: /** @type {const} */ ('fail'), error: BOUNCES[finished % 3] ?? '' }
        : { ...claimed, kind: /** @type {const} */ ('complete'), result: undefined },
    );
    await store.exchange('emails', settlements);
    advance(2600 - Math.round(300 * Math.sin(second)));
  }
  await add(46);
  await add(120, 3_600_000);
  await claim(8);
}
