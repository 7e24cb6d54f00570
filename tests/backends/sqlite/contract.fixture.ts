import { sqlite } from '@quorate/engines/sqlite';
import { type ContractBackend, realEnv } from '../../contract/trial.fixture.ts';
import { newPath } from './database.fixture.ts';

export const SQLITE: ContractBackend = {
  name: 'SQLite',
  offers: ['event-loop', 'synchronous-transactions'],
  async run(_needs, check) {
    const path = newPath();
    await using prepared = sqlite(path);
    await prepared.prepare();
    await check({
      env: realEnv,
      connect() {
        const { backend } = sqlite(path);
        return { backend, close: async () => backend.disconnect?.() };
      },
    });
  },
};
