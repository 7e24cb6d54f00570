/** The runs of a job, for those who look on. */
import { Operation, type OperationCall } from '../../runtime/tracing/operation.ts';

type Run = OperationCall<'job.run'>;

const RUN = new Operation('job.run');

/** `isInterrupted` is asked when it rejects: work that was told to stop may do so with any error. */
export function observed(run: Run, work: () => Promise<unknown>, isInterrupted: () => boolean): Promise<unknown> {
  if (!RUN.isObserved) return work();
  return RUN.trace(run, () =>
    work().catch((error: unknown) => {
      run.isInterrupted = isInterrupted();
      throw error;
    }),
  );
}

/** Of one whose end nobody has seen. */
export function observeFailure(run: Run, error: Error): void {
  if (RUN.isObserved) RUN.begin(run)(error);
}
