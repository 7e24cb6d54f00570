import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sharedData } from '@quorate-private/tools/shared-data';
import { describe, expect, test } from 'vitest';
import { runCheck } from './check.ts';

const { path: shared, isPresent } = sharedData('histories');

describe.skipIf(!isPresent)('the histories with known verdicts', () => {
  test('all get the right verdict within five seconds', async () => {
    const verdicts = JSON.parse(readFileSync(join(shared, 'verdicts.json'), 'utf8')) as Record<string, boolean>;
    const names = readdirSync(shared).filter((name) => name in verdicts);
    const byModel = {
      register: names.filter((name) => name.endsWith('.log')),
      kv: names.filter((name) => name.endsWith('.txt')),
    };
    let milliseconds = 0;
    for (const [model, own] of Object.entries(byModel)) {
      const out: string[] = [];
      const io = { out: (line: string) => out.push(line), err: () => {} };
      const status = await runCheck(
        own.map((name) => join(shared, name)),
        { model },
        io,
      );
      expect(status).toBe(1);
      expect(out.map((line) => !line.includes('not linearizable'))).toEqual(own.map((name) => verdicts[name]));
      milliseconds += out.reduce((sum, line) => sum + Number(/(\d+) ms/.exec(line)?.[1]), 0);
    }
    expect(milliseconds).toBeLessThan(5000);
  });
});
