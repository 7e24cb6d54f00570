import { expect, onTestFinished, test, vi } from 'vitest';
import { type DataFlags, dataCommand, withData } from './with-data.ts';

test('a command for data ports does not try the local defaults while QUORATE_ENDPOINTS names another cluster', async () => {
  vi.stubEnv('QUORATE_ENDPOINTS', '127.0.0.1:1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const flags = dataCommand('members', '').parse([], { from: 'user' }).opts<DataFlags>();
  await expect(withData(flags, async () => {})).rejects.toThrow('QUORATE_DATA_ENDPOINTS');
});
