import { test } from 'vitest';
import { expectOrdersToSurviveACrash } from '../../examples/orders.fixture.ts';
import { newPath } from './database.fixture.ts';

test('the orders example completes its orders across a killed instance on SQLite', () =>
  expectOrdersToSurviveACrash(`sqlite:${newPath()}`));
