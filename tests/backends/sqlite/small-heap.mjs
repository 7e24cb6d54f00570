/** Run with a heap of 64 MiB and the path of a database. Each part handles more data than that, with default options. */
import { cached } from 'quorate';
import { defineActor, startActors } from 'quorate/actors';
import { sqlite } from 'quorate/engines/sqlite';

const shared = sqlite(process.argv.at(-1), { onWarning() {} });
await shared.prepare();
const text = (length) => Buffer.alloc(length, 'x').toString();
const reasonOf = (call) =>
  call.then(
    () => 'accepted',
    (error) => error.reason,
  );
const unlessTimedOut = (error) => (error.code === 'timed-out' ? undefined : Promise.reject(error));
const report = {};

const caches = ['a', 'b', 'c', 'd'].map((name) => shared.cache(name, () => text(500_000), { freshMs: 600_000 }));
const local = cached(() => text(500_000));
for (let key = 0; key < 24; key++) for (const cache of caches) await cache.get(`${key}`);
for (let key = 0; key < 96; key++) await local(key);

const note = defineActor('note', {
  state: () => ({ text: '' }),
  calls: {
    write(self, value) {
      self.state.text = value;
    },
  },
});
const actors = await startActors(shared, { note }, { shards: 2, tls: false });
for (let id = 0; id < 200; id++) await actors.note(`${id}`).write(text(250_000));

const workflow = shared.workflow('w', async () => {});
const bursts = {
  add: () => shared.queue('q').add(text(250_000)),
  append: () => shared.stream('s').append([{ key: 'k', body: text(250_000) }]),
  start: (id) => workflow.start(`${id}`, text(250_000)),
  signal: () => workflow.signal('0', 'go', text(250_000)),
  request: () => workflow.request('1', 'ask', text(250_000), { waitMaxMs: 0 }).catch(unlessTimedOut),
  keyedRequest: (id) =>
    workflow.request('2', 'ask', text(250_000), { waitMaxMs: 0, dedupeKey: `${id}` }).catch(unlessTimedOut),
  call: (id) => actors.note(`${id}`).write(text(250_000)),
};
for (const [name, call] of Object.entries(bursts))
  report[name] = [...new Set(await Promise.all(Array.from({ length: 200 }, (_, id) => reasonOf(call(id)))))];

let repeated = [];
for (let level = 0; level < 30; level++) repeated = [repeated, repeated];
report['repeated'] = await reasonOf(shared.queue('q').add(repeated));

await shared.close();
console.log(JSON.stringify(report));
