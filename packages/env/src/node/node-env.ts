import type { Env } from '../env.ts';
import { NodeDisk } from './disk/disk.ts';
import { SyncMode } from './disk/sync-mode.ts';
import { NodeLog, type NodeLogOptions } from './log.ts';
import { NodeNet } from './net/net.ts';
import { createNodeRuntime, type NodeRuntime } from './runtime.ts';
import type { Credentials } from './tls/credentials.ts';
import type { SharedKeys } from './tls/shared-keys.ts';

export interface NodeEnvOptions {
  /** Makes the random streams reproducible. Default: a random seed. */
  readonly seed?: number;
  readonly log?: NodeLogOptions;
  /** A connection is congested when more than this many bytes are buffered. Default 1 MiB. */
  readonly highWaterBytes?: number;
  /**
   * Durable writes run on the main thread only while they take at most this many milliseconds. Set 0 to always use the
   * thread pool. Default 0.5.
   */
  readonly slowSyncMs?: number;
  /**
   * Probes the event loop only while a timer is pending. Use it for an environment that is never disposed. Default
   * false.
   */
  readonly restsWhenIdle?: boolean;
}

/**
 * An `Env` on Node.js. Disposing it stops the event loop probe. Sockets, files and timers must be closed separately.
 */
export interface NodeEnv extends Env, Disposable {
  /**
   * Returns an environment that encrypts all incoming and outgoing TCP connections, with certificates or a shared key.
   * Disposing it also disposes this environment and `secret`.
   */
  secured(secret: Credentials | SharedKeys): NodeEnv;
}

/** Creates the Node.js implementation of `Env`. One per process is enough, but several can coexist. */
export function createNodeEnv(options: NodeEnvOptions = {}): NodeEnv {
  return withNodeIo(createNodeRuntime(options), options);
}

/** Returns a complete environment: `runtime` with a network, a disk and a log. */
export function withNodeIo(runtime: NodeRuntime, options: NodeEnvOptions = {}): NodeEnv {
  const { clock, timers, tasks, loop, random } = runtime;
  const disk = new NodeDisk({
    mode: new SyncMode(options.slowSyncMs ?? 0.5),
    now: () => clock.monotonic(),
    beforeBlocking: () => tasks.flush(),
  });
  const net = new NodeNet(tasks, options.highWaterBytes ?? 1024 * 1024);
  const env: NodeEnv = {
    clock,
    timers,
    tasks,
    loop,
    random,
    net,
    disk,
    log: new NodeLog(options.log),
    secured: (secret) => ({
      ...env,
      net: net.secured(secret),
      [Symbol.dispose]() {
        secret[Symbol.dispose]();
        env[Symbol.dispose]();
      },
    }),
    [Symbol.dispose]: () => runtime[Symbol.dispose](),
  };
  return env;
}
