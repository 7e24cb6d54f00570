import type { ComponentChildren, JSX } from 'preact';

/** Shows the run's seed. The digest is passed as a child, so that only it re-renders as time advances. */
export function RunInfo({
  seed,
  children,
}: {
  readonly seed: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <dl class="run">
      <div>
        <dt>seed</dt>
        <dd>{seed}</dd>
      </div>
      {children}
    </dl>
  );
}

interface DigestProps {
  /** Undefined while it is being computed. */
  readonly digest: string | undefined;
  /** True before the first step, when there is no digest yet. */
  readonly isAtStart: boolean;
  readonly isPlaying: boolean;
}

/** Shows the hash of the run so far. Equal digests mean identical runs. */
export function Digest({ digest = '…', isAtStart, isPlaying }: DigestProps): JSX.Element {
  return (
    <div title="A hash of all events so far. Anyone who opens the link sees the same digest.">
      <dt>digest</dt>
      <dd class="digest" data-digest={isPlaying ? undefined : digest}>
        {isAtStart ? 'none yet' : digest}
      </dd>
    </div>
  );
}
