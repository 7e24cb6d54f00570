// Actor building blocks: serial message handling, deadlock detection, request timeouts, supervision and fencing.
// `node main.mjs` prints:
//
//   the account handles "transfer 5" and calls the bank
//   meanwhile "balance" begins: false
//   the call back is rejected as a deadlock: account waits for bank waits for account
//   the bank gets 800 ms, the rest of the caller's deadline
//   timed-out, outcome unknown; late replies: 1
//   failure 1: stop cache, start connection, start cache
//   failure 2: stop cache, start connection, start cache
//   failure 3: stop cache, stop settings, down
//   host-1 owned it in generation 1, host-2 owns it in 2
//   host-2 reads: true; a late write by host-1 is accepted: false

import { ActorDirectory, Asks, FenceTable, Supervisor, TurnScheduler } from 'quorate/patterns/actors';
import { Instant } from 'quorate/patterns/base';

const at = Instant.of;

// An actor handles one message at a time, even while its handler is waiting for another actor.
const turns = new TurnScheduler({ name: 'example' });
const step = (input) => {
  const out = [];
  turns.step(input, at(0), out);
  return out;
};
for (const actor of ['account', 'bank']) step({ kind: 'spawn', actor });
const [transfer] = step({ kind: 'tell', actor: 'account', message: 'transfer 5' });
if (transfer?.kind !== 'turn') throw new Error('expected the account to be idle');
console.log(`the account handles "${transfer.message}" and calls the bank`);
step({ kind: 'waits', turn: transfer.turn });
console.log(`meanwhile "balance" begins: ${step({ kind: 'tell', actor: 'account', message: 'balance' }).length > 0}`);

// The bank calls back into the account that is waiting for it. That would deadlock, so the call is rejected.
const [booking] = step({ kind: 'tell', actor: 'bank', message: 'book 5', chain: transfer.chain });
if (booking?.kind !== 'turn') throw new Error('expected the bank to be idle');
const [refused] = step({ kind: 'tell', actor: 'account', message: 'limit?', chain: booking.chain });
if (refused?.kind === 'rejected' && refused.rejection.why === 'deadlock')
  console.log(`the call back is rejected as a deadlock: ${refused.rejection.circle.join(' waits for ')}`);

// A request whose reply arrives after the deadline.
const asks = new Asks();
const answers = [];
const callerDeadline = at(800);
asks.step({ kind: 'ask', to: 'bank', message: 'rate?', tag: 'rate', timeoutMs: 5_000, callerDeadline }, at(0), answers);
const [sent] = answers;
if (sent?.kind === 'send') console.log(`the bank gets ${sent.remainingMs} ms, the rest of the caller's deadline`);
asks.step({ kind: 'tick' }, at(800), answers);
asks.step({ kind: 'reply', id: 1, reply: '3 %' }, at(900), answers);
const last = answers.at(-1);
if (last?.kind === 'failed')
  console.log(`${last.failure.why}, outcome ${last.failure.outcome}; late replies: ${asks.counts.late}`);

// Each failure of the connection also restarts the cache, which starts after it. After two restarts the supervisor
// gives up.
const supervisor = new Supervisor({
  strategy: 'rest-for-one',
  children: [{ id: 'settings' }, { id: 'connection' }, { id: 'cache' }],
  intensity: { restartsMax: 2, withinMs: 10_000 },
});
const trace = [];
const feed = (input) => {
  const out = [];
  supervisor.step(input, at(0), out);
  for (const effect of out) {
    trace.push('child' in effect && effect.kind !== 'down' ? `${effect.kind} ${effect.child}` : effect.kind);
    if (effect.kind === 'start') feed({ ...effect, kind: 'started' });
    if (effect.kind === 'stop') feed({ ...effect, kind: 'exited', how: 'shutdown' });
  }
};
feed({ kind: 'start' });
for (let failure = 1; failure <= 3; failure++) {
  const connection = supervisor.children.find(({ id }) => id === 'connection');
  trace.length = 0;
  feed({ kind: 'exited', child: 'connection', generation: connection?.generation ?? 0, how: 'error' });
  console.log(`failure ${failure}: ${trace.join(', ')}`);
}

// A host's lease expires. Its partition moves to another host, and its late writes are fenced off.
const directory = new ActorDirectory({ partitions: 1, leaseMs: 10_000 }, at(0));
const granted = [];
directory.step({ kind: 'join', host: { id: 'host-1' } }, at(0), granted);
const before = directory.ownerOf(0);
directory.step({ kind: 'join', host: { id: 'host-2' } }, at(5_000), granted);
directory.step({ kind: 'tick' }, at(10_000), granted);
const after = directory.ownerOf(0);
if (before === undefined || after === undefined) throw new Error('expected the partition to have an owner');
console.log(`${before.host} owned it in generation ${before.generation}, ${after.host} owns it in ${after.generation}`);
const fences = new FenceTable({ keysMax: 1 });
const reads = fences.admit('account', { generation: after.generation });
const staleWrite = fences.admit('account', { generation: before.generation });
console.log(`${after.host} reads: ${reads}; a late write by ${before.host} is accepted: ${staleWrite}`);
