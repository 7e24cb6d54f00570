/** Run with a heap of 256 MiB and the URL of a backend. It exceeds each limit of batches and listings, and reports. */

import { openBackend } from '@quorate/engines';
import { actorAdmin, defineActor, startActors } from 'quorate/actors';

const MIB = 2 ** 20;
/** Just under the limit of one value. */
const large = 'x'.repeat(MIB - 100);
const shared = await openBackend(process.argv[2], { onWarning() {} });
const report = {};

const times = (count, make) => Array.from({ length: count }, (_, at) => make(at));
const outcomeOf = (call) =>
  call.then(
    () => 'accepted',
    (error) => error.reason ?? error.message,
  );

// On a busy machine, a request of 16 MiB can take longer than the default timeout.
const queue = shared.queue('large', { timeoutMs: 60_000 });
const stream = shared.stream('large', { timeoutMs: 60_000 });
const outbox = shared.outbox('large');
const addMany = (count) => queue.addMany(times(count, () => ({ data: large })));
const append = (count) => stream.append(times(count, () => ({ key: 'k', body: large })));
const send = (count, prefix = '') =>
  shared.transaction((tx) => outbox.send(tx, ...times(count, (at) => ({ key: prefix + at, body: large }))));

report['addMany'] = [await outcomeOf(addMany(16)), await outcomeOf(addMany(17)), await outcomeOf(addMany(400))];
report['append'] = [await outcomeOf(append(16)), await outcomeOf(append(17)), await outcomeOf(append(400))];
report['send'] = [await outcomeOf(send(64)), await outcomeOf(send(65)), await outcomeOf(send(400))];
report['oneValue'] = await outcomeOf(queue.add(times(400, () => large)));

// Each listing now covers more data than the heap holds.
for (let batch = 1; batch < 18; batch++) await Promise.all([addMany(16), append(16)]);
const page = await queue.list('waiting', { limit: 1000 });
report['jobs'] = page.next !== undefined && page.jobs.length <= 17;

let events = 0;
for await (const _ of stream.read()) events++;
report['events'] = events;

for (let batch = 0; batch < 14; batch++) await send(16, `${batch}-`);
const relaying = new AbortController();
const relay = outbox.relay(() => Promise.reject(new Error('refused')), { attemptsMax: 1, signal: relaying.signal });
while ((await shared.outboxes())[0].waiting > 0) await new Promise((resolve) => setTimeout(resolve, 100));
relaying.abort();
await relay;
report['deadLetters'] = (await outbox.deadLetters({ limit: 1000 })).length;

const sagas = shared.sagas('large', [{ name: 'fail', attemptsMax: 1, run: () => Promise.reject(new Error('down')) }]);
for (let id = 0; id < 72; id++) await sagas.run(String(id), large.repeat(4));
report['sagas'] = [(await shared.openSagas()).length, (await sagas.stuck()).length];

const box = defineActor('box', {
  state: () => ({ text: '' }),
  calls: {
    fill(self) {
      self.state.text = large.repeat(4);
    },
  },
});
for (let batch = 0; batch < 9; batch++) {
  const actors = await startActors(shared, { box }, { valueBytesMax: 4 * MIB, shards: 2, tls: false });
  for (let id = 0; id < 8; id++) await actors.box(`${batch}-${id}`).fill();
  await actors[Symbol.asyncDispose]();
}
let actorCount = 0;
for await (const _ of actorAdmin(shared).list(box)) actorCount++;
report['actors'] = actorCount;

await shared.close();
console.log(JSON.stringify(report));
