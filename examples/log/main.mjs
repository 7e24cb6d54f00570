// A segmented log with lookup by offset and time, retention by age, and compaction to the last value of each key.
// `node main.mjs` prints:
//
//   written:   offsets 0 to 561, 562 records, 8 segments, 14841 bytes
//   at 30 s:   offset 292, 30 km
//   compacted: offsets 0 to 561, 43 records, 8 segments, 1159 bytes; 100 % was dirty, up to offset 529
//   the tombstone of lorry 3 is still there
//   eleven seconds later, because of its horizon, it is gone
//   retention deletes 0 segments while a reader holds offset 300,
//   and 1 once it is released: offsets 529 to 561, 33 records, 1 segments, 891 bytes

import { WallTime } from 'quorate/patterns/base';
import { MemoryLog } from 'quorate/patterns/log';

const at = WallTime.of;
const log = new MemoryLog({
  index: { intervalBytes: 256 },
  roll: { segmentBytesMax: 2_000 },
  retention: { retentionMs: 60_000 },
  compaction: { dirtyRatioMin: 0.5, tombstoneMs: 10_000 },
});
const shown = () =>
  `offsets ${log.startOffset} to ${log.endOffset - 1}, ${log.read(0, 1e6).length} records, ${log.segments.length} segments, ` +
  `${log.segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)} bytes`;

// Ten lorries report their position every second. Lorry 3 is deleted after 20 seconds.
for (let second = 0; second < 60; second++) {
  for (let lorry = 0; lorry < 10; lorry++) {
    const key = `lorry-${lorry}`;
    const value = lorry === 3 && second > 20 ? undefined : new TextEncoder().encode(`${second} km`);
    if (value === undefined && second > 21) continue;
    log.append({ key, value, timestamp: at(second * 1_000 + lorry) }, at(second * 1_000 + lorry));
  }
}
log.advance(log.endOffset);
console.log(`written:   ${shown()}`);

const from = log.offsetAt(at(30_000)) ?? 0;
console.log(`at 30 s:   offset ${from}, ${new TextDecoder().decode(log.read(from, 1)[0]?.value)}`);

const first = log.compact(at(61_000));
console.log(`compacted: ${shown()}; ${Math.round(first.dirtyRatio * 100)} % was dirty, up to offset ${first.to}`);
const deleted = () => (log.read(0, 1e6).some(({ value }) => value === undefined) ? 'still there' : 'gone');
console.log(`the tombstone of lorry 3 is ${deleted()}`);
console.log(`eleven seconds later, because of its ${log.compact(at(72_000)).why}, it is ${deleted()}`);

// A slow reader can prevent retention from deleting the records it still needs.
log.hold(300);
console.log(`retention deletes ${log.retain(at(200_000)).length} segments while a reader holds offset 300,`);
log.hold(Number.POSITIVE_INFINITY);
console.log(`and ${log.retain(at(200_000)).length} once it is released: ${shown()}`);
