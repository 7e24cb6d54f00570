import type { KernelSubject } from '@quorate/patterns/base';
import { VerifiedRead, type VerifiedReadEffect, type VerifiedReadInput } from '@quorate/patterns/integrity';
import { trial } from '../trial.ts';

const GOOD = 1;
const BAD = 0;

/**
 * Three replicas, each intact, corrupt or missing. The read must end once, and may return or write only intact data.
 */
const verifiedRead: KernelSubject<VerifiedReadInput<string>, VerifiedReadEffect<string>> = {
  open(random) {
    const sources = ['a', 'b', 'c'];
    const copies = new Map(sources.map((source) => [source, [GOOD, BAD, undefined][random(3)]]));
    const read = new VerifiedRead<string>({ sources, timeoutMs: 1_000, verify: (bytes) => bytes[0] === GOOD });
    const ends: string[] = [];
    const answered = new Set<string>();
    let hasStarted = false;
    let violation: string | undefined;
    return {
      kernel: {
        get deadline() {
          return read.deadline;
        },
        step(input, now, out) {
          read.step(input, now, out);
          if (input.kind === 'copy') answered.add(input.source);
          for (const effect of out) {
            if (effect.kind === 'done' || effect.kind === 'failed') ends.push(effect.kind);
            if ((effect.kind === 'done' || effect.kind === 'repair') && effect.bytes[0] !== GOOD)
              violation = `the ${effect.kind} effect carries corrupt data`;
            if (effect.kind === 'repair' && copies.get(effect.source) === GOOD)
              violation = 'an intact replica was overwritten';
          }
        },
      },
      move() {
        if (hasStarted) return undefined;
        hasStarted = true;
        return { kind: 'start' };
      },
      answer(effect) {
        if (effect.kind !== 'read') return [];
        const { source } = effect;
        const copy = copies.get(source);
        if (random(4) === 0) return [{ kind: 'error', source }];
        return [{ kind: 'copy', source, bytes: copy === undefined ? undefined : Uint8Array.of(copy) }];
      },
      broken: () => violation ?? (ends.length > 1 ? `the read completed ${ends.length} times` : undefined),
      unfinished: () => (hasStarted && ends.length === 0 ? 'the read did not complete' : undefined),
    };
  },
};

export const integrity = { 'verified read': trial(verifiedRead) };
