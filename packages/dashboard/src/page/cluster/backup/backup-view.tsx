import type { JSX } from 'preact';
import type { ClusterStatus } from '../../../cluster/status.ts';
import { NODE } from '../calls/calls.ts';
import { formatBytes } from '../status/sizes.ts';

/** Offers a backup for download. The browser streams it to disk, because it may not fit into the page's memory. */
export function BackupView({ status: { copy = null } }: { readonly status: ClusterStatus }): JSX.Element {
  const isRunning = copy?.state === 'running';
  return (
    <section class="card" aria-label="Backup">
      <p class="hint">
        A backup holds the core, the transactional store and, if this node hosts them, the CRDT stores. To start a new
        cluster from it, run <code>quorate restore</code>.
      </p>
      <p>
        <a class="main" href={`${NODE}/backup`} download="quorate.backup" aria-disabled={isRunning}>
          Download a backup
        </a>
      </p>
      {copy !== null && (
        <div role="status">
          {isRunning && <progress max={copy.ofBytes} value={copy.sentBytes} aria-label="Progress" />}
          <p class={copy.state === 'failed' ? 'trouble' : undefined}>
            {copy.state === 'running' && `${formatBytes(copy.sentBytes)} of about ${formatBytes(copy.ofBytes)} sent.`}
            {copy.state === 'done' && `The last backup is complete: ${formatBytes(copy.sentBytes)}.`}
            {copy.state === 'failed' && `The last backup failed: ${copy.problem}.`}
          </p>
        </div>
      )}
    </section>
  );
}
