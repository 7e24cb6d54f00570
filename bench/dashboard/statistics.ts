/** Stores a month of statistics for many queues, through the code with which processes write theirs. */
import { attach, type StatsSample, writeStats } from '@quorate/engines/internal';
import type { Coordinator } from 'quorate/engines';

export const QUEUES = 200;
const MINUTE_MS = 60_000;
const MONTH_MINUTES = 30 * 24 * 60;
const ERRORS = ['connect ETIMEDOUT 10.0.0.7:587', 'HTTP 503', 'mailbox "ann" is full'].map((text) => new Error(text));
/** Spread over three orders of magnitude, so that the histograms have many buckets. */
const DURATIONS_MS = Array.from({ length: 20 }, (_, index) => 5 * 1.4 ** index);

/** Every queue is active in each of the last `minutes`, and in every hour before them. */
export async function fillStatistics<Tx>(shared: Coordinator<Tx>, minutes: number): Promise<void> {
  const nowMs = Date.now();
  const ages = Array.from({ length: MONTH_MINUTES }, (_, age) => age).filter((age) => age < minutes || age % 60 === 0);
  for (let queue = 0; queue < QUEUES; queue++) {
    const name = `queue-${queue}`;
    await shared.queue(name).add(null, { delayMs: MONTH_MINUTES * MINUTE_MS });
    const samples = ages.map(
      (age): StatsSample => ({
        kind: 'queue',
        name,
        at: new Date(nowMs - age * MINUTE_MS),
        added: 300,
        completed: 300,
        backlog: age % 50,
        waitsMs: DURATIONS_MS,
        runsMs: DURATIONS_MS,
        errors: [{ error: ERRORS[(age + Math.floor(age / 60)) % ERRORS.length], retried: 2 }],
      }),
    );
    await writeStats(attach(shared, 'bench'), samples);
  }
}
