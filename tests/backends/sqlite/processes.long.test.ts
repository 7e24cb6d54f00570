import { describe, test } from 'vitest';
import { killRepeatedly, openTogether } from './processes.fixture.ts';

describe('SQLite with several processes', () => {
  test('sixteen open a new file together', () => openTogether(16, 20));
  test('four lose nothing acknowledged under repeated kill -9', () => killRepeatedly(40));
});
