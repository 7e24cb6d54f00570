import type { JSX } from 'preact';
import { NODE } from '../calls/calls.ts';
import type { ClusterStatus } from '../cluster/answers.ts';
import { inBytes } from '../cluster/sizes.ts';

/** A file with everything that the cluster keeps. The browser writes it as it comes: it may be larger than the page has room for. */
export function CopyView({ status: { copy } }: { readonly status: ClusterStatus }): JSX.Element {
  const isRunning = copy?.state === 'running';
  return (
    <section class="card copy-view" aria-label="Copy">
      <p class="hint">
        A copy is a file with all keys, their history and the leases, as of now. A new cluster can begin with it:{' '}
        <code>quorate snapshot restore</code>.
      </p>
      <p>
        <a class="button" href={`${NODE}/copy`} download="quorate.snapshot" aria-disabled={isRunning}>
          Save a copy
        </a>
      </p>
      {copy !== null && (
        <div role="status">
          {isRunning && <progress max={copy.ofBytes} value={copy.sentBytes} aria-label="Progress" />}
          <p class={copy.state === 'failed' ? 'trouble' : undefined}>
            {copy.state === 'running' && `${inBytes(copy.sentBytes)} sent, of at most about ${inBytes(copy.ofBytes)}.`}
            {copy.state === 'done' && `The last copy is whole: ${inBytes(copy.sentBytes)}.`}
            {copy.state === 'failed' && `The last copy is of no use: ${copy.problem}.`}
          </p>
        </div>
      )}
    </section>
  );
}
