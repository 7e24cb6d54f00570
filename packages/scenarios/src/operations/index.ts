export { OperationsRun, type OperationsSeedOptions, type OperationsSeedResult } from './operations-run.ts';
export { PROCEDURES, type Procedure } from './operator.ts';
