// Webhooks for customers: each event goes to the endpoints of its customer, in order and with retries. An endpoint
// that is down holds up no other, and its deliveries can be replayed. It needs no table for deliveries. A sandbox
// skips the retry delays; in production, pass `postgres(pool)` or another backend, and call `fetch()`.
// `node main.mjs` prints:
//
//   acme's shop has 1, 2, 3
//   acme's books are down, and have nothing; the dead letter is invoice 1
//   zenith's shop has 4
//   after a redrive, acme's books have 1, 2, 3
//   after a replay from invoice 2, acme's shop has 1, 2, 3, 2, 3, with 3 different ids

import { sandbox } from 'quorate/testing';

const DAY = 86_400_000;
const box = sandbox();
const shared = box.instance({ onWarning() {} });

// The application's own settings, and the customers' servers.
const endpointsOf = async (customer) => ({ acme: ['acme/shop', 'acme/books'], zenith: ['zenith/shop'] })[customer];
const down = new Set(['acme/books']);
const received = new Map();

async function post(endpoint, id, body) {
  if (down.has(endpoint)) return new Response(null, { status: 503 });
  received.set(endpoint, [...(received.get(endpoint) ?? []), { id, body }]);
  return new Response();
}

const events = shared.stream('billing', { keepMs: 30 * DAY });
const deliveries = shared.queue('webhooks');

// The key keeps the deliveries of an endpoint in order. The id of the event lets its receiver drop repeats.
const deliveryOf = (endpoint, { id, body }) => ({ key: endpoint, data: { endpoint, id, body } });

// The list of endpoints can change between two deliveries of an event, so each job gets an id of its own.
deliveries.on(events, async (event) =>
  (await endpointsOf(event.key)).map((endpoint) => ({ ...deliveryOf(endpoint, event), id: `${event.id} ${endpoint}` })),
);

// The last attempt leaves a dead letter, which holds its endpoint.
deliveries.work(({ data }) => post(data.endpoint, data.id, data.body).then(checked), {
  attemptsMax: 8,
  retryDelayMs: (failures) => 60_000 * 3 ** (failures - 1),
});

function checked(response) {
  if (!response.ok) throw new Error(`the endpoint has responded with ${response.status}`);
}

/** Sends the events of a customer to one endpoint again. */
async function replay(customer, endpoint, after) {
  for await (const event of events.read({ key: customer, after }))
    await deliveries.add(deliveryOf(endpoint, event).data, { key: endpoint });
}

const invoicesAt = (endpoint) =>
  received
    .get(endpoint)
    ?.map(({ body }) => body.invoice)
    .join(', ') ?? 'nothing';

await events.append(['acme', 'acme', 'acme', 'zenith'].map((key, index) => ({ key, body: { invoice: index + 1 } })));
await box.advance(DAY);
const { jobs } = await deliveries.list('dead', { key: 'acme/books' });
console.log(`acme's shop has ${invoicesAt('acme/shop')}`);
console.log(
  `acme's books are down, and have ${invoicesAt('acme/books')}; the dead letter is invoice ${jobs[0].data.body.invoice}`,
);
console.log(`zenith's shop has ${invoicesAt('zenith/shop')}`);

down.clear();
await deliveries.redriveAll({ key: 'acme/books' });
await box.advance(60_000);
console.log(`after a redrive, acme's books have ${invoicesAt('acme/books')}`);

await replay('acme', 'acme/shop', 1);
await box.advance(60_000);
const ids = new Set(received.get('acme/shop').map(({ id }) => id));
console.log(
  `after a replay from invoice 2, acme's shop has ${invoicesAt('acme/shop')}, with ${ids.size} different ids`,
);
await box.close();
