/** The faults that are active during a measurement. */
import type { World } from '@quorate/sim/world';
import type { MeasuredFault, MeasureOptions } from './setting.ts';

/** The latency factor for messages to and from a slow process. */
export const SLOWED = 10;
const DIES_EVERY_MS = 10_000;
const AWAY_MS = 5000;

/** Returns the number of processes on the minority side of a network partition. */
function fewer(nodes: number): number {
  return Math.max(1, Math.floor((nodes - 1) / 2));
}

export function describeFault(fault: MeasuredFault, nodes: number): string {
  switch (fault) {
    case 'none':
      return 'no faults';
    case 'slow':
      return `messages to and from one of ${nodes} processes take ${SLOWED} times as long`;
    case 'partition':
      return `${fewer(nodes)} of ${nodes} processes ${fewer(nodes) === 1 ? 'is' : 'are'} partitioned from the others`;
    case 'kill':
      return `every ${DIES_EVERY_MS / 1000} s one of ${nodes} processes is killed, loses its data, and restarts ${AWAY_MS / 1000} s later`;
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
    const latency = { minMs: delay.minMs * SLOWED, meanMs: delay.meanMs * SLOWED };
    world.net.degrade({ latency }, { from: names[0]! });
    world.net.degrade({ latency }, { to: names[0]! });
  }
  if (fault === 'partition') {
    const cutOff = fewer(names.length);
    world.net.partition(names.slice(0, cutOff), names.slice(cutOff));
  }
  if (fault !== 'kill') return;
  const endMs = world.nowMs + seconds * 1000;
  // Schedule backwards, so that the last process killed stays down until the end.
  let nth = 0;
  for (let atMs = Math.max(world.nowMs, endMs - AWAY_MS); atMs >= world.nowMs; atMs -= DIES_EVERY_MS) {
    const name = names[nth++ % names.length]!;
    world.at(atMs, 'dies', () => world.node(name).kill());
    if (atMs + AWAY_MS < endMs) world.at(atMs + AWAY_MS, 'starts again', () => start(name));
  }
}
