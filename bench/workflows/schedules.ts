/** The workloads of stored schedules, which run in the worker's process. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Coordinator, Schedules } from 'quorate/engines';

const PUTS_AT_ONCE = 100;
/** The time to store one schedule, with a margin. All must exist before they are due. */
const PUT_MAX_MS = 2.5;

export class ScheduleLoads {
  readonly #schedules: Schedules<void>;
  /** When each run's function was entered. */
  readonly #startedAt = new Map<string, number>();

  constructor(shared: Coordinator<unknown>) {
    const reports = shared.workflow('reports', async (wf) => void this.#startedAt.set(wf.id, Date.now()));
    reports.work({ concurrentMax: 200 });
    this.#schedules = reports.schedules;
  }

  /** Stores schedules that are not due for half a year. */
  putIdle(count: number): Promise<void> {
    return this.#put('idle', count, `0 7 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`);
  }

  /** Returns the milliseconds from one scheduled time until the last of its runs has begun. */
  async burst(count: number): Promise<number> {
    const due = new Date(Math.ceil((Date.now() + count * PUT_MAX_MS) / 1000) * 1000);
    await this.#put('due', count, `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *`);
    if (Date.now() >= due.getTime()) throw new Error('the schedules were not stored before they were due');
    while (this.#startedAt.size < count) await sleep(100);
    return Math.max(...this.#startedAt.values()) - due.getTime();
  }

  async #put(prefix: string, count: number, cron: string): Promise<void> {
    let next = 0;
    const putSome = async (): Promise<void> => {
      while (next < count) await this.#schedules.put(`${prefix}/${next++}`, { cron });
    };
    await Promise.all(Array.from({ length: PUTS_AT_ONCE }, putSome));
  }
}
