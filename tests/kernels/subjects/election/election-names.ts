import type { Instant, KernelRun, KernelSubject } from '@quorate/patterns/base';
import {
  type AdvisoryLeadership,
  Bully,
  type BullyEffect,
  type BullyInput,
  type Election,
  RingElection,
  type RingElectionEffect,
  type RingElectionInput,
} from '@quorate/patterns/election';
import { type AtMember, type FromMember, Group, injectFault, Network } from '../../group.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const TICK = { input: { kind: 'tick' } } as const;

/** After partitions, pauses and crashes, all members must agree that the live member with the highest name leads. */
function highestLeads<I, E>(
  random: (bound: number) => number,
  start: (self: string) => Election<AdvisoryLeadership, I | { kind: 'elect' | 'tick' }, E>,
  answer: (from: string, effect: E, isReached: (to: string) => boolean) => readonly AtMember<I>[],
): KernelRun<AtMember<I | { kind: 'elect' | 'tick' }>, FromMember<E>> {
  type Input = I | { kind: 'elect' | 'tick' };
  const group = new Group<Input, E>(TICK.input);
  const network = new Network();
  const members = new Map<string, ReturnType<typeof start>>();
  const wanted = [...NAMES];
  return {
    kernel: group,
    move(now) {
      const next = wanted.pop();
      if (next !== undefined) {
        const member = start(next);
        members.set(next, member);
        group.add(next, member);
        return { to: next, input: { kind: 'elect' } };
      }
      const name = NAMES[random(NAMES.length)]!;
      if (random(20) === 0 && members.size > 2) {
        members.delete(name);
        group.remove(name);
      } else if (random(4) === 0 && members.has(name)) return { to: name, input: { kind: 'elect' } };
      injectFault(group, network, NAMES, now, random);
      return undefined;
    },
    calm(now) {
      group.resume(now);
      network.heal();
      return [];
    },
    answer: ({ from, effect }) =>
      answer(from, effect, (to) => network.connects(from, to) && (members.has(to) || wanted.includes(to))),
    unfinished(now) {
      const highest = [...members.keys()].sort().at(-1);
      for (const [name, member] of members) {
        if (member.known?.leader !== highest) return `${name} follows ${member.known?.leader}, not ${highest}`;
        if ((member.held(now as Instant) !== undefined) !== (name === highest))
          return `${name} is wrong about whether it leads`;
      }
      return undefined;
    },
  };
}

export const bully: KernelSubject<AtMember<BullyInput>, FromMember<BullyEffect>> = {
  tick: TICK,
  calmMs: 30_000,
  open: (random) =>
    highestLeads<BullyInput, BullyEffect>(
      random,
      (self) => new Bully({ self, members: NAMES, answerMs: 100, coordinatorMs: 300 }),
      (from, effect, isReached) =>
        effect.kind === 'send' && isReached(effect.to)
          ? [{ to: effect.to, input: { kind: 'message', from, message: effect.message } }]
          : [],
    ),
};

export const ring: KernelSubject<AtMember<RingElectionInput>, FromMember<RingElectionEffect>> = {
  tick: TICK,
  calmMs: 30_000,
  open: (random) =>
    highestLeads<RingElectionInput, RingElectionEffect>(
      random,
      (self) => new RingElection({ self, ring: NAMES, electionMs: 500 }),
      (from, effect, isReached) => {
        if (effect.kind !== 'send') return [];
        const { to, message } = effect;
        return isReached(to)
          ? [{ to, input: { kind: 'message', from, message } }]
          : [{ to: from, input: { kind: 'unreachable', member: to, message } }];
      },
    ),
};
