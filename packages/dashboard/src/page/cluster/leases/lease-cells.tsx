import type { JSX } from 'preact';

/** Formats a lease id in hex, as `etcdctl` shows and expects it. */
export const formatLeaseId = (id: number | string): string => BigInt(id).toString(16);

interface Props {
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
}

/** Shows how much of a lease's time to live remains. */
export function TimeToLive({ remainingSeconds, grantedSeconds }: Props): JSX.Element {
  return (
    <span class="count">
      {remainingSeconds} s of {grantedSeconds} s{' '}
      <progress max={grantedSeconds} value={remainingSeconds} aria-hidden="true" />
    </span>
  );
}
