import { sqlite } from '@quorate/engines/sqlite';
import { describe } from 'vitest';
import { describeContract } from '../contract/contract.fixture.ts';
import { realEnv } from '../contract/trial.fixture.ts';
import { newPath } from './database.fixture.ts';

describe('SQLite', () =>
  describeContract({
    name: 'SQLite',
    offers: ['event-loop'],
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
  }));
