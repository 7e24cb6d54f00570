import type { Env } from '@quorate/env';

interface Job {
  /** Returns whether there is more to do. */
  readonly step: () => boolean;
}

/** Runs long jobs round-robin, one slice per event-loop turn, so that heartbeats and short requests are not delayed. */
export class SlicedJobs {
  readonly #env: Pick<Env, 'tasks'>;
  #jobs: Job[] = [];
  #next = 0;
  #isArmed = false;

  constructor(env: Pick<Env, 'tasks'>) {
    this.#env = env;
  }

  /**
   * Runs `work`, and passes its result to `done` in a later turn. The job is dropped once `isAwaited` returns false.
   */
  run<T>(work: Generator<undefined, T>, isAwaited: () => boolean, done: (result: T) => void): void {
    const step = (): boolean => {
      if (!isAwaited()) {
        work.return(undefined as T);
        return false;
      }
      const { value, done: ended } = work.next();
      if (ended !== true) return true;
      done(value);
      return false;
    };
    this.#jobs.push({ step });
    this.#arm();
  }

  /** Like `run`, but the first slice runs immediately. `done` is called synchronously if that is the only one. */
  start<T>(work: Generator<undefined, T>, isAwaited: () => boolean, done: (result: T) => void): void {
    const first = work.next();
    if (first.done === true) done(first.value);
    else this.run(work, isAwaited, done);
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#env.tasks.defer(() => this.#turn());
  }

  #turn(): void {
    this.#isArmed = false;
    if (this.#next >= this.#jobs.length) this.#next = 0;
    const at = this.#next;
    const job = this.#jobs[at]!;
    let more = false;
    try {
      more = job.step();
    } finally {
      if (more) this.#next += 1;
      else this.#jobs.splice(this.#jobs.indexOf(job), 1);
      if (this.#jobs.length > 0) this.#arm();
    }
  }
}
