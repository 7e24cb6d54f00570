import { Instant } from '@quorate/patterns/base';
import { IdempotencyKeys } from '@quorate/patterns/transactions';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import type { InstantExperiment } from '../../experiment.ts';

const CUSTOMERS = 1000;

/** Each customer retries one payment until it gets a response. Counts the charges with and without idempotency keys. */
function pay(lost: number): { readonly booked: number; readonly bookedOnce: number; readonly twice: number } {
  const random = new SeededStream(parseSeed('13'), 'network');
  const keys = new IdempotencyKeys<string>();
  let [booked, bookedOnce, twice] = [0, 0, 0];
  for (let customer = 0; customer < CUSTOMERS; customer++) {
    let arrived = 0;
    for (let hasAnswer = false; !hasAnswer;) {
      if (random.chance(lost)) continue;
      arrived += 1;
      const verdict = keys.receive(`payment-${customer}`, '5.00', Instant.of(customer));
      if (verdict.kind === 'new') {
        bookedOnce += 1;
        keys.record(`payment-${customer}`, verdict.ticket, 'paid', Instant.of(customer));
      }
      hasAnswer = !random.chance(lost);
    }
    booked += arrived;
    if (arrived > 1) twice += 1;
  }
  return { booked, bookedOnce, twice };
}

export const experiment: InstantExperiment = {
  kind: 'trial',
  situation:
    'A thousand customers each pay 5 euros by phone. One message in twenty is lost: either the payment request or its response. The phone cannot tell which. If it gets no response, it retries the payment.',
  question: {
    text: 'How many customers pay more than once?',
    answers: ['None', 'About 50', 'About 500'],
  },
  controls: [
    { kind: 'range', label: 'Lost messages', min: 0, max: 30, step: 1, start: 5, text: (value) => `${value} %` },
  ],
  hint: 'How reliable must the network be for nobody to pay twice?',
  run(percent) {
    const { booked, bookedOnce, twice } = pay(percent! / 100);
    return {
      summary: `${twice} of ${CUSTOMERS} customers pay more than once. With idempotency keys the bank books ${bookedOnce} payments instead of ${booked}.`,
      figures: [
        [`${twice}`, 'customers pay more than once'],
        [`${bookedOnce - CUSTOMERS}`, 'with idempotency keys'],
      ],
      answer: twice === 0 ? 0 : twice < 200 ? 1 : 2,
      picture: {
        kind: 'bars',
        bars: [
          { name: 'booked without keys', amount: booked, text: booked.toLocaleString('en'), look: 'bad' },
          {
            name: 'booked with idempotency keys',
            amount: bookedOnce,
            text: bookedOnce.toLocaleString('en'),
            look: 'good',
          },
        ],
      },
    };
  },
  why: 'No network is reliable enough, because a lost response looks the same as a lost request. So the phone gives each payment a unique idempotency key, and sends the same key with every retry. The bank stores its response under that key, and books the payment only once.',
  sources: [{ name: 'IdempotencyKeys', path: 'packages/patterns/src/transactions/idempotency-keys.ts' }],
};
