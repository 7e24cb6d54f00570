// Digests by size or time: one e-mail per user for up to three comments, at most ten minutes after the first.
// `node main.mjs` prints:
//
//   to ann: 1, 2, 3
//   ten minutes later
//   to ann: 4
//   a day later
//   to ann: 5
import { sandbox } from 'quorate/testing';

const MINUTE = 60_000;
const box = sandbox(); // It skips the waits. In production, use postgres(pool) or redis(client).
const shared = box.instance();

const digests = shared.workflow('digests', async (wf, { userId }) => {
  const items = [await wf.receive('item')];
  const dueMs = wf.now() + 10 * MINUTE;
  while (items.length < 3) {
    const item = await wf.receive('item', { timeoutMs: dueMs - wf.now() });
    if (item === undefined) break;
    items.push(item);
  }
  await wf.step('send', () => console.log(`to ${userId}: ${items.join(', ')}`));
});
digests.work();

// The first comment starts a run. The next run gets those that this one does not take.
const comment = (userId, id) => digests.signal(userId, 'item', id, { startWith: { userId }, dedupeKey: `${id}` });

for (const id of [1, 2, 3, 4]) await comment('ann', id);
await box.advance(MINUTE);
console.log('ten minutes later');
await box.advance(24 * 60 * MINUTE);

console.log('a day later');
await comment('ann', 4); // a repeat, which is ignored
await comment('ann', 5);
await box.advance(11 * MINUTE);

await box.close();
