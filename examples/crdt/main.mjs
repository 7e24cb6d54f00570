// Two devices edit a shopping list, a note and counters while offline. Merging their CRDTs gives both the same state.
// `node main.mjs` prints:
//
//   the list: milk, tea
//   the note: Buy: pears apples .
//   one change takes 26 bytes, the note 60
//   likes since the post was removed: 1
//   the southern shop may sell 1; two at once: no

import { boundedCounter, decodeCrdt, embedded, encodeCrdt, gCounter, orMap, orSet, text } from 'quorate/patterns/crdt';

// An observed-remove set: an add wins over a concurrent remove.
let phone = orSet.merge(orSet.empty, orSet.add(orSet.empty, 'milk', 'phone~1'));
let laptop = orSet.merge(orSet.empty, phone);
phone = orSet.merge(phone, orSet.remove(phone, 'milk'));
laptop = orSet.merge(laptop, orSet.add(laptop, 'milk', 'laptop~1'));
laptop = orSet.merge(laptop, orSet.add(laptop, 'tea', 'laptop~1'));
console.log(`the list: ${orSet.value(orSet.merge(phone, laptop)).sort().join(', ')}`);

// Text: concurrent insertions at the same position are not interleaved.
let note = text.merge(text.empty, text.insert(text.empty, 0, 'Buy: .', 'phone~1'));
const onPhone = text.insert(note, 5, 'apples ', 'phone~1');
const onLaptop = text.insert(note, 5, 'pears ', 'laptop~1');
note = text.merge(text.merge(note, onLaptop), onPhone);
console.log(`the note: ${text.value(note)}`);
console.log(`one change takes ${encodeCrdt(text, onPhone).length} bytes, the note ${encodeCrdt(text, note).length}`);

// A map of counters. A counter that is removed starts again from zero.
const likes = embedded(gCounter);
const posts = orMap(likes);
const like = (state, actor) =>
  posts.update(state, 'post', (post) => likes.update(post, actor, (count) => gCounter.increment(count, actor)));
let here = posts.merge(posts.empty, like(posts.empty, 'phone~1'));
here = posts.merge(here, posts.remove(here, 'post'));
here = posts.merge(here, decodeCrdt(posts, encodeCrdt(posts, like(here, 'laptop~1'))));
const found = posts.get(here, 'post');
console.log(`likes since the post was removed: ${found === undefined ? 0 : gCounter.value(likes.inner(found))}`);

// A bounded counter: two shops sell from one stock without coordination, and never oversell.
let stock = boundedCounter.merge(boundedCounter.empty, boundedCounter.increment(boundedCounter.empty, 'north', 3));
stock = boundedCounter.merge(stock, boundedCounter.transfer(stock, 'north', 'south', 1) ?? boundedCounter.empty);
const sold = boundedCounter.decrement(stock, 'south', 2);
console.log(
  `the southern shop may sell ${boundedCounter.rights(stock, 'south')}; two at once: ${sold === undefined ? 'no' : 'yes'}`,
);
