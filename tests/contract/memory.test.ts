import { describeContract } from './contract.fixture.ts';
import { MEMORY } from './trial.fixture.ts';

describeContract(MEMORY);
