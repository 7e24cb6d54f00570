import type { Queue, QueueJobInfo } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Chart } from '../../views.ts';
import { serverTime } from '../server-time.ts';
import { type Finish, FinishHistory, STEP_MS, windowStartMs } from './finish-history.ts';
import { scan } from './scan.ts';

const QUEUES_MAX = 20;
/** The jobs to read when a queue is opened, and on each later poll. */
const FIRST_SAMPLE_JOBS = 5000;
const SAMPLE_JOBS = 2000;
const SAMPLE_MS_MAX = { completed: 250, dead: 100 };

type Histories = Readonly<Record<'completed' | 'dead', FinishHistory>>;

/** Samples the queues that are being looked at, and draws their charts. */
export class QueueActivity {
  /** By queue name, least recently viewed first. */
  readonly #queues = new Map<string, Histories>();

  async charts(shared: Shared, name: string): Promise<Chart[]> {
    const jobsMax = this.#queues.has(name) ? SAMPLE_JOBS : FIRST_SAMPLE_JOBS;
    const { completed, dead } = this.#historiesOf(name);
    await sample(shared.queue(name), 'dead', dead, jobsMax, await serverTime(shared));
    const nowMs = await serverTime(shared);
    await sample(shared.queue(name), 'completed', completed, jobsMax, nowMs);
    const axis = { startMs: windowStartMs(nowMs), stepMs: STEP_MS };
    return [
      {
        kind: 'rates',
        title: 'Throughput',
        caption: 'jobs per minute',
        ...axis,
        series: [
          { label: 'Completed', tone: 'good', points: completed.rates(nowMs) },
          { label: 'Dead', tone: 'bad', points: dead.rates(nowMs) },
        ],
      },
      {
        kind: 'durations',
        title: 'Wait time',
        caption: 'from added to started',
        ...axis,
        series: [
          { label: '95th percentile', tone: 'warning', points: completed.waitsMs(nowMs, 0.95) },
          { label: 'Median', tone: 'good', points: completed.waitsMs(nowMs, 0.5) },
        ],
      },
    ];
  }

  #historiesOf(name: string): Histories {
    const histories = this.#queues.get(name) ?? { completed: new FinishHistory(), dead: new FinishHistory() };
    this.#queues.delete(name);
    this.#queues.set(name, histories);
    if (this.#queues.size > QUEUES_MAX) this.#queues.delete(this.#queues.keys().next().value!);
    return histories;
  }
}

async function sample(
  queue: Queue,
  state: keyof Histories,
  history: FinishHistory,
  jobsMax: number,
  nowMs: number,
): Promise<void> {
  const wantedFromMs = history.wantedFromMs(nowMs);
  const finishes: Finish[] = [];
  const oldestMs = (): number => finishes.at(-1)?.atMs ?? nowMs;
  const rest = await scan(queue, state, {
    jobsMax,
    msMax: SAMPLE_MS_MAX[state],
    valueMaxBytes: 0,
    visit(jobs) {
      finishes.push(...jobs.map(finishOf));
      return oldestMs() >= wantedFromMs;
    },
  });
  // Jobs are acknowledged in batches, so more of them may have finished in the same millisecond as the oldest one.
  history.add(finishes, rest === undefined ? wantedFromMs : oldestMs() + 1, nowMs);
}

const finishOf = ({ addedAt, startedAt, finishedAt, attempts }: QueueJobInfo): Finish => ({
  atMs: Number(finishedAt),
  waitMs: attempts === 1 && startedAt !== undefined ? Math.max(0, Number(startedAt) - Number(addedAt)) : undefined,
});
