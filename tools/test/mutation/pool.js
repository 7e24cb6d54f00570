import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** @import { ChildProcess } from 'node:child_process' */
/** @import { RecordedFile, Request, Result, Started } from './types.ts' */

const WORKER = fileURLToPath(new URL('./worker.js', import.meta.url));
/** A small heap limit, so that a mutant that allocates endlessly crashes its worker quickly. */
const HEAP_MB = 768;
const POLL_MS = 100;
/** The CPU time allowed for loading a file, before its first test. */
const LOAD_MS_MAX = 10_000;
const RECORD_MS_MAX = 600_000;
/** The wall-clock limit as a multiple of the CPU limit. It is large because a busy machine may starve the worker. */
const WALL_FACTOR = 30;

/** A child process that runs tests. It is restarted when a mutant hangs or crashes it. */
export class Worker {
  /** @type {ChildProcess | undefined} */
  #process;
  #at = 0;

  /**
   * Runs a test bundle without mutants and records its coverage.
   *
   * @param {string} file
   * @param {number} mutants The number of mutants in the family.
   * @returns {Promise<RecordedFile>}
   */
  async record(file, mutants) {
    const answer = await this.#request({ kind: 'record', at: ++this.#at, file, mutants }, () => 0);
    if (answer === undefined) throw new Error(`the tests of ${file} did not finish`);
    const { whileLoading, tests, failed } = /** @type {any} */ (answer);
    if (failed !== undefined) throw new Error(`the tests of ${file} cannot run in the mutation worker: ${failed}`);
    return {
      whileLoading: new Map(whileLoading),
      tests: tests.map((/** @type {any} */ test) => ({ ...test, passed: new Map(test.passed) })),
    };
  }

  /**
   * Runs the planned tests with one mutant active.
   *
   * @param {Omit<Request & { kind: 'try' }, 'kind' | 'at'>} request
   * @param {(file: string, test: number) => number} cpuMsMax Returns the CPU time limit of a test.
   * @returns {Promise<Result>}
   */
  async try(request, cpuMsMax) {
    const answer = await this.#request({ kind: 'try', at: ++this.#at, ...request }, cpuMsMax);
    return /** @type {any} */ (answer ?? { outcome: 'ran-on', by: '', error: '' });
  }

  stop() {
    this.#process?.kill('SIGKILL');
    this.#process = undefined;
  }

  /**
   * Sends a request and resolves with the response, or with undefined if the worker crashes or is killed first.
   *
   * @param {Request} request
   * @param {(file: string, test: number) => number} cpuMsMax
   * @returns {Promise<unknown>}
   */
  #request(request, cpuMsMax) {
    const worker = this.#started();
    return new Promise((resolve) => {
      let startedMs = performance.now();
      let cpuBefore = cpuMsOf(worker.pid) ?? 0;
      let most = request.kind === 'record' ? RECORD_MS_MAX : LOAD_MS_MAX;
      const watch = setInterval(() => {
        const wallMs = performance.now() - startedMs;
        const cpuMs = (cpuMsOf(worker.pid) ?? wallMs) - cpuBefore;
        if (cpuMs > most || wallMs > most * WALL_FACTOR) worker.kill('SIGKILL');
      }, POLL_MS);
      const settle = (/** @type {unknown} */ answer) => {
        clearInterval(watch);
        worker.removeAllListeners('exit').removeAllListeners('message');
        if (answer === undefined) this.#process = undefined;
        resolve(answer);
      };
      worker.on('exit', () => settle(undefined));
      worker.on('message', (/** @type {Started | { at: number }} */ answer) => {
        if (answer.at !== request.at) return;
        if (!('starts' in answer)) return settle(answer);
        startedMs = performance.now();
        cpuBefore = cpuMsOf(worker.pid) ?? 0;
        most = cpuMsMax(answer.file, answer.starts);
      });
      worker.send(request);
    });
  }

  /** @returns {ChildProcess} */
  #started() {
    this.#process ??= fork(WORKER, {
      execArgv: [`--max-old-space-size=${HEAP_MB}`],
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    return this.#process;
  }
}

/**
 * Returns a process's CPU time in milliseconds, or undefined if /proc is unavailable.
 *
 * @param {number | undefined} pid
 */
function cpuMsOf(pid) {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
    return (Number(fields[11]) + Number(fields[12])) * 10;
  } catch {
    return undefined;
  }
}
