import { INTERVENTIONS, type Intervention } from '@quorate/scenarios/core';
import { describeFault } from '@quorate/sim/nemesis';
import type { JSX } from 'preact';
import { FewerFaults } from './fewer-faults.tsx';
import type { ViewProps } from './looks.ts';
import { When } from './when.tsx';

export const WORDS: Readonly<Record<Intervention['kind'], string>> = {
  kill: 'killed',
  crash: 'without power',
  start: 'started again',
  pause: 'frozen',
  resume: 'let go on',
  cut: 'cut off',
  mend: 'connected again',
};

/** What was done to the machines, as a list that can be changed: the run is done again with what is left. */
export function DoingsView({ player }: ViewProps): JSX.Element {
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
          ? 'Nothing yet. Click on a machine to do something to it.'
          : 'Take one out, or make another of it: the same seed runs again with the changed list.'}
      </p>
      <ol class="told">
        {interventions.map((each, at) => (
          <li key={`${at} ${each.atMs} ${each.node}`}>
            <When player={player} atMs={each.atMs} />
            <span>
              {each.node} is{' '}
              <select
                aria-label={`What was done to ${each.node} at ${each.atMs} ms`}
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
              aria-label={`Take out: ${each.node} is ${WORDS[each.kind]}`}
              onClick={() => replace(at)}
            >
              Take out
            </button>
          </li>
        ))}
      </ol>
      <Drawn player={player} />
    </>
  );
}

/** Faults that the seed has drawn, as far as they have begun. */
function Drawn({ player }: Pick<ViewProps, 'player'>): JSX.Element | undefined {
  const begun = player.recording.faults.filter(({ phase }) => phase === 'begins');
  const { without } = player.link.value;
  if (begun.length === 0 && without.length === 0) return undefined;
  return (
    <>
      <h2>What the seed has drawn</h2>
      {without.length > 0 && (
        <p class="hint">
          {without.length} left out.{' '}
          <button type="button" onClick={() => player.leaveOut([])}>
            Put back
          </button>
        </p>
      )}
      <FewerFaults player={player} />
      <ol class="told">
        {begun.map(({ atMs, fault, place }) => (
          <li key={place}>
            <When player={player} atMs={atMs} />
            <span>{describeFault(fault)}</span>
            <button
              type="button"
              aria-label={`Leave out: ${describeFault(fault)}`}
              onClick={() => player.leaveOut([...without, place].sort((a, b) => a - b))}
            >
              Leave out
            </button>
          </li>
        ))}
      </ol>
    </>
  );
}
