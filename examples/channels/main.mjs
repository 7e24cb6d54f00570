// Write batching, request pipelining on one connection, and waiting for a quorum of responses.
// `node main.mjs` prints:
//
//   301 records in batches of 1, …; the last is at 300
//   a: value of a? 7
//   b: value of b? 7
//   c: value of c? 7
//   write 1: met, from n1, n3
//   write 2: timed-out, from n2

import { Instant } from 'quorate/patterns/base';
import {
  AnsweringChannel,
  AskingChannel,
  QuorumOf,
  RequestWaitingList,
  SingularUpdateQueue,
} from 'quorate/patterns/channels';

const encode = (text) => new TextEncoder().encode(text);
const decode = (bytes) => new TextDecoder().decode(bytes);

// Records submitted during one write form the next batch, so there is no timer or batch size to tune.
const batches = [];
const log = [];
const queue = new SingularUpdateQueue(async (records) => {
  batches.push(records.length);
  await new Promise((resolve) => setTimeout(resolve, 5));
  return records.map((record) => log.push(record) - 1);
});
const writes = [queue.submit('first')];
for (let turn = 0; turn < 3; turn++) {
  await new Promise((resolve) => setImmediate(resolve));
  for (let i = 0; i < 100; i++) writes.push(queue.submit(`record ${turn}-${i}`));
}
const indexes = await Promise.all(writes);
console.log(`${indexes.length} records in batches of ${batches.join(', ')}; the last is at ${indexes.at(-1)}`);

// Three requests are sent in one chunk. Their responses complete in reverse order but are delivered in request order.
const asking = new AskingChannel();
const answering = new AnsweringChannel();
for (const name of ['a', 'b', 'c']) asking.ask(name, encode(`value of ${name}?`));
const requests = [];
answering.receive(asking.flush(), requests);
for (const effect of requests.reverse())
  if (effect.kind === 'request') answering.answer(effect.request, encode(`${decode(effect.payload)} 7`));
const answers = [];
asking.receive(answering.flush(), answers);
for (const effect of answers) if (effect.kind === 'answered') console.log(`${effect.tag}: ${decode(effect.payload)}`);

// A write succeeds once two of three replicas have acknowledged it.
const waiting = new RequestWaitingList();
const ends = [];
waiting.add(1, QuorumOf.majority(['n1', 'n2', 'n3']), 100, Instant.of(0));
waiting.add(2, QuorumOf.majority(['n1', 'n2', 'n3']), 100, Instant.of(0));
waiting.answer(1, 'n1', true, 'stored', ends);
waiting.answer(1, 'n3', true, 'stored', ends);
waiting.answer(2, 'n2', true, 'stored', ends);
waiting.tick(Instant.of(100), ends);
for (const { id, kind, answers: from } of ends)
  console.log(`write ${id}: ${kind}, from ${from.map((one) => one.from).join(', ')}`);
