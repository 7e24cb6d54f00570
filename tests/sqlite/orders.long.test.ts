import { test } from 'vitest';
import { expectOrdersToSurviveACrash } from '../examples/orders.fixture.ts';
import { LACKS_SQLITE, newPath } from './database.fixture.ts';

test.skipIf(LACKS_SQLITE)('the orders example completes its orders across a killed instance on SQLite', () =>
  expectOrdersToSurviveACrash(`sqlite:${newPath()}`),
);
