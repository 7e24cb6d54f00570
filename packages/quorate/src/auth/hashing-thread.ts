/**
 * Runs bcrypt on a worker thread. A hash takes about 100 ms, and a leader that blocks its event loop for that long may
 * lose its leadership.
 */
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { CoreError } from '@quorate/cluster/client';

/**
 * The worker's source, inlined because a bundled node has no separate file to load. It is valid both as CommonJS and as
 * an ES module.
 */
const CODE = `
const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
const { compareSync, hashSync } = process.getBuiltinModule('node:module').createRequire(workerData)(workerData);
parentPort.on('message', ({ id, password, hash, cost }) => {
  try {
    parentPort.postMessage({ id, value: hash === undefined ? hashSync(password, cost) : compareSync(password, hash) });
  } catch (error) {
    parentPort.postMessage({ id, reason: String(error) });
  }
});
`;
/** The worker is terminated after this long without work. */
const IDLE_MS = 30_000;
/**
 * Queue limit, about a minute or two of work. Login checks have their own lower limit, so this one applies to new
 * passwords.
 */
const WAITING_MAX = 1000;

type Job = { readonly password: string; readonly cost: number } | { readonly password: string; readonly hash: string };
interface WorkerResponse {
  readonly id: number;
  readonly value?: string | boolean;
  readonly reason?: string;
}
interface Waiting {
  resolve(value: string | boolean): void;
  reject(error: Error): void;
}

export class HashingThread {
  readonly #waiting: Map<number, Waiting> = new Map();
  #worker: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;
  #last = 0;
  readonly #waitingMax: number;

  constructor(waitingMax: number = WAITING_MAX) {
    this.#waitingMax = waitingMax;
  }

  /**
   * Resolves with the hash of a password, or with whether it matches a given hash. Throws if `bcryptjs` is not
   * installed.
   */
  run(job: Job): Promise<string | boolean> {
    if (this.#waiting.size >= this.#waitingMax) {
      const error = new CoreError('too-many-requests', 'too many passwords are waiting to be hashed; retry later', {
        retryable: true,
      });
      return Promise.reject(error);
    }
    this.#worker ??= this.#start();
    const worker = this.#worker;
    clearTimeout(this.#idle);
    this.#last += 1;
    const id = this.#last;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      worker.ref();
      worker.postMessage({ ...job, id });
    });
  }

  #start(): Worker {
    const workerData = createRequire(import.meta.url).resolve('bcryptjs');
    const worker = new Worker(CODE, { eval: true, workerData, name: 'passwords' });
    worker.on('message', (response: WorkerResponse) => this.#onResponse(worker, response));
    worker.on('error', (error) => this.#ended(worker, error as Error));
    worker.on('exit', () => this.#ended(worker, new Error('the password hashing thread has exited')));
    return worker;
  }

  #onResponse(worker: Worker, { id, value, reason }: WorkerResponse): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (value === undefined) waiting?.reject(new Error(reason));
    else waiting?.resolve(value);
    if (this.#waiting.size > 0) return;
    // An idle worker must not keep the process alive.
    worker.unref();
    this.#idle = setTimeout(() => void worker.terminate(), IDLE_MS);
    this.#idle.unref();
  }

  #ended(worker: Worker, error: Error): void {
    if (this.#worker !== worker) return;
    this.#worker = undefined;
    clearTimeout(this.#idle);
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }
}
