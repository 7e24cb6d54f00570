import { FencedResource, type FencingToken } from '@quorate/patterns/election';
import { LockTable, type LockTableEffect } from '@quorate/patterns/leases';
import type { InstantExperiment, Lane } from '../experiment.ts';
import { EventQueue } from './models/event-queue.ts';

const LOCK_S = 10;
const END_S = 30;
const WORK_S = 3;

interface Write {
  readonly at: number;
  readonly by: string;
  readonly admitted: boolean;
}

/** Ann's program acquires the lock and pauses for `sleepS` before it writes. Ben's program waits for the lock. */
function run(sleepS: number): { readonly writes: readonly Write[]; readonly benS: number | undefined } {
  const events = new EventQueue();
  const locks = new LockTable();
  const file = new FencedResource();
  const writes: Write[] = [];
  let benS: number | undefined;
  const write = (by: string, token: FencingToken): void => {
    writes.push({ at: events.nowMs / 1000, by, admitted: file.admit(token) });
  };
  const step = (input: Parameters<LockTable['step']>[0]): void => {
    const out: LockTableEffect[] = [];
    locks.step(input, out);
    for (const effect of out) {
      if (effect.kind !== 'granted') continue;
      const { owner, token } = effect;
      if (owner === 'ben') benS = events.nowMs / 1000;
      // The holder first reads the file with its fencing token, so the file learns the highest token.
      file.admit(token);
      const workS = WORK_S + (owner === 'ann' ? sleepS : 0);
      events.after(workS * 1000, () => {
        write(owner, token);
        step({ kind: 'release', key: 'file', owner });
      });
      // The lease expires, because it is not renewed.
      events.after(LOCK_S * 1000, () => step({ kind: 'ended', owner }));
    }
  };
  step({ kind: 'acquire', key: 'file', owner: 'ann', mode: 'exclusive', waits: true });
  events.after(1000, () => step({ kind: 'acquire', key: 'file', owner: 'ben', mode: 'exclusive', waits: true }));
  events.runUntil(END_S * 1000);
  return { writes, benS };
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'Two programs write to one file, guarded by a lock. The lock is a lease: it expires after ten seconds, in case its holder has crashed. Ann’s program acquires the lock. Just before it writes, it is paused for 15 seconds, for example by garbage collection, and does not notice.',
  question: {
    text: 'Meanwhile Ben’s program acquires the lock and writes. Then Ann’s resumes. What happens?',
    answers: ['It overwrites Ben’s data', 'It sees that its lock has expired, and does not write', 'Both wait forever'],
  },
  controls: [
    { kind: 'range', label: 'Length of the pause', min: 0, max: 20, step: 1, start: 15, text: (value) => `${value} s` },
  ],
  hint: 'How long must the pause be before the lock stops protecting the file?',
  run(sleepS) {
    const { writes, benS } = run(sleepS!);
    const ben = writes.find(({ by }) => by === 'ben');
    const late = writes.find(({ by, at }) => by === 'ann' && ben !== undefined && at > (benS ?? END_S));
    const ann = writes.find(({ by }) => by === 'ann')!;
    const lanes: readonly Lane[] = [
      { name: 'Ann holds the lock', spans: [{ from: 0, to: Math.min(LOCK_S, ann.at), look: 'good' }] },
      {
        name: 'Ben holds the lock',
        spans: benS === undefined ? [] : [{ from: benS, to: ben?.at ?? END_S, look: 'good' }],
      },
      { name: 'Ann writes', marks: [{ at: ann.at, look: late === undefined ? 'good' : 'bad' }] },
      { name: 'Ben writes', marks: ben === undefined ? [] : [{ at: ben.at, look: 'good' }] },
    ];
    return {
      summary:
        late === undefined
          ? 'The programs write one after the other, as intended.'
          : `Ann’s program writes ${late.at - LOCK_S} seconds after its lock has expired. A file that checks the fencing token ${late.admitted ? 'accepts' : 'rejects'} the write.`,
      figures: [
        [late === undefined ? 'Kept' : 'Lost', 'Ben’s data, with the lock alone'],
        [late?.admitted === true ? 'Lost' : 'Kept', 'Ben’s data, with fencing tokens'],
      ],
      answer: late === undefined ? 1 : 0,
      picture: { kind: 'lanes', until: END_S, unit: 's', lanes, colours: [['bad', 'overwrites Ben’s data']] },
    };
  },
  why: 'A paused program cannot tell that it is paused, so the resource itself must check. Each lock holder gets a fencing token, a number higher than any issued before. The file rejects a write whose token is lower than the highest that it has seen.',
  sources: [
    { name: 'FencedResource', path: 'packages/patterns/src/election/leadership.ts' },
    { name: 'LockTable', path: 'packages/patterns/src/leases/lock-table.ts' },
  ],
};
