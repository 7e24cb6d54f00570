import { describe, expect, test } from 'vitest';
import { parseScenario } from './parse-scenario.ts';

describe('a scenario file', () => {
  test('reports invalid JSON with its position', () => {
    expect(() => parseScenario('nodes: 3')).toThrow(SyntaxError);
    expect(() => parseScenario('{\n  "nodes": three\n}')).toThrow('line 2, column 12: expected a value');
  });

  test('may have comments and trailing commas', () => {
    expect(parseScenario('{ // small\n "nodes": 3, }')).toEqual({ nodes: 3 });
  });
});
