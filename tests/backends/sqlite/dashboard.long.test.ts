import { openBackend } from 'quorate/engines';
import { describe } from 'vitest';
import { describeDashboard, QUIET } from '../../web-pages/features/suite.fixture.ts';
import { newPath } from './database.fixture.ts';

describe('the dashboard on SQLite', () => {
  describeDashboard(() => openBackend(`sqlite:${newPath()}`, QUIET));
});
