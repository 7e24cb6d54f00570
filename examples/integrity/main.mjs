// Read repair of a corrupt replica, and two set reconciliation protocols.
// `node main.mjs` prints:
//
//   read from far: intact data
//   repaired near
//   by ranges: 3 missing, 2 surplus, 3870 bytes
//   rateless: 2 missing, 3 surplus, after 6 symbols

import { SHA256 } from 'quorate/env/node';
import { Instant } from 'quorate/patterns/base';
import {
  CRC32C,
  RangeReconciliation,
  RangeSet,
  RatelessDecoder,
  RatelessEncoder,
  seal,
  sipKey,
  unseal,
  VerifiedRead,
} from 'quorate/patterns/integrity';

const bytes = (text) => new TextEncoder().encode(text);

// A read falls back to an intact replica and repairs the corrupt one.
const copies = new Map([
  ['near', seal(CRC32C, bytes('intact data'))],
  ['far', seal(CRC32C, bytes('intact data'))],
]);
copies.get('near')[4] ^= 1;
const read = new VerifiedRead({
  sources: ['near', 'far'],
  timeoutMs: 100,
  verify: (copy) => unseal(CRC32C, copy) !== undefined,
});
const effects = [];
read.step({ kind: 'start' }, Instant.of(0), effects);
for (let effect = effects.shift(); effect !== undefined; effect = effects.shift()) {
  if (effect.kind === 'read')
    read.step({ kind: 'copy', source: effect.source, bytes: copies.get(effect.source) }, Instant.of(1), effects);
  if (effect.kind === 'done')
    console.log(`read from ${effect.source}: ${new TextDecoder().decode(unseal(CRC32C, effect.bytes))}`);
  if (effect.kind === 'repair') {
    copies.set(effect.source, effect.bytes);
    console.log(`repaired ${effect.source}`);
  }
}

// Find the difference between two sets of about 10,000 items. With range-based reconciliation, both sides learn it.
const items = Array.from({ length: 10_000 }, (_, n) => SHA256.of(bytes(String(n))));
const [left, right] = [new RangeSet(32, SHA256), new RangeSet(32, SHA256)];
for (const item of items.slice(3)) left.add(item);
for (const item of items.slice(0, -2)) right.add(item);
const [asker, answerer] = [
  new RangeReconciliation(left, { digest: SHA256 }),
  new RangeReconciliation(right, { digest: SHA256 }),
];
let sent = 0;
let message = asker.start();
for (let turn = 0; message !== undefined; turn++) {
  sent += message.length;
  message = (turn % 2 === 0 ? answerer : asker).receive(message);
}
console.log(`by ranges: ${asker.missing.length} missing, ${asker.surplus.length} surplus, ${sent} bytes`);

// With rateless reconciliation, the sender streams symbols until the receiver has decoded the difference.
const options = { itemBytes: 32, key: sipKey(bytes('sixteen bytes :)')) };
const [encoder, decoder] = [new RatelessEncoder(options), new RatelessDecoder(options)];
for (const item of items.slice(3)) encoder.add(item);
for (const item of items.slice(0, -2)) decoder.add(item);
while (decoder.receive(encoder.produce(1)) === 'more');
console.log(
  `rateless: ${decoder.missing.length} missing, ${decoder.surplus.length} surplus, after ${decoder.received} symbols`,
);
