import type { JSX } from 'preact';
import type { ViewProps } from './view-state.ts';

/** Offers to reduce a failing run to the faults that are needed to reproduce its violation. */
export function MinimiseButton({ player }: Pick<ViewProps, 'player'>): JSX.Element | null {
  void player.version.value;
  const { minimiser, recording } = player;
  const search = minimiser.search.value;
  if (search.kind === 'busy') {
    const { runs = 0, left, of } = search.fewer ?? {};
    return (
      <p class="fewer">
        <span role="status">
          {left === undefined ? 'Rerunning…' : `${left} of ${of} faults are left after ${runs} runs.`}
        </span>{' '}
        <button type="button" onClick={() => minimiser.stop()}>
          Stop
        </button>
      </p>
    );
  }
  if (recording.violations.length === 0 || recording.faults.filter(({ phase }) => phase === 'begins').length < 2)
    return null;
  const find = (): void => minimiser.start(player.link.value, (without) => player.skipFaults(without));
  return (
    <p class="fewer">
      <button type="button" onClick={find}>
        Minimise the faults
      </button>
      {search.kind === 'failed' && <span role="alert"> {search.problem}</span>}
    </p>
  );
}
