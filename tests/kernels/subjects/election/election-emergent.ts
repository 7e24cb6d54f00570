import { Instant, type KernelSubject } from '@quorate/patterns/base';
import { EmergentLeader, type EmergentLeaderEffect, type EmergentLeaderInput } from '@quorate/patterns/election';
import { type AtMember, type FromMember, Group, injectFault, Network } from '../../group.ts';

const FOUNDERS = ['a', 'b', 'c'];
const TICK = { input: { kind: 'tick' } } as const;

/** Three founding members that occasionally suspect each other, and a fourth that joins. */
export const emergentLeader: KernelSubject<AtMember<EmergentLeaderInput>, FromMember<EmergentLeaderEffect>> = {
  tick: TICK,
  calmMs: 15_000,
  open(random) {
    const group = new Group<EmergentLeaderInput, EmergentLeaderEffect>(TICK.input);
    const network = new Network();
    const members = new Map<string, EmergentLeader>();
    const add = (self: string, founders?: readonly string[]): void => {
      const member = new EmergentLeader({ self, retryMs: 100, ...(founders && { founders }) });
      members.set(self, member);
      group.add(self, member);
    };
    for (const founder of FOUNDERS) add(founder, FOUNDERS);
    const leaders = new Map<number, string>();
    const one = (): string => [...members.keys()][random(members.size)]!;
    return {
      kernel: group,
      move(now) {
        const to = one();
        const member = one();
        if (members.size === FOUNDERS.length && random(10) === 0) add('d');
        const choice = random(6);
        if (choice <= 1) return { to, input: { kind: 'suspect', member } };
        if (choice <= 3) return { to, input: { kind: 'trust', member } };
        if (choice === 4 && members.has('d')) return { to, input: { kind: 'join', member: 'd' } };
        injectFault(group, network, [...members.keys()], now, random);
        return undefined;
      },
      calm(now) {
        group.resume(now);
        network.heal();
        const trust = [...members.keys()].flatMap((to) =>
          [...members.keys()].map((member) => ({ to, input: { kind: 'trust', member } as const })),
        );
        const join = [...members.keys()].map((to) => ({ to, input: { kind: 'join', member: 'd' } as const }));
        return members.has('d') ? [...trust, ...join] : trust;
      },
      answer: ({ from, effect }) =>
        effect.kind === 'send' && network.connects(from, effect.to)
          ? [{ to: effect.to, input: { kind: 'message', from, message: effect.message } }]
          : [],
      broken(now) {
        for (const [name, member] of members) {
          const held = member.held(Instant.of(now));
          if (held === undefined) continue;
          const before = leaders.get(held.token);
          if (before !== undefined && before !== name) return `${before} and ${name} both led with token ${held.token}`;
          leaders.set(held.token, name);
        }
        return undefined;
      },
      unfinished(now) {
        const held = [...members].filter(([, member]) => member.held(Instant.of(now)) !== undefined);
        if (held.length !== 1) return `${held.length} lead`;
        const [leader, { view }] = held[0]!;
        for (const [name, member] of members) {
          if (!view.members.includes(name)) return `${name} is missing from the leader's view`;
          if (member.known?.leader !== leader) return `${name} follows ${member.known?.leader}, not ${leader}`;
        }
        return undefined;
      },
    };
  },
};
