import { LeaseSemaphore, type LeaseSemaphoreEffect, type LeaseSemaphoreInput } from '@quorate/patterns/leases';
import type { Trial } from '../../trial.ts';

/**
 * Callers arrive and leave while other processes acquire permits. Responses are reordered, duplicated or fail. This
 * kernel has no timers, so the trial has no clock.
 */
export const leaseSemaphore: Trial = (random) => {
  const size = 1 + random(3);
  const semaphore = new LeaseSemaphore<number>({ size });
  const asked = new Map<number, { permit: number; waits: boolean; isWithdrawn?: true }>();
  const taken = new Set<number>();
  const wanting = new Set<number>();
  let broken: string | undefined;
  const step = (input: LeaseSemaphoreInput<number>): number => {
    const out: LeaseSemaphoreEffect<number>[] = [];
    semaphore.step(input, out);
    for (const effect of out) {
      if (effect.kind === 'ask') asked.set(effect.id, { ...effect });
      else if (effect.kind === 'withdraw') asked.get(effect.id)!.isWithdrawn = true;
      else if ('caller' in effect && !wanting.delete(effect.caller))
        broken ??= `${effect.kind} effect for a caller that is not waiting`;
    }
    const standing = [...asked.values()].filter(({ waits, isWithdrawn }) => waits && !isWithdrawn);
    if (new Set(standing.map(({ permit }) => permit)).size < standing.length)
      broken ??= 'two requests wait for the same permit';
    if (wanting.size === 0 && standing.length > 0) broken ??= 'a request waits for a permit although no caller does';
    return out.filter(({ kind }) => kind === 'admit' || kind === 'release').length;
  };
  const answer = (id: number, fails: boolean): void => {
    const { permit, waits } = asked.get(id)!;
    if (!fails && waits && taken.has(permit)) return;
    const kind = fails ? 'failed' : taken.has(permit) ? 'refused' : 'granted';
    asked.delete(id);
    if (kind === 'granted') taken.add(permit);
    if (step({ kind, id }) !== (kind === 'granted' ? 1 : 0))
      broken ??= 'a response did not admit or release exactly the permits it granted';
    if (random(4) === 0 && step({ kind, id }) > 0) broken ??= 'a duplicate response took effect';
  };
  for (let caller = 0; caller < 100; caller++) {
    const move = random(8);
    if (random(10) === 0) step({ kind: 'again' });
    if (move < 2) {
      wanting.add(caller);
      step({ kind: 'want', caller, first: random(size), waits: random(4) > 0 });
    } else if (move === 2) {
      const leaving = [...wanting][random(wanting.size + 1)] ?? caller;
      wanting.delete(leaving);
      step({ kind: 'leave', caller: leaving });
    } else if (move === 3) taken[random(2) === 0 ? 'add' : 'delete'](random(size));
    else if (asked.size > 0) answer([...asked.keys()][random(asked.size)]!, random(6) === 0);
  }
  for (let round = 0; round < 1000 && asked.size > 0; round++) {
    taken.clear();
    answer([...asked.keys()][0]!, false);
  }
  return (
    broken ??
    (wanting.size + asked.size > 0 ? 'a caller or request is still waiting after the faults ended' : undefined)
  );
};
