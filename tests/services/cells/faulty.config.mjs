// The configuration of the example, with the fault that FAULT names.
//   kill-at:STEP   SIGKILL when the move has entered that step
//   kill-after:N   SIGKILL after the n-th write to a cell's ownership table
//   hang           `verify` waits for the move to be cancelled
import { once } from 'node:events';
import example from '../../../examples/cells-postgres/cells.config.mjs';

const [fault, when] = (process.env.FAULT ?? '').split(':');
const kill = () => process.kill(process.pid, 'SIGKILL');

const { write } = process.stderr;
process.stderr.write = (...parameters) => {
  if (fault === 'kill-at' && String(parameters[0]).endsWith(`: ${when}\n`)) kill();
  return write.apply(process.stderr, parameters);
};

let writes = 0;
const counted = (store) => ({
  ...store,
  async write(...parameters) {
    const isWritten = await store.write(...parameters);
    if (fault === 'kill-after' && ++writes === Number(when)) kill();
    return isWritten;
  },
});

async function verify(context) {
  if (fault === 'hang' && !context.signal.aborted) await once(context.signal, 'abort');
  return when !== 'rolling-back' && example.hooks.verify(context);
}

export default {
  stores: { a: counted(example.stores.a), b: counted(example.stores.b) },
  hooks: { ...example.hooks, verify },
  ttlMs: 1000,
  graceMs: 20,
  deleteAfterMs: 50,
  pauseMaxMs: 60_000,
};
