/** The entry point of the two-phase commit experiment's worker, bundled by `tools/lab/bundle-worker.js`. */
import { DRAINED } from '../../worker/drained.ts';
import type { Fault, FromTransferWorker } from './transfer-experiment.ts';
import { runTransfer } from './transfer-run.ts';

const send = (message: FromTransferWorker): void => postMessage(message);

addEventListener('message', ({ data }: MessageEvent<Fault>) => {
  runTransfer(data, DRAINED).then(
    (record) => send({ record }),
    (error: Error) => send({ problem: error.message }),
  );
});
