import type { Server } from 'node:net';
import type { CloseOptions } from '../../api/close-options.ts';
import type { Coordinator } from '../../coordinator.ts';
import { attach } from '../../runtime/attach.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkFrom, checkFunction, checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { ServerDrain } from './server-drain.ts';

/** Options of {@link gracefulShutdown}. */
export interface GracefulShutdownOptions extends Pick<CloseOptions, 'timeoutMs'> {
  /** The HTTP server: the result of `app.listen()` in Express or `serve()` in Hono, or `app.server` in Fastify. */
  readonly server?: Server | undefined;
  /** How long running requests may take before their connections are closed, in milliseconds. Default 10,000. */
  readonly requestsMs?: number | undefined;
  /** How long running jobs may take before their `signal` aborts, in milliseconds. Default 10,000. */
  readonly jobsMs?: number | undefined;
  /** Runs last. Close your database clients here. */
  readonly afterClose?: (() => unknown) | undefined;
  /** The signals that start the shutdown. Default: `SIGTERM` and `SIGINT`. */
  readonly signals?: readonly NodeJS.Signals[] | undefined;
}

const OPTIONS: Names<GracefulShutdownOptions> = {
  server: true,
  requestsMs: true,
  jobsMs: true,
  timeoutMs: true,
  afterClose: true,
  signals: true,
};
const GRACE_MS = 10_000;

/**
 * Shuts the application down on SIGTERM or SIGINT. It stops accepting connections and jobs, lets running requests and
 * jobs finish while every feature still answers, closes the coordinator, and calls `afterClose`. The process then exits
 * by itself. Returns a function that starts the same shutdown without a signal.
 *
 * @example
 * gracefulShutdown(shared, { server: app.listen(3000), afterClose: () => pool.end() });
 */
export function gracefulShutdown<Tx>(
  shared: Coordinator<Tx>,
  options: GracefulShutdownOptions = {},
): () => Promise<void> {
  const { env, shutdown } = attach(shared, 'gracefulShutdown()');
  checkKnown('gracefulShutdown', options, OPTIONS);
  const { server, afterClose, signals = ['SIGTERM', 'SIGINT'] } = options;
  const { requestsMs = GRACE_MS, jobsMs = GRACE_MS, timeoutMs = GRACE_MS } = options;
  for (const [name, ms] of Object.entries({ requestsMs, jobsMs, timeoutMs })) checkFrom(name, ms, 0);
  if (afterClose !== undefined) checkFunction('afterClose', afterClose);
  if (!Array.isArray(signals)) throw invalid(`signals must be an array such as ['SIGTERM'], not ${shown(signals)}`);
  if (server !== undefined) {
    if (typeof Object(server).getConnections !== 'function')
      throw invalid('server must be the result of listen() in Express or serve() in Hono, or app.server in Fastify');
    const drain = new ServerDrain(env, server);
    shutdown.join({ drain: () => drain.stopKeepAlive(), finish: () => drain.close(requestsMs) });
  }

  const run = async (): Promise<void> => {
    try {
      await shared.close({ requestsMs, jobsMs, timeoutMs });
      await afterClose?.();
    } finally {
      // Until now a second signal was ignored, because npm forwards one that the terminal has already delivered.
      for (const signal of signals) process.off(signal, shutDown);
    }
  };
  let running: Promise<void> | undefined;
  const shutDown = (): Promise<void> => (running ??= run());
  for (const signal of signals) process.on(signal, shutDown);
  return shutDown;
}
