import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';

test('one name with two different loaders causes a warning, but closures of one loader do not', () =>
  simulated(async (_shared, env, backend) => {
    const codes: string[] = [];
    const shared = new Coordinator(backend, env, undefined, { onWarning: ({ code }) => codes.push(code) });
    for (const tenant of ['a', 'b']) shared.cache('rows', (key) => tenant + key, { freshMs: 1000 });
    expect(codes).toEqual([]);
    for (const _ of [1, 2]) shared.cache('rows', () => 'product', { freshMs: 1000 });
    expect(codes).toEqual(['QUORATE_CACHE']);
    await shared.close();
  }));
