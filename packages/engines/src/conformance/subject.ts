import type { ConformanceCase } from '@quorate/env/conformance';
import type { Coordinator } from '../coordinator.ts';
import { allowPlainText } from '../features/admin/plain-text.ts';
import { type EngineEnv, sleep } from '../runtime/async/time.ts';
import { EngineError } from '../runtime/errors/engine-error.ts';
import { expectThat } from './expect.ts';

/**
 * The fault mode of a {@link Link}.
 *
 * - `pass`: traffic flows normally.
 * - `hold`: traffic is delayed until the mode changes.
 * - `cut`: existing and new connections fail.
 * - `swallow`: the next request arrives, but the connection breaks before its response. The mode then returns to
 *   `pass`.
 */
export type LinkMode = 'pass' | 'hold' | 'cut' | 'swallow';

/** The connection between one client and the backend, into which a test can inject faults. */
export interface Link {
  /** Switches the fault mode. */
  set(mode: LinkMode): void;
}

/** One application process in the conformance suite, with its own connection. */
export interface EngineClient<Tx = unknown> {
  /** The coordinator under test. */
  readonly shared: Coordinator<Tx>;
  /** The fault injector for this client's connection. */
  readonly link: Link;
  /**
   * Runs `work` in a transaction that commits if it resolves and rolls back if it rejects. For backends with `joined`.
   */
  transaction?(work: (tx: Tx) => Promise<void>): Promise<void>;
  /** Sends an unrelated request through the same driver, as the application would, and resolves on its response. */
  ask?(): Promise<void>;
  /** Closes the client and its connections. */
  close(): Promise<void>;
}

/** The system under test of `engineConformance`. */
export interface EngineSubject<Tx = unknown> {
  /** The clock and timers that the cases wait with. */
  readonly env: EngineEnv;
  /** The lease duration for the cases, in milliseconds. Keep it short, because some cases wait for expiry. */
  readonly ttlMs: number;
  /** Opens a client with at most two connections. `wallAheadMs` skews its wall clock. */
  open(options?: { readonly wallAheadMs?: number }): Promise<EngineClient<Tx>>;
  /** Stores a token that is ahead of the server's clock under a free name. For backends with clock-based tokens. */
  plant?(name: string, token: bigint): Promise<void>;
  /** Makes the backend delete a free name as if it had long been unused. For backends that clean up such names. */
  outdate?(name: string): Promise<void>;
  /** Makes the backend reach its limit on space, and returns a function that frees some. For backends with a limit. */
  fill?(): Promise<() => Promise<void>>;
  /** `now()` kills the server and restarts it. `leases` says whether leases survive that. */
  readonly restart?: { readonly leases: 'kept' | 'forgotten'; now(): Promise<void> };
}

/** One conformance case. If `alone` is set, it disturbs other cases on the same server and must run by itself. */
export type EngineCase = ConformanceCase<EngineSubject> & { readonly alone?: true };

/** Whether an open transaction keeps all others from writing, as on SQLite. */
export const hasOneWriter = ({ shared }: EngineClient): boolean => shared.backend.syncTransactions !== undefined;

export const isSerializationFailure = (error: unknown): boolean =>
  error instanceof EngineError && error.reason === 'serialization-failure';

/**
 * At `repeatable read`, PostgreSQL aborts a transaction that meets a newer row. Like an application, this repeats it.
 */
export async function transactionWithRetry(client: EngineClient, work: (tx: unknown) => Promise<void>): Promise<void> {
  await client.transaction!(work).catch((error: unknown) => {
    if (!isSerializationFailure(error)) throw error;
    return client.transaction!(work);
  });
}

/** Waits for a condition, and fails the case if that takes too long. */
export async function waitUntil(
  { env, ttlMs }: EngineSubject,
  what: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  const deadline = env.clock.monotonic() + 20 * ttlMs;
  while (!(await condition())) {
    expectThat(env.clock.monotonic() < deadline, `timed out waiting for ${what}`);
    await sleep(env, 20);
  }
}

/** Opens a client that may store plain text. All cases share a namespace, and some of them use a codec. */
export async function openClient<Tx>(
  subject: EngineSubject<Tx>,
  ...options: Parameters<EngineSubject<Tx>['open']>
): Promise<EngineClient<Tx>> {
  const client = await subject.open(...options);
  allowPlainText(client.shared.context);
  return client;
}

/** Opens `count` clients for `work`, and closes them afterwards even if it fails. */
export async function withClients<Tx>(
  subject: EngineSubject<Tx>,
  count: number,
  work: (...clients: EngineClient<Tx>[]) => Promise<void>,
): Promise<void> {
  const clients: EngineClient<Tx>[] = [];
  try {
    for (let i = 0; i < count; i++) clients.push(await openClient(subject));
    await work(...clients);
  } finally {
    for (const { link } of clients) link.set('pass');
    await Promise.all(clients.map((client) => client.close()));
  }
}
