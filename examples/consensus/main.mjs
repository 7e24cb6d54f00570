// Three nodes replicate a log with Raft. A network partition isolates the leader, and the other two continue
// without losing committed entries.
// `node main.mjs` prints:
//
//   node 1 leads in term 1
//   node 1 is isolated
//   node 2 leads in term 2
//   node 1 has x = 1
//   node 2 has x = 1, y = 2
//   node 3 has x = 1, y = 2
//   after the partition heals: x = 1, y = 2 | x = 1, y = 2 | x = 1, y = 2

import { Instant } from 'quorate/patterns/base';
import { NodeId, Raft } from 'quorate/patterns/consensus/raft';

const ids = [1, 2, 3].map(NodeId.of);
const configuration = { voters: ids, outgoing: [], learners: [], learnersNext: [] };
const restart = {
  state: { term: 0, vote: undefined },
  mark: { index: 0, term: 0, configuration },
  entries: [],
  applied: 0,
  damaged: false,
};

let now = Instant.of(0);
const nodes = new Map(ids.map((id) => [id, new Raft({ id, random: () => id * 1_000_000_000 }, restart, now)]));
const logs = new Map(ids.map((id) => [id, []]));
let isolated;
const queue = [];

/**
 * Passes an input to a node and executes its effects. Disk writes complete immediately, and messages arrive in order.
 */
function step(id, input) {
  const effects = [];
  nodes.get(id).step(input, now, effects);
  for (const effect of effects) {
    if (effect.kind === 'persist') queue.push({ to: id, input: { kind: 'persisted', ticket: effect.ticket } });
    if (effect.kind === 'send' && id !== isolated && effect.to !== isolated)
      queue.push({ to: effect.to, input: { kind: 'message', from: id, message: effect.message } });
    if (effect.kind !== 'commit') continue;
    for (const entry of effect.entries)
      if (entry.kind === 'data') logs.get(id).push(new TextDecoder().decode(entry.data));
  }
}

function deliver() {
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) step(next.to, next.input);
}

/** Advances simulated time by `forMs`, jumping from one timer deadline to the next. */
function run(forMs) {
  const end = now + forMs;
  for (;;) {
    const due = Math.min(...[...nodes.values()].map(({ deadline }) => deadline ?? Number.POSITIVE_INFINITY));
    if (due > end) break;
    now = Instant.of(Math.max(now, due));
    for (const [id, node] of nodes) if (node.deadline !== undefined && node.deadline <= now) step(id, { kind: 'tick' });
    deliver();
  }
  now = Instant.of(end);
}

const leader = () => ids.find((id) => id !== isolated && nodes.get(id).status.role === 'leader');
let proposals = 0;
function propose(command) {
  step(leader(), { kind: 'propose', id: ++proposals, data: [new TextEncoder().encode(command)] });
  deliver();
  // Followers learn the new commit index from the next heartbeat.
  run(200);
}

run(5000);
console.log(`node ${leader()} leads in term ${nodes.get(leader()).status.term}`);
propose('x = 1');
isolated = leader();
console.log(`node ${isolated} is isolated`);
run(5000);
console.log(`node ${leader()} leads in term ${nodes.get(leader()).status.term}`);
propose('y = 2');
for (const [id, log] of logs) console.log(`node ${id} has ${log.join(', ')}`);
isolated = undefined;
run(5000);
console.log(`after the partition heals: ${[...logs.values()].map((log) => log.join(', ')).join(' | ')}`);
