import type { Clock, EventLoop, Tasks, Timers } from './clock.ts';
import type { Disk } from './disk.ts';
import type { Log } from './log.ts';
import type { Net } from './net.ts';
import type { Random } from './random.ts';

/**
 * The interface to all I/O, time and randomness. `@quorate/env/node` implements it on Node.js, and `@quorate/sim` in
 * virtual time. Code above this layer must not read a clock, generate random numbers, open sockets or access files in
 * any other way.
 */
export interface Env {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tasks: Tasks;
  readonly loop: EventLoop;
  readonly random: Random;
  readonly net: Net;
  readonly disk: Disk;
  readonly log: Log;
}
