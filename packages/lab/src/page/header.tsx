import { useComputed } from '@preact/signals';
import type { JSX } from 'preact';
import { CopyLink } from '../parts/copy-link.tsx';
import { PagesMenu } from '../parts/pages-menu.tsx';
import { Digest, RunFacts } from '../parts/run-facts.tsx';
import type { Player } from './player.ts';

/** What is looked at, and how to show it to somebody else. */
export function Header({ player }: { readonly player: Player }): JSX.Element {
  const { seed } = player.link.value;
  return (
    <header>
      <h1>Quorate lab</h1>
      <PagesMenu open="index" />
      <RunFacts seed={seed}>
        <DigestNow player={player} />
      </RunFacts>
      <CopyLink
        hash={() => {
          player.pause();
          return player.hash();
        }}
      />
      <What player={player} />
    </header>
  );
}

/** While nothing new can be written, that is what there is to know. */
function What({ player }: { readonly player: Player }): JSX.Element {
  const obstacle = useComputed(() => player.obstacle).value;
  return (
    <p class={obstacle === undefined ? 'what' : 'what obstacle'}>
      {obstacle ??
        (player.names.length === 1
          ? 'One machine keeps a list of facts. Click it to break it.'
          : `${player.names.length} machines keep one list of facts. Click one to break it, and see whether the others go on.`)}
    </p>
  );
}

function DigestNow({ player }: { readonly player: Player }): JSX.Element {
  void player.version.value;
  const digest = player.recording.digestAt(player.nowMs.value);
  return <Digest digest={digest} isAtStart={player.stepMs === 0} isPlaying={player.isPlaying.value} />;
}
