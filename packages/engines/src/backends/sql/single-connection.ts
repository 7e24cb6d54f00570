import { EngineError } from '../../runtime/errors/engine-error.ts';

/** The error for a write without `tx` on a connection that has a transaction open, whose rollback would undo it. */
export const insideTransaction = (server: string, outcome: 'not-applied' | 'unknown' = 'not-applied'): EngineError =>
  new EngineError(
    'refused',
    `${server}: the coordinator's only connection is inside a transaction of the application, whose rollback would undo this write: pass that transaction as tx, or give the coordinator a pool`,
    { reason: 'possibly-transient', outcome },
  );
