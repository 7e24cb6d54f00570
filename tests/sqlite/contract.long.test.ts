import { sqlite } from '@quorate/engines/sqlite';
import { describe } from 'vitest';
import { describeContract } from '../contract/contract.fixture.ts';
import { describeMatrix } from '../contract/matrix/matrix.fixture.ts';
import { type ContractBackend, realEnv } from '../contract/trial.fixture.ts';
import { newPath } from './database.fixture.ts';

const SQLITE: ContractBackend = {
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

describe('SQLite', () => {
  describeContract(SQLITE);
  describeMatrix(SQLITE);
});
