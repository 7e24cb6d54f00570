/**
 * Runs the commands of the manual's pages on TLS and users, on machines set up by the deployment page. See
 * `machines.ts`.
 */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Machines } from './machines.ts';
import { type Block, blocksOf } from './pages.ts';

const page = (name: string): readonly Block[] =>
  blocksOf(fileURLToPath(new URL(`../../../docs/cluster/${name}`, import.meta.url)));

describe.skipIf(process.platform !== 'linux')('enabling TLS and then authentication on a running cluster', () => {
  const machines = new Machines();
  afterAll(() => machines[Symbol.asyncDispose]());
  Object.assign(machines.settings, { QUORATE_ELECTION_TIMEOUT_MS: '1000', QUORATE_HEARTBEAT_INTERVAL_MS: '100' });
  const security = page('security.md');
  const users = security.filter(({ heading }) => heading === 'Enable authentication');
  const blocks = security.filter((block) => !users.includes(block));

  beforeAll(async () => {
    const settingUp = page('deployment.md').filter(({ heading }) => heading === 'systemd');
    for (const block of settingUp.filter(({ file }) => file !== undefined)) {
      for (const [at, machine] of ['a', 'b', 'c'].entries()) {
        const text = block.text
          .replace('"name": "a"', `"name": "${machine}"`)
          .replace('"host": "10.0.0.1"', `"host": "10.0.0.${at + 1}"`);
        await machines.carryOut({ ...block, text, machines: [machine] });
      }
    }
    for (const block of settingUp.filter(({ file }) => file === undefined)) await machines.carryOut(block);
  });

  test.each(blocks.map((block) => [block.place.split('/').at(-1), block] as const))('%s', async (_, block) => {
    await machines.carryOut(block);
  });

  test('no data was lost while enabling TLS', async () => {
    const { said } = await machines.shell('c', 'quorate get greeting');
    expect(said).toBe('greeting\thello\n');
  });

  test.each(users.map((block) => [block.place.split('/').at(-1), block] as const))('%s', async (_, block) => {
    await machines.carryOut(block);
  });
});
