import { describe, expect, test } from 'vitest';
import { aimedShape } from './scenario.ts';
import { formatScenario, type LaidOut, readScenario } from './scenario-file.ts';
import { drawShape } from './shape.ts';

const LAID_OUT: LaidOut = {
  nodes: 5,
  seconds: 3,
  families: ['kill'],
  scenario: {
    shape: { clients: 1, changesMembers: false },
    raft: { preVote: false, reads: 'lease', snapshotEntries: 20 },
    profile: { turnMs: 0.05, quality: { latency: { minMs: 1, meanMs: 2 } } },
  },
  faults: [{ kind: 'kill', atMs: 400, forMs: 20, nodes: ['@leader'] }],
};

describe('a scenario file', () => {
  test('round-trips through formatScenario and readScenario', () => {
    expect(readScenario(JSON.parse(formatScenario(LAID_OUT)))).toEqual(LAID_OUT);
  });

  test('may omit every field', () => {
    expect(readScenario({})).toEqual({});
  });

  test('may set some operation weights and leave the rest to the seed', () => {
    const { scenario } = readScenario({ scenario: { shape: { weights: { put: 7 } } } });
    const drawn = drawShape('1', 3);
    expect(aimedShape(drawn, scenario!).weights).toEqual({ ...drawn.weights, put: 7 });
  });

  test.each([
    ['[]', 'the file: expected an object'],
    ['{"seed": "1"}', 'the file has the unknown field seed; valid fields: nodes, seconds, families, scenario, faults'],
    ['{"nodes": 0}', 'nodes: expected an integer from 1 to 9, got 0'],
    ['{"seconds": 1.5}', 'seconds: expected an integer'],
    ['{"families": ["fire"]}', 'families[0] is "fire"; valid values: partition,'],
    ['{"families": "kill"}', 'families: expected an array'],
    ['{"scenario": {"shape": {"clients": "two"}}}', 'scenario.shape.clients: expected a number, got "two"'],
    ['{"scenario": {"shape": {"raft": {}}}}', 'scenario.shape has the unknown field raft'],
    ['{"scenario": {"shape": {"weights": {"push": 1}}}}', 'scenario.shape.weights has the unknown field push'],
    ['{"scenario": {"raft": {"reads": "fast"}}}', 'scenario.raft.reads is "fast"; valid values: index, lease'],
    ['{"scenario": {"raft": {"prevote": true}}}', 'scenario.raft has the unknown field prevote'],
    ['{"scenario": {"profile": {"seed": "1"}}}', 'scenario.profile has the unknown field seed'],
    ['{"faults": [{"kind": "kill"}]}', 'faults: line 1 is not a valid fault'],
  ])('is rejected if it contains %s', (text, why) => {
    expect(() => readScenario(JSON.parse(text))).toThrow(RangeError);
    expect(() => readScenario(JSON.parse(text))).toThrow(why);
  });
});
