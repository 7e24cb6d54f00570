import { expect, test } from 'vitest';
import { simCommand } from './sim-command.ts';

/** Returns the error message for a command line that must be rejected. */
async function refusal(line: string): Promise<string> {
  const sim = simCommand();
  const text: string[] = [];
  for (const command of [sim, ...sim.commands])
    command.exitOverride().configureOutput({ writeErr: (part) => text.push(part) });
  await expect(sim.parseAsync(line.split(' '), { from: 'user' })).rejects.toThrow();
  return text.join('').trim();
}

test('rejects options that would have no effect and settings that cannot be measured', async () => {
  expect(await refusal('store --latency 40')).toBe('error: --latency needs --measure');
  expect(await refusal('store --svg a.svg --seeds 1')).toBe('error: --svg needs --measure');
  expect(await refusal('store --sloppy')).toBe('error: --sloppy needs --replicas');
  expect(await refusal('store --measure --replicas 3')).toMatch(/--replicas cannot be used with --measure/);
  expect(await refusal('store --measure 3/4/1')).toMatch(/3\/4\/1/);
  expect(await refusal('store --measure 5/1/1 --nodes 3')).toMatch(/pass --nodes 5, or a smaller N/);
  expect(await refusal('store --measure --faults rain')).toMatch(/unknown fault "rain" for --measure/);
});
