import type { Env } from '../env.ts';
import { countSleep, NodeClock, NodeEventLoop } from './clock.ts';
import type { Credentials } from './credentials.ts';
import { NodeDisk } from './disk.ts';
import { NodeLog, type NodeLogOptions } from './log.ts';
import { native } from './native-timers.ts';
import { NodeNet } from './net.ts';
import { NodeRandom } from './random.ts';
import type { SharedKeys } from './shared-keys.ts';
import { SyncMode } from './sync-mode.ts';
import { NodeTimers } from './timers.ts';
import { Turn } from './turn.ts';

export interface NodeEnvOptions {
  /** Makes the random streams repeatable. Default: drawn from the platform. */
  readonly seed?: number;
  readonly log?: NodeLogOptions;
  /** A connection with more bytes than this waiting is congested. Default 1 MiB. */
  readonly highWaterBytes?: number;
  /** Durable writes that take longer than this do not run on the event loop's thread; 0 never. Default 0.5. */
  readonly slowSyncMs?: number;
  /** For one that nobody disposes: the event loop is probed only while a timer waits, so that nothing of it runs otherwise. Default false. */
  readonly restsWhenIdle?: boolean;
}

/** Disposing it stops its probe; what else it opened (sockets, files, timers) has its own end. */
export interface NodeEnv extends Env, Disposable {
  /**
   * The same surroundings with all TCP connections encrypted, both those that are made and those that are accepted: with certificates, or with a key that both sides have.
   * Disposing it ends this one and the credentials or keys, too.
   */
  secured(secret: Credentials | SharedKeys): NodeEnv;
}

/** The outside world on Node.js. One per process is enough; several do not disturb each other. */
export function createNodeEnv(options: NodeEnvOptions = {}): NodeEnv {
  const clock = new NodeClock();
  const turn = new Turn();
  const timers: NodeTimers = new NodeTimers(clock, () => loop.wake());
  const probed = (): void => {
    countSleep();
    timers.catchUp();
  };
  const loop = new NodeEventLoop(clock, native, probed, () => options.restsWhenIdle === true && timers.size === 0);
  const disk = new NodeDisk({
    mode: new SyncMode(options.slowSyncMs ?? 0.5),
    now: () => clock.monotonic(),
    beforeBlocking: () => turn.flush(),
  });
  const net = new NodeNet(turn, options.highWaterBytes ?? 1024 * 1024);
  const env: NodeEnv = {
    clock,
    timers,
    tasks: turn,
    loop,
    random: new NodeRandom(options.seed),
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
    [Symbol.dispose]: () => loop[Symbol.dispose](),
  };
  return env;
}
