// The same leader crash under three replication modes, showing the new leader and any acknowledged records lost.
// `node main.mjs` prints:
//
//   asynchronous: A record is acknowledged as soon as one replica, normally the leader, has it on disk.
//     acknowledged 4 of 4; ben becomes leader with 3
//     1 acknowledged records lost (acknowledged records may be lost: …, 3 needed)
//   semi-synchronous: A record is acknowledged when 2 of 3 replicas have it on disk: normally the leader and 1 follower.
//     acknowledged 3 of 4; ben becomes leader with 3
//     0 acknowledged records lost (no acknowledged record is lost: 2 of 3 replicas that could have every acknowledged record have answered, 2 needed)
//   synchronous: A record is acknowledged when every replica of the in-sync set has it on disk.
//     acknowledged 2 of 4; ben becomes leader with 3
//     0 acknowledged records lost (no acknowledged record is lost: 2 of 3 replicas that could have every acknowledged record have answered, 1 needed)

import { Instant } from 'quorate/patterns/base';
import { describeReplication, Failover, LogReplica } from 'quorate/patterns/replication';

const names = ['ann', 'ben', 'cat'];

/** Three replicas whose disk writes complete immediately. Replicas in `blocked` are cut off from the network. */
class Group {
  replicas;
  blocked = new Set();
  acknowledged = 0;
  #messages = [];

  constructor(mode) {
    this.replicas = new Map(names.map((self) => [self, new LogReplica({ self, mode })]));
  }

  step(name, input) {
    const out = [];
    this.replicas.get(name)?.step(input, Instant.of(0), out);
    for (const effect of out) {
      if (effect.kind === 'persist') this.step(name, { kind: 'persisted', ticket: effect.ticket });
      if (effect.kind === 'send')
        this.#messages.push({
          from: name,
          to: effect.to,
          input: { kind: 'message', from: name, message: effect.message },
        });
      if (effect.kind === 'acknowledged') this.acknowledged = Math.max(this.acknowledged, effect.position.index);
    }
  }

  deliver() {
    for (let envelope = this.#messages.shift(); envelope !== undefined; envelope = this.#messages.shift())
      if (!this.blocked.has(envelope.from) && !this.blocked.has(envelope.to)) this.step(envelope.to, envelope.input);
  }

  lead(leader, generation, inSync) {
    this.step(leader, { kind: 'lead', generation, replicas: names, inSync });
    for (const name of names) if (name !== leader) this.step(name, { kind: 'follow', generation, leader });
    this.deliver();
  }

  /** Fences the reachable replicas and chooses a new leader among them. */
  failOver(mode, inSync) {
    const options = { generation: 2, mode, replicas: names, inSync: inSync.members, gatherMs: 100, retryMs: 200 };
    const failover = new Failover({ ...options, lossAfterMs: 1000 });
    const decided = [];
    failover.step({ kind: 'start' }, Instant.of(0), decided);
    for (const name of names) {
      const out = [];
      const fence = { kind: 'message', from: 'core', message: { kind: 'fence', generation: 2 } };
      if (!this.blocked.has(name)) this.replicas.get(name)?.step(fence, Instant.of(0), out);
      for (const effect of out) {
        if (effect.kind === 'persist') this.step(name, { kind: 'persisted', ticket: effect.ticket });
        if (effect.kind === 'send')
          failover.step({ kind: 'message', from: name, message: effect.message }, Instant.of(1), decided);
      }
    }
    for (const ms of [100, 1000]) failover.step({ kind: 'tick' }, Instant.of(ms), decided);
    return decided.find(({ kind }) => kind === 'chosen');
  }
}

const modes = [
  { kind: 'asynchronous' },
  { kind: 'semi-synchronous', followers: 1 },
  { kind: 'synchronous', copiesMin: 2 },
];
for (const mode of modes) {
  console.log(`${mode.kind}: ${describeReplication(mode, 3)[0]}`);
  const inSync = { version: 1, members: names };
  const group = new Group(mode);
  group.lead('ann', 1, inSync);
  // Two records reach every replica, one reaches only ben, and one stays on the leader. Then the leader, ann, crashes.
  for (const [id, unreachable] of [[], [], ['cat'], ['ben', 'cat']].entries()) {
    for (const name of unreachable) group.blocked.add(name);
    group.step('ann', { kind: 'append', id, count: 1 });
    group.deliver();
  }
  group.blocked.clear();
  group.blocked.add('ann');
  const chosen = group.failOver(mode, inSync);
  if (chosen?.kind !== 'chosen') continue;
  group.lead(chosen.leader, 2, inSync);
  const kept = group.replicas.get(chosen.leader)?.status.end ?? 0;
  console.log(`  acknowledged ${group.acknowledged} of 4; ${chosen.leader} becomes leader with ${kept}`);
  console.log(`  ${Math.max(0, group.acknowledged - kept)} acknowledged records lost (${chosen.why})`);
}
