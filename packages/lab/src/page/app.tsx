import type { JSX } from 'preact';
import { type Term, Terms } from '../parts/terms.tsx';
import { Controls } from './controls.tsx';
import { Header } from './header.tsx';
import { Panels } from './panels.tsx';
import type { Player } from './player.ts';
import { Ring } from './ring.tsx';
import type { ViewState } from './view-state.ts';

const TERMS: readonly Term[] = [
  'leader',
  'follower',
  'candidate',
  'heartbeat',
  'election timeout',
  'pre-vote',
  'term',
  'quorum',
  'log entry',
  'committed',
  'network partition',
  'invariant',
  'seed',
];

export function App({ player, viewState }: { readonly player: Player; readonly viewState: ViewState }): JSX.Element {
  return (
    <>
      <Header player={player} />
      {player.problem.value !== undefined && (
        <p class="problem" role="alert">
          {player.problem.value}
        </p>
      )}
      <main>
        <Ring player={player} viewState={viewState} />
        <Panels player={player} viewState={viewState} />
      </main>
      <Terms of={TERMS} />
      <Controls player={player} />
    </>
  );
}
