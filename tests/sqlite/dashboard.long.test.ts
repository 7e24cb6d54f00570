import { openBackend } from 'quorate/engines';
import { describe } from 'vitest';
import { describeDashboard, QUIET } from '../lab/features/suite.fixture.ts';
import { LACKS_SQLITE, newPath } from './database.fixture.ts';

describe.skipIf(LACKS_SQLITE)('the dashboard on SQLite', () => {
  describeDashboard(() => openBackend(`sqlite:${newPath()}`, QUIET));
});
