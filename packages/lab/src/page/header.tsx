import { useComputed } from '@preact/signals';
import type { JSX } from 'preact';
import { CopyLink } from '../parts/copy-link.tsx';
import { PagesMenu } from '../parts/pages-menu.tsx';
import { Digest, RunInfo } from '../parts/run-info.tsx';
import type { Player } from './player.ts';

/** The page header, with the run's seed, its digest and a button to copy its link. */
export function Header({ player }: { readonly player: Player }): JSX.Element {
  const { seed } = player.link.value;
  return (
    <header>
      <h1>Quorate lab</h1>
      <PagesMenu open="index" />
      <What player={player} />
      <RunInfo seed={seed}>
        <DigestNow player={player} />
      </RunInfo>
      <CopyLink
        hash={() => {
          player.pause();
          return player.hash();
        }}
      />
    </header>
  );
}

/** Introduces the page, or explains why writes are unavailable while there is no quorum. */
function What({ player }: { readonly player: Player }): JSX.Element {
  const quorumProblem = useComputed(() => player.quorumProblem).value;
  return (
    <p class={quorumProblem === undefined ? 'what' : 'what obstacle'}>
      {quorumProblem ??
        (player.names.length === 1
          ? 'One node keeps a log. Click it to inject a fault.'
          : `${player.names.length} nodes replicate one log with Raft. Click one to inject a fault.`)}
    </p>
  );
}

function DigestNow({ player }: { readonly player: Player }): JSX.Element {
  void player.version.value;
  const digest = player.recording.digestAt(player.nowMs.value);
  return <Digest digest={digest} isAtStart={player.stepMs === 0} isPlaying={player.isPlaying.value} />;
}
