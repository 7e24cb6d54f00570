/**
 * The part of the Node.js environment that has no I/O, so that its users do not load the code for sockets and files.
 */
import type { Env } from '../env.ts';
import { NodeRandom } from './random.ts';
import { checkSuspend, NodeClock, NodeEventLoop } from './time/clock.ts';
import { native } from './time/native-timers.ts';
import { NodeTimers } from './time/timers.ts';
import { Turn } from './time/turn.ts';

/** Another bundled copy of this package recognises it too. */
const IS_RUNTIME = Symbol.for('quorate.NodeRuntime');

/** Clock, timers, tasks and random numbers. Disposing it stops the event loop probe. */
export interface NodeRuntime extends Pick<Env, 'clock' | 'timers' | 'loop' | 'random'>, Disposable {
  readonly tasks: Turn;
}

export function createNodeRuntime(options: { readonly seed?: number; readonly restsWhenIdle?: boolean }): NodeRuntime {
  const clock = new NodeClock();
  const timers: NodeTimers = new NodeTimers(clock, () => loop.wake());
  const probed = (): void => {
    checkSuspend();
    timers.catchUp();
  };
  const loop = new NodeEventLoop(clock, native, probed, () => options.restsWhenIdle === true && timers.size === 0);
  const runtime = {
    [IS_RUNTIME]: true,
    clock,
    timers,
    tasks: new Turn(),
    loop,
    random: new NodeRandom(options.seed),
    [Symbol.dispose]: () => loop[Symbol.dispose](),
  };
  return runtime;
}

export const isNodeRuntime = (env: object): env is NodeRuntime => IS_RUNTIME in env;
