import type { Tasks } from '../../clock.ts';
import { native } from './native-timers.ts';

/**
 * Runs work at the end of an event loop iteration (a "turn"). After all input from the poll phase has been handled,
 * deferred tasks run, and then each connection sends its buffered writes in one system call.
 *
 * It uses `setImmediate`, which runs after the poll phase, costs about a microsecond, and keeps the next poll from
 * blocking. A microtask or `nextTick` would run after every callback, so a hundred requests that arrived together would
 * become a hundred batches.
 */
export class Turn implements Tasks {
  #deferred: (() => void)[] = [];
  #running: (() => void)[] = [];
  #flushes: Flushable[] = [];
  #flushing: Flushable[] = [];
  #armed = false;
  readonly #end = (): void => this.#run();
  readonly #schedule: (end: () => void) => void;

  /** `schedule` calls back at the end of the turn. */
  constructor(schedule: (end: () => void) => void = native.setImmediate) {
    this.#schedule = schedule;
  }

  /**
   * Runs `fn` at the end of this turn. If called from a deferred task, `fn` runs in the next turn, after polling I/O.
   */
  defer(fn: () => void): void {
    this.#deferred.push(fn);
    this.#arm();
  }

  /** Flushes `target` at the end of this turn. Do not register a target again until it has been flushed. */
  flushAtEnd(target: Flushable): void {
    this.#flushes.push(target);
    this.#arm();
  }

  /** Flushes all targets now. Called before blocking the thread, so that buffered writes are not delayed. */
  flush(): void {
    while (this.#flushes.length > 0) {
      const targets = this.#flushes;
      this.#flushes = this.#flushing;
      this.#flushing = targets;
      for (let i = 0; i < targets.length; i++) targets[i]!.flush();
      targets.length = 0;
    }
  }

  #arm(): void {
    if (this.#armed) return;
    this.#armed = true;
    this.#schedule(this.#end);
  }

  #run(): void {
    this.#armed = false;
    const tasks = this.#deferred;
    this.#deferred = this.#running;
    this.#running = tasks;
    let done = 0;
    try {
      while (done < tasks.length) tasks[done++]!();
    } finally {
      // If a task threw and the process survives the uncaught exception, the remaining tasks run in the next turn.
      for (; done < tasks.length; done++) this.defer(tasks[done]!);
      tasks.length = 0;
      this.flush();
    }
  }
}

export interface Flushable {
  /** Sends the buffered writes. Must not throw. */
  flush(): void;
}
