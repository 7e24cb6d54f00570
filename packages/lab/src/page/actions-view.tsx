import { INTERVENTIONS, type Intervention } from '@quorate/scenarios/core';
import { describeFault } from '@quorate/sim/nemesis';
import type { JSX } from 'preact';
import { MinimiseButton } from './minimise-button.tsx';
import { SeekButton } from './seek-button.tsx';
import type { ViewProps } from './view-state.ts';

export const WORDS: Readonly<Record<Intervention['kind'], string>> = {
  kill: 'killed',
  crash: 'powered off',
  start: 'restarted',
  pause: 'paused',
  resume: 'resumed',
  cut: 'disconnected',
  mend: 'reconnected',
};

/** An editable list of the user's interventions. Each edit reruns the simulation. */
export function ActionsView({ player }: ViewProps): JSX.Element {
  void player.version.value;
  const { interventions } = player.link.value;
  const replace = (at: number, ...by: readonly Intervention[]): void => {
    const changed = interventions.toSpliced(at, 1, ...by);
    player.change(changed, Math.min(interventions[at]!.atMs, ...by.map(({ atMs }) => atMs)));
  };
  return (
    <>
      <p class="hint">
        {interventions.length === 0
          ? 'No actions yet. Click a node to inject a fault.'
          : 'Remove or change an action to rerun the same seed with the new list.'}
      </p>
      <ol class="told">
        {interventions.map((each, at) => (
          <li key={`${at} ${each.atMs} ${each.node}`}>
            <SeekButton player={player} atMs={each.atMs} />
            <span>
              {each.node} is{' '}
              <select
                aria-label={`Action on ${each.node} at ${each.atMs} ms`}
                value={each.kind}
                onChange={(event) => replace(at, { ...each, kind: event.currentTarget.value as Intervention['kind'] })}
              >
                {INTERVENTIONS.map((kind) => (
                  <option key={kind} value={kind}>
                    {WORDS[kind]}
                  </option>
                ))}
              </select>
            </span>
            <button
              type="button"
              aria-label={`Remove: ${each.node} is ${WORDS[each.kind]}`}
              onClick={() => replace(at)}
            >
              Remove
            </button>
          </li>
        ))}
      </ol>
      <Drawn player={player} />
    </>
  );
}

/** Lists the seed's random faults that have begun so far. */
function Drawn({ player }: Pick<ViewProps, 'player'>): JSX.Element | undefined {
  const begun = player.recording.faults.filter(({ phase }) => phase === 'begins');
  const { without } = player.link.value;
  if (begun.length === 0 && without.length === 0) return undefined;
  return (
    <>
      <h2>Random faults of this seed</h2>
      {without.length > 0 && (
        <p class="hint">
          {without.length} skipped.{' '}
          <button type="button" onClick={() => player.skipFaults([])}>
            Restore all
          </button>
        </p>
      )}
      <MinimiseButton player={player} />
      <ol class="told">
        {begun.map(({ atMs, fault, place }) => (
          <li key={place}>
            <SeekButton player={player} atMs={atMs} />
            <span>{describeFault(fault)}</span>
            <button
              type="button"
              aria-label={`Skip: ${describeFault(fault)}`}
              onClick={() => player.skipFaults([...without, place].sort((a, b) => a - b))}
            >
              Skip
            </button>
          </li>
        ))}
      </ol>
    </>
  );
}
