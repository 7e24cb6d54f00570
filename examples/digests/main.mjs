// Digests by size or time: one e-mail per user for up to three comments, at most ten minutes after the first.
// `node main.mjs` prints:
//
//   to ann: 1, 2, 3
//   ten minutes later
//   to ann: 4
//   a day later
//   to ann: 5
//   the mail server is down for ten minutes
//   to ann: 6, 7, 8
//   the mail server is down for a day
//   problem: 1 failed run with waiting signals
//   to ann: 9
//   to ann: 10
import { sandbox } from 'quorate/testing';

const MINUTE = 60_000;
const box = sandbox(); // It skips the waits. In production, use postgres(pool) or redis(client).
const shared = box.instance({ onWarning() {} });

let isDown = false;
function sendMail(userId, items) {
  if (isDown) throw new Error('the mail server is down');
  console.log(`to ${userId}: ${items.join(', ')}`);
}

const digests = shared.workflow('digests', async (wf, { userId }) => {
  const items = [await wf.receive('item')];
  const dueMs = wf.now() + 10 * MINUTE;
  while (items.length < 3) {
    const item = await wf.receive('item', { timeoutMs: dueMs - wf.now() });
    if (item === undefined) break;
    items.push(item);
  }
  await wf.step('send', () => sendMail(userId, items), { attemptsMax: 20 }); // about an hour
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

console.log('the mail server is down for ten minutes');
isDown = true;
for (const id of [6, 7, 8]) await comment('ann', id);
await box.advance(10 * MINUTE);
isDown = false;
await box.advance(10 * MINUTE);

// The run fails, and keeps its items. Later comments wait for it.
console.log('the mail server is down for a day');
isDown = true;
await comment('ann', 9);
await box.advance(24 * 60 * MINUTE);
await comment('ann', 10);
isDown = false;
for (const { kind, message } of await shared.admin.problems()) if (kind === 'stuck') console.log(`problem: ${message}`);
await digests.redriveAll({ state: 'failed' });
await box.advance(11 * MINUTE);

await box.close();
