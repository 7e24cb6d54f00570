/** The faults that are active during a measurement. */
import type { World } from '@quorate/sim/world';
import type { MeasuredFault, MeasureOptions } from './setting.ts';

/** The latency factor for messages to and from a slow process. */
export const SLOWDOWN_FACTOR = 10;
const KILL_INTERVAL_MS = 10_000;
const DOWNTIME_MS = 5000;

/** Returns the number of processes on the minority side of a network partition. */
function minoritySize(nodes: number): number {
  return Math.max(1, Math.floor((nodes - 1) / 2));
}

export function describeFault(fault: MeasuredFault, nodes: number): string {
  switch (fault) {
    case 'none':
      return 'no faults';
    case 'slow':
      return `messages to and from one of ${nodes} processes take ${SLOWDOWN_FACTOR} times as long`;
    case 'partition':
      return `${minoritySize(nodes)} of ${nodes} processes ${minoritySize(nodes) === 1 ? 'is' : 'are'} partitioned from the others`;
    case 'kill':
      return `every ${KILL_INTERVAL_MS / 1000} s one of ${nodes} processes is killed, loses its data, and restarts ${DOWNTIME_MS / 1000} s later`;
  }
}

/** Starts the fault. To end it, call `world.net.heal()` and start the processes that are down. */
export function inject(
  world: World,
  names: readonly string[],
  { fault, delay, seconds }: MeasureOptions,
  start: (name: string) => void,
): void {
  if (fault === 'slow') {
    const latency = { minMs: delay.minMs * SLOWDOWN_FACTOR, meanMs: delay.meanMs * SLOWDOWN_FACTOR };
    world.net.degrade({ latency }, { from: names[0]! });
    world.net.degrade({ latency }, { to: names[0]! });
  }
  if (fault === 'partition') {
    const cutOff = minoritySize(names.length);
    world.net.partition(names.slice(0, cutOff), names.slice(cutOff));
  }
  if (fault !== 'kill') return;
  const endMs = world.nowMs + seconds * 1000;
  // Schedule the kills backwards from the end, so that one process is still down when the measurement ends.
  let nth = 0;
  for (let atMs = Math.max(world.nowMs, endMs - DOWNTIME_MS); atMs >= world.nowMs; atMs -= KILL_INTERVAL_MS) {
    const name = names[nth++ % names.length]!;
    world.at(atMs, 'dies', () => world.node(name).kill());
    if (atMs + DOWNTIME_MS < endMs) world.at(atMs + DOWNTIME_MS, 'starts again', () => start(name));
  }
}
