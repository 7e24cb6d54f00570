// Distributed transactions: two-phase commit between two banks, a travel booking saga, and a transactional outbox.
// `node main.mjs` prints:
//
//   the transfer: commit
//   north: -10 at 0 ms
//   south is in-doubt
//   south: 10 at 200 ms
//   hotel cancelled
//   flight cancelled
//   the journey: compensated, because no car left; 13 records
//   received "ann paid": new
//   received "ann paid": replay
//   received "ann left": new
//   the outbox holds 0

import { Instant } from 'quorate/patterns/base';
import {
  CommitCoordinator,
  CommitParticipant,
  IdempotencyKeys,
  Outbox,
  OutboxRelay,
  runSaga,
  SagaPlan,
  SagaRefusal,
} from 'quorate/patterns/transactions';

const at = Instant.of;

// Two-phase commit, with simulated disks and network. The first commit message to the south bank is lost.
const coordinator = new CommitCoordinator({ votesMs: 1_000, retryMs: 200 });
const banks = new Map(
  ['north', 'south'].map((self) => [self, new CommitParticipant({ self, activeMs: 5_000, inquiryMs: 300 })]),
);
let losses = 1;

function stepCoordinator(input, now) {
  const out = [];
  coordinator.step(input, at(now), out);
  for (const effect of out) {
    if (effect.kind === 'outcome') console.log(`the transfer: ${effect.outcome}`);
    else if (effect.kind === 'record' && effect.forced)
      stepCoordinator({ kind: 'recorded', ticket: effect.ticket }, now);
    else if (effect.kind === 'send') {
      if (effect.to === 'south' && effect.message.kind === 'commit' && losses-- > 0) continue;
      stepBank(effect.to, { kind: 'message', from: 'coordinator', message: effect.message }, now);
    }
  }
}

function stepBank(name, input, now) {
  const out = [];
  banks.get(name)?.step(input, at(now), out);
  for (const effect of out) {
    if (effect.kind === 'prepare')
      stepBank(
        name,
        { kind: 'voted', transaction: effect.transaction, vote: 'yes', work: name === 'north' ? -10 : 10 },
        now,
      );
    else if (effect.kind === 'record' && effect.forced)
      stepBank(name, { kind: 'recorded', ticket: effect.ticket }, now);
    else if (effect.kind === 'commit') console.log(`${name}: ${effect.work} at ${now} ms`);
    else if (effect.kind === 'send' && effect.to === 'coordinator' && effect.message.kind !== 'answer')
      stepCoordinator({ kind: 'message', from: name, message: effect.message }, now);
  }
}

stepCoordinator({ kind: 'recover', records: [] }, 0);
for (const name of banks.keys()) {
  stepBank(name, { kind: 'recover', records: [] }, 0);
  stepBank(name, { kind: 'enlist', transaction: 't1', coordinator: 'coordinator' }, 0);
}
stepCoordinator({ kind: 'commit', transaction: 't1', participants: [...banks.keys()], hasUpdates: false }, 0);
console.log(`south is ${banks.get('south')?.transactions.get('t1')?.phase}`);
stepCoordinator({ kind: 'tick' }, 200);

// A saga whose last step fails. In production its log would be a database table or a topic.
const log = [];
const book = (name, fails = false) => ({
  kind: 'compensatable',
  name,
  run: async () => {
    if (fails) throw new SagaRefusal(`no ${name} left`);
    return `${name} booked`;
  },
  compensate: async () => void console.log(`${name} cancelled`),
});
const plan = new SagaPlan([book('flight'), book('hotel'), book('car', true)]);
const context = {
  log: {
    read: async () => log,
    append: async (_saga, position, record) => position === log.length && log.push(record) > 0,
  },
  pause: async () => {},
};
const end = await runSaga(plan, context, { id: 'journey-1', input: 'Ann' });
console.log(
  `the journey: ${end.kind}${end.kind === 'compensated' ? `, because ${end.why}` : ''}; ${log.length} records`,
);

// An outbox. The relay crashes after delivering its first message but before recording the delivery. The receiver
// detects the duplicate by its idempotency key.
const outbox = new Outbox();
outbox.append('ann', 'ann paid');
outbox.append('ann', 'ann left');
const keys = new IdempotencyKeys();

function relay(crashesAfterFirst) {
  const kernel = new OutboxRelay({ sendMs: 1_000 });
  const inputs = [{ kind: 'start', acknowledgedTo: outbox.acknowledgedTo }];
  for (let input = inputs.shift(); input !== undefined; input = inputs.shift()) {
    const out = [];
    kernel.step(input, at(0), out);
    for (const effect of out) {
      if (effect.kind === 'read') inputs.push({ kind: 'entries', entries: outbox.after(effect.after, effect.limit) });
      else if (effect.kind === 'acknowledge') outbox.acknowledge(effect.position);
      else if (effect.kind === 'send') {
        const { id, message, position } = effect.entry;
        const verdict = keys.receive(`orders/${id}`, message, at(0));
        console.log(`received "${message}": ${verdict.kind}`);
        if (verdict.kind === 'new') keys.record(`orders/${id}`, verdict.ticket, 'ok', at(0));
        if (crashesAfterFirst) return;
        inputs.push({ kind: 'delivered', position });
      }
    }
  }
}
relay(true);
relay(false);
console.log(`the outbox holds ${outbox.size}`);
