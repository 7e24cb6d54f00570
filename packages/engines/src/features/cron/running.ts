import { offAbort, onAbort } from '@quorate/patterns/base';
import { Holdings } from '../../runtime/async/pending-set.ts';
import { Pace } from '../../runtime/limiter/concurrency-limiter.ts';
import { SharedTime } from './shared-time.ts';

/** Jobs with one `runningMax`. Were all counted together, those with a larger one could keep the others waiting for ever. */
export class Room {
  /** Each lets one in. */
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(size: number) {
    this.#free = size;
  }

  get isFull(): boolean {
    return this.#free === 0;
  }

  /** A place, in turn, until what it gives is disposed. Undefined when one of `signals` has aborted before. */
  async enter(...signals: readonly AbortSignal[]): Promise<Disposable | undefined> {
    if (!this.isFull) this.#free -= 1;
    else if (signals.some(({ aborted }) => aborted) || !(await this.#wait(signals))) return undefined;
    return { [Symbol.dispose]: () => this.#leave() };
  }

  #wait(signals: readonly AbortSignal[]): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (hasEntered: boolean): void => {
        this.#waiting.delete(enter);
        for (const signal of signals) offAbort(signal, abort);
        resolve(hasEntered);
      };
      const [enter, abort] = [() => end(true), { handleEvent: () => end(false) }];
      this.#waiting.add(enter);
      for (const signal of signals) onAbort(signal, abort);
    });
  }

  #leave(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#free += 1;
    else next();
  }
}

/** What the jobs of one process have in common. */
export class Running {
  /** Many are due together. */
  readonly pace: Pace;
  readonly time: SharedTime = new SharedTime();
  /** How many are at work. */
  count = 0;
  /** Until their end is written down, which may outlast their lease. */
  readonly runs: Holdings<object> = new Holdings();
  /** `close` has been called: what began now would soon be cut off. */
  isEnding = false;
  /** That they have taken all connections of the pool. */
  hasWarned = false;
  readonly #rooms = new Map<number, Room>();
  /** By name, of the job that was started last. */
  readonly #schedules = new Map<string, { readonly text: string }>();

  constructor(pace: Pace = new Pace()) {
    this.pace = pace;
  }

  /** Until `stopped`. A second schedule is taken for that of another deployment, whose times are not made up for. */
  noteSchedule(name: string, text: string, stopped: AbortSignal): void {
    if ((this.#schedules.get(name)?.text ?? text) !== text) {
      const message = `job ${name} has two schedules in this process and may skip runs: stop the first, or use different names`;
      globalThis.process?.emitWarning?.(message, { code: 'QUORATE_JOB' });
    }
    const schedule = { text };
    this.#schedules.set(name, schedule);
    onAbort(stopped, { handleEvent: () => this.#schedules.get(name) === schedule && this.#schedules.delete(name) });
  }

  roomFor(runningMax: number): Room {
    if (!this.#rooms.has(runningMax)) this.#rooms.set(runningMax, new Room(runningMax));
    return this.#rooms.get(runningMax)!;
  }
}
