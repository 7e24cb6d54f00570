import type { ComponentChildren, JSX } from 'preact';

/** Which run is looked at. Its digest goes inside: that is drawn again as time goes by. */
export function RunFacts({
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
  /** Undefined while it is computed. */
  readonly digest: string | undefined;
  /** No step has been taken yet, so there is none to wait for. */
  readonly isAtStart: boolean;
  readonly isPlaying: boolean;
}

/** Equal for everybody who sees the same. */
export function Digest({ digest = '…', isAtStart, isPlaying }: DigestProps): JSX.Element {
  return (
    <div title="Stands for everything that has happened until now. Whoever opens the link sees the same digits.">
      <dt>digest</dt>
      <dd class="digest" data-digest={isPlaying ? undefined : digest}>
        {isAtStart ? 'none yet' : digest}
      </dd>
    </div>
  );
}
