import { describe, test } from 'vitest';
import { killRepeatedly, openTogether } from './processes.fixture.ts';

describe('SQLite with several processes', () => {
  test('three open a new file together', () => openTogether(3, 3));
  test('four lose nothing acknowledged when two of them are killed', () => killRepeatedly(2));
});
