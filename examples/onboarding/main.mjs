// An onboarding drip that domain events start, resume and cancel. It needs no table of its own. A sandbox skips the
// days; in production, pass `postgres(pool)` or another backend. The mail server is down on day 3.
// `node main.mjs` prints:
//
//   day 0: welcome to ann
//   day 0: welcome to bob
//   day 0: welcome to cat
//   day 1: tips for the project Rockets to ann
//   day 4: reminder to bob
//   day 8: offer to bob
//   ann is completed, bob is completed, cat is cancelled
//   the user from before the trigger has no run

import { sandbox } from 'quorate/testing';

const DAY = 86_400_000;
const box = sandbox();
const shared = box.instance({ onWarning() {} });
const events = shared.stream('users');
const sent = [];
let day = 0;

function sendMail(user, subject) {
  if (day === 3) throw new Error('the mail server is down');
  sent.push(`day ${day}: ${subject} to ${user}`);
}

const publish = (user, body) => events.append([{ key: user, body }]);

await publish('old', { type: 'user.signed_up' });

const onboarding = shared.workflow('onboarding', async (wf) => {
  const send = (subject) => wf.step('send', () => sendMail(wf.id, subject), { attemptsMax: 20 });
  // It also finds a project that was created while an e-mail was being sent.
  const firstProject = (timeoutMs) =>
    wf.waitFor('project', events, { key: wf.id, when: ({ body }) => body.type === 'project.created', timeoutMs });

  await send('welcome');
  for (const [waitMs, subject] of [
    [3 * DAY, 'reminder'],
    [4 * DAY, 'offer'],
  ]) {
    const created = await firstProject(waitMs);
    if (created) return send(`tips for the project ${created.body.name}`);
    await send(subject);
  }
});
onboarding.work();

// The trigger begins here, and leaves out the earlier event. Without `from`, it would also warn of that.
onboarding.on(
  events,
  ({ key, body }) => {
    if (body.type === 'user.signed_up') return { start: key };
    if (body.type === 'user.deleted') return { cancel: key };
  },
  { from: 'latest' },
);

for (const user of ['ann', 'bob', 'cat']) await publish(user, { type: 'user.signed_up' });
await box.advance(DAY / 2);
for (day = 1; day <= 9; day++) {
  if (day === 1) await publish('ann', { type: 'project.created', name: 'Rockets' });
  if (day === 2) await publish('cat', { type: 'user.deleted' });
  // The drip has ended, so this does nothing.
  if (day === 9) await publish('bob', { type: 'user.deleted' });
  await box.advance(DAY / 2);
  // The outage has outlasted the attempts, so an operator continues the failed runs.
  if (day === 4) await onboarding.redriveAll({ state: 'failed' });
  await box.advance(DAY / 2);
}

console.log(sent.toSorted().join('\n'));
const states = ['ann', 'bob', 'cat'].map(async (user) => `${user} is ${(await onboarding.get(user)).state}`);
console.log((await Promise.all(states)).join(', '));
console.log(`the user from before the trigger has ${(await onboarding.get('old')) ? 'a' : 'no'} run`);
await box.close();
