import type { JSX } from 'preact';
import { CopyLink } from '../parts/copy-link.tsx';
import { PagesMenu } from '../parts/pages-menu.tsx';
import { Partitions } from '../parts/partitions.tsx';
import { Digest, RunFacts } from '../parts/run-facts.tsx';
import { Controls, inSeconds } from './controls.tsx';
import { NODES_MAX } from './link.ts';
import { Picture } from './picture.tsx';
import type { DataPlayer } from './player.ts';
import { PLACE } from './run/frame.ts';

const KEEPERS = [
  { copies: 3, text: 'three of them' },
  { copies: 0, text: 'all' },
] as const;

export function App({ player }: { readonly player: DataPlayer }): JSX.Element {
  return (
    <>
      <header>
        <h1>Quorate lab</h1>
        <PagesMenu open="data" />
        <RunFacts seed={player.link.value.seed}>
          <DigestNow player={player} />
        </RunFacts>
        <CopyLink
          hash={() => {
            player.isPlaying.value = false;
            return player.hash;
          }}
        />
        <p class="what">
          Processes share a cart, and nobody leads. Click one to change the cart there, or to break it.
        </p>
      </header>
      {player.problem.value !== undefined && (
        <p class="problem" role="alert">
          {player.problem.value}
        </p>
      )}
      <main>
        <div class="seen">
          <Picture player={player} />
          <Setting player={player} />
        </div>
        <Side player={player} />
      </main>
      <Controls player={player} />
    </>
  );
}

function DigestNow({ player }: { readonly player: DataPlayer }): JSX.Element {
  return <Digest digest={player.digest} isAtStart={player.stepMs === 0} isPlaying={player.isPlaying.value} />;
}

/** Who keeps the cart, and how many there are. */
function Setting({ player }: { readonly player: DataPlayer }): JSX.Element {
  const link = player.link.value;
  const names = player.frame?.processes.map(({ name }) => name) ?? [];
  return (
    <div class="setting">
      <fieldset class="choices">
        <legend>Who keeps the cart?</legend>
        {KEEPERS.map(({ copies, text }) => (
          <label key={copies}>
            <input
              type="radio"
              name="copies"
              checked={link.copies === copies}
              onChange={() => player.open({ ...link, copies, atMs: player.nowMs.value })}
            />
            {text}
          </label>
        ))}
      </fieldset>
      <button
        type="button"
        disabled={names.length >= NODES_MAX}
        onClick={() => player.act({ kind: 'start', node: `n${names.length + 1}` })}
      >
        Add a process
      </button>
    </div>
  );
}

function Side({ player }: { readonly player: DataPlayer }): JSX.Element {
  const { frame, told } = player;
  return (
    <section class="panels" aria-label="What happens">
      {frame !== undefined && frame.parts.length > 0 && (
        <>
          <h2>Who keeps what</h2>
          <p class="hint">
            All keys are in {frame.parts.length} partitions. Each is kept by {player.link.value.copies}; the marked one
            is that of the cart.
          </p>
          <Partitions names={frame.processes.map(({ name }) => name)} parts={frame.parts} marked={PLACE} />
        </>
      )}
      <h2>What happens</h2>
      <div class="panel">
        <ol class="told events">
          {told.toReversed().map(({ atMs, text, look }) => (
            <li key={`${atMs} ${text}`} class={look === 'bad' ? 'trouble' : look === 'good' ? 'leader' : ''}>
              <button type="button" class="when" title="Show this instant" onClick={() => player.lookAt(atMs + 50)}>
                {inSeconds(atMs)}
              </button>
              <span>{text}</span>
            </li>
          ))}
        </ol>
      </div>
    </section>
  );
}
