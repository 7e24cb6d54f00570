// Subscription billing: each subscription is one run, which holds all its state. It charges once a month, retries a
// declined card, and accepts changes of plan as requests.
// `node main.mjs` prints:
//
//   the pro plan begins on 2030-02-28
//   after a declined card: pro, paid until 2030-03-31
//   after an outage of the payment service: 1 redriven
//   the subscription has ended, after charges of 10 and 30 and 30
import { sandbox } from 'quorate/testing';

const DAY = 86_400_000;
const PRICES = { basic: 10, pro: 30, none: 0 };

// It skips the months. In production, use postgres(pool) or redis(client).
await using box = sandbox({ now: new Date('2030-01-31T12:00Z') });
const shared = box.instance({ onWarning() {} });

const charges = new Map(); // stands in for a payment service
let isDeclined = false;
let isDown = false;
function charge(amount, idempotencyKey) {
  if (isDown) throw new Error('the payment service is down');
  if (!isDeclined) charges.set(idempotencyKey, amount);
  return !isDeclined;
}

/** In a shorter month, returns its last day. */
function addMonths(time, months) {
  const start = Temporal.Instant.fromEpochMilliseconds(time).toZonedDateTimeISO('UTC');
  return new Date(start.add({ months }).epochMilliseconds);
}

async function bill(wf, { plan, month, since = wf.now() }) {
  const renewal = addMonths(since, month + 1);
  let nextPlan = plan;

  async function acceptChangesUntil(time) {
    for (;;) {
      const change = await wf.race([wf.request('change plan'), wf.sleepUntil('wait', time)]);
      if (!change) return;
      if (Object.hasOwn(PRICES, change.value)) {
        nextPlan = change.value;
        await change.reply(renewal);
      } else await change.reject(new Error('there is no such plan'));
    }
  }

  // Each month and each try has its own key, and the attempts of one try share theirs. A charge that times out is
  // therefore repeated safely.
  for (let tries = 1; !(await wf.step('charge', ({ key }) => charge(PRICES[plan], key))); tries++) {
    if (tries === 4) return 'unpaid';
    await acceptChangesUntil(wf.now() + 3 * DAY);
  }
  wf.progress({ plan, paidUntil: renewal });
  await acceptChangesUntil(renewal);
  return nextPlan === 'none' ? 'ended' : wf.restart({ plan: nextPlan, month: month + 1, since });
}

// An outage of the payment service must not end a subscription.
const subscriptions = shared.workflow('subscriptions', bill, { attemptsMax: 20, whenFailed: 'stuck' });
subscriptions.work({ pollMs: 3_600_000 }); // The long interval only speeds up this example.

const dayOf = (date) => date.toISOString().slice(0, 10);

await subscriptions.start('ann', { plan: 'basic', month: 0 });
await box.advance(10 * DAY);
console.log(`the pro plan begins on ${dayOf(await subscriptions.request('ann', 'change plan', 'pro'))}`);

isDeclined = true;
await box.advance(23 * DAY);
isDeclined = false;
await box.advance(7 * DAY);
const { progress } = await subscriptions.get('ann');
console.log(`after a declined card: ${progress.plan}, paid until ${dayOf(progress.paidUntil)}`);

isDown = true;
await box.advance(21 * DAY);
isDown = false;
console.log(`after an outage of the payment service: ${await subscriptions.redriveAll()} redriven`);

await subscriptions.request('ann', 'change plan', 'none');
await box.advance(30 * DAY);
const result = await subscriptions.result('ann');
console.log(`the subscription has ${result}, after charges of ${[...charges.values()].join(' and ')}`);
