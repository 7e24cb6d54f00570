import { describe } from 'vitest';
import { describeContract } from '../../contract/contract.fixture.ts';
import { describeMatrix } from '../../contract/matrix/matrix.fixture.ts';
import { SQLITE } from './contract.fixture.ts';

describe('SQLite', () => {
  describeContract(SQLITE);
  describeMatrix(SQLITE);
});
