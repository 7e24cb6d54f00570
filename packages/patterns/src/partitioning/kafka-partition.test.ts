import { describe, expect, test } from 'vitest';
import { kafkaHash, kafkaPartitionOf } from './index.ts';

describe('the partition of a key in Kafka', () => {
  test.each([
    // From Kafka's `UtilsTest.testMurmur2`, which lists signed values.
    ['21', -973932308],
    ['foobar', -790332482],
    ['a-little-bit-long-string', -985981536],
    ['a-little-bit-longer-string', -1486304829],
    ['lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8', -58897971],
    ['abc', 479470107],
    // From librdkafka's `rdmurmur2.c`: one for each key length modulo 4.
    ['kafka', 0xd067cf64],
    ['giberish123456789', 0x8f552b0c],
    ['1234', 0x9fc97b14],
    ['234', 0xe7c009ca],
    ['34', 0x873930da],
    ['4', 0x5a4b5ca1],
    ['', 0x106e08d9],
  ])('%s has the hash of the Java client', (key, hash) => {
    expect(kafkaHash(key)).toBe(hash & 0x7fffffff);
    expect(kafkaHash(new TextEncoder().encode(key))).toBe(hash & 0x7fffffff);
  });

  test('clears the sign bit before the modulo, which matters for three partitions', () => {
    expect([3, 4, 50].map((count) => kafkaPartitionOf('foobar', count))).toEqual([0, 2, 16]);
  });

  test('hashes a string as UTF-8 and a number as its string form', () => {
    expect(kafkaHash('ü漢🎈')).toBe(kafkaHash(new TextEncoder().encode('ü漢🎈')));
    expect(kafkaPartitionOf(21 as never, 12)).toBe(kafkaPartitionOf('21', 12));
  });

  test('rejects a topic without partitions', () => {
    expect(() => kafkaPartitionOf('a', 0)).toThrow('a topic must have 1 partition or more, got 0');
  });
});
