import { describe, expect, test } from 'vitest';
import { DEFAULT_LINK, formatLink, type LabLink, readLink } from './lab-link.ts';

const LINK: LabLink = {
  seed: '0x1f',
  nodes: 3,
  seconds: 5,
  families: ['kill', 'partition'],
  without: [0, 4],
  interventions: [
    { atMs: 1200, kind: 'kill', node: 'n1' },
    { atMs: 4000, kind: 'start', node: 'n1' },
  ],
  atMs: 3100,
};

describe('a link', () => {
  test('encodes a run and a time in readable form', () => {
    const text = 'seed=0x1f&nodes=3&seconds=5&faults=kill,partition&without=0,4&do=kill.n1@1200,start.n1@4000&at=3100';
    expect(formatLink(LINK)).toBe(text);
    expect(readLink(`#${text}`)).toEqual(LINK);
  });

  test('omits default values', () => {
    expect(readLink('')).toEqual(DEFAULT_LINK);
    expect(formatLink(DEFAULT_LINK)).toBe('seed=1&nodes=5');
  });

  test.each(['all', 'none'])('abbreviates the fault families as %s', (faults) => {
    const text = `seed=1&nodes=3&faults=${faults}`;
    expect(formatLink(readLink(text))).toBe(text);
  });

  test.each(['without-rule', 'with-rule'])('round-trips the field %s', (field) => {
    const text = `seed=1&nodes=3&${field}=vote-twice`;
    expect(formatLink(readLink(text))).toBe(text);
  });

  test('sorts interventions by time', () => {
    const { interventions } = readLink('do=start.n1@300,kill.n1@200');
    expect(interventions.map(({ kind }) => kind)).toEqual(['kill', 'start']);
  });

  test.each([
    ['seed=abc', 'seed must be a whole number, but is "abc"'],
    ['nodes=100', 'nodes must be a whole number from 1 to 9, but is "100"'],
    ['nodes=', 'nodes must be a whole number from 1 to 9, but is ""'],
    ['seconds=0.5', 'seconds must be a whole number from 1 to 3600'],
    ['faults=rain', 'faults has no family "rain"'],
    ['do=kill.n6@1', 'do has "kill.n6@1"; expected something like kill.n1@1200'],
    ['do=kick.n1@1', 'do has "kick.n1@1"'],
    ['without-rule=golden', 'without-rule must be one of vote-twice, '],
    ['without=rain', 'without must be a list of fault indexes such as 0,4, but is "rain"'],
    ['at=yesterday', 'at must be a number of milliseconds, but is "yesterday"'],
    ['sede=1', 'sede is not a known field'],
  ])('%s is rejected with a reason', (text, reason) => {
    expect(() => readLink(text)).toThrow(`invalid lab link: ${reason}`);
  });
});

test('a node that does not exist is refused, however it is spelt', () => {
  for (const node of ['n0', 'n01', 'n6']) expect(() => readLink(`do=kill.${node}@1200`)).toThrow(`kill.${node}@1200`);
});
