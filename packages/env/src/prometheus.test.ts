import { expect, test } from 'vitest';
import { formatMetrics } from './prometheus.ts';

test('help, labels and numbers follow the Prometheus text format', () => {
  const samples = [
    { labels: { path: 'C:\\data', said: '"no"\n' }, value: Number.POSITIVE_INFINITY },
    { labels: {}, value: Number.NaN },
    { value: -1.5 },
  ];
  expect(formatMetrics([{ name: 'a', help: 'a \\ and\nmore "words"', type: 'gauge', samples }])).toBe(
    [
      '# HELP a a \\\\ and\\nmore "words"',
      '# TYPE a gauge',
      'a{path="C:\\\\data",said="\\"no\\"\\n"} +Inf',
      'a NaN',
      'a -1.5',
      '',
    ].join('\n'),
  );
});

test('families with the same name are merged', () => {
  const queue = (shard: string) =>
    ({ name: 'queue', help: 'Waiting.', type: 'gauge', samples: [{ labels: { shard }, value: 1 }] }) as const;
  const other = { name: 'other', help: 'Else.', type: 'counter', samples: [{ value: 2 }] } as const;
  expect(formatMetrics([queue('a'), other, queue('b')]).split('\n')).toEqual([
    '# HELP queue Waiting.',
    '# TYPE queue gauge',
    'queue{shard="a"} 1',
    'queue{shard="b"} 1',
    '# HELP other Else.',
    '# TYPE other counter',
    'other 2',
    '',
  ]);
});

test('invalid metric and label names are rejected', () => {
  const family = (name: string, label: string) =>
    ({ name, help: '', type: 'gauge', samples: [{ labels: { [label]: 'x' }, value: 1 }] }) as const;
  expect(() => formatMetrics([family('queue-length', 'shard')])).toThrow(/"queue-length"/);
  expect(() => formatMetrics([family('queue', 'shard:id')])).toThrow(/queue: the label "shard:id"/);
});
