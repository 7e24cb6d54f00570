import type { JSX } from 'preact';
import type { ClusterStatus } from '../../../cluster/status.ts';
import { formatExact } from '../../views/format.ts';
import { NODE } from '../calls/calls.ts';
import { formatBytes } from '../status/sizes.ts';

/** Tells the downloads of this page from those of other users, whose failures say nothing about its own. */
const TICKET = crypto.getRandomValues(new Uint32Array(2)).join('-');

/** Offers a backup for download. The browser streams it to disk, because it may not fit into the page's memory. */
export function BackupView({ status: { copy = null } }: { readonly status: ClusterStatus }): JSX.Element {
  const isRunning = copy?.state === 'running';
  const isOwn = copy?.ticket === TICKET;
  const ended = copy?.endedAtMs == null ? '' : ` at ${formatExact(copy.endedAtMs)}`;
  return (
    <section class="card" aria-label="Backup">
      <p class="hint">
        A backup holds the core, the transactional store and, if this node hosts them, the CRDT stores. To start a new
        cluster from it, run <code>quorate restore</code>.
      </p>
      <p>
        <a class="main" href={`${NODE}/backup?ticket=${TICKET}`} download="quorate.backup" aria-disabled={isRunning}>
          Download a backup
        </a>
      </p>
      {copy !== null && (isOwn || copy.state !== 'failed') && (
        <div role="status">
          {isRunning && <progress max={copy.ofBytes} value={copy.sentBytes} aria-label="Progress" />}
          <p class={copy.state === 'failed' ? 'trouble' : undefined}>
            {isRunning && !isOwn && 'Another backup is in progress. '}
            {isRunning && `${formatBytes(copy.sentBytes)} of about ${formatBytes(copy.ofBytes)} sent.`}
            {copy.state === 'done' &&
              `The last backup from this node was completed${ended}, with ${formatBytes(copy.sentBytes)}.`}
            {copy.state === 'failed' && `Your backup failed${ended}: ${copy.problem}.`}
          </p>
        </div>
      )}
    </section>
  );
}
