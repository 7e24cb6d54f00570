import type { JSX } from 'preact';
import { CopyLink } from '../parts/copy-link.tsx';
import { PagesMenu } from '../parts/pages-menu.tsx';
import { Partitions } from '../parts/partitions.tsx';
import { Digest, RunInfo } from '../parts/run-info.tsx';
import { Terms } from '../parts/terms.tsx';
import { Controls, inSeconds } from './controls.tsx';
import { NODES_MAX } from './link.ts';
import { Picture } from './picture.tsx';
import type { DataPlayer } from './player.ts';
import { KEY_PARTITION } from './run/frame.ts';

const REPLICATION_CHOICES = [
  { copies: 3, text: 'three replicas' },
  { copies: 0, text: 'all processes' },
] as const;

export function App({ player }: { readonly player: DataPlayer }): JSX.Element {
  return (
    <>
      <header>
        <h1>Quorate lab</h1>
        <PagesMenu open="data" />
        <p class="what">These processes replicate a cart without a leader. Click one to write or inject a fault.</p>
        <RunInfo seed={player.link.value.seed}>
          <DigestNow player={player} />
        </RunInfo>
        <CopyLink
          hash={() => {
            player.isPlaying.value = false;
            return player.hash;
          }}
        />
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
      <Terms
        of={['CRDT', 'replica', 'partition', 'network partition', 'siblings', 'hinted handoff', 'anti-entropy', 'seed']}
      />
      <Controls player={player} />
    </>
  );
}

function DigestNow({ player }: { readonly player: DataPlayer }): JSX.Element {
  return <Digest digest={player.digest} isAtStart={player.stepMs === 0} isPlaying={player.isPlaying.value} />;
}

/** Controls for the replication factor and the number of processes. */
function Setting({ player }: { readonly player: DataPlayer }): JSX.Element {
  const link = player.link.value;
  const names = player.frame?.processes.map(({ name }) => name) ?? [];
  return (
    <div class="setting">
      <fieldset class="choices">
        <legend>The cart is stored on</legend>
        {REPLICATION_CHOICES.map(({ copies, text }) => (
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
  const { frame, events } = player;
  return (
    <section class="panels" aria-label="Events">
      {frame !== undefined && frame.parts.length > 0 && (
        <>
          <h2>Partition ownership</h2>
          <p class="hint">
            The keys are divided into {frame.parts.length} partitions with {player.link.value.copies} replicas each. The
            marked partition holds the cart.
          </p>
          <Partitions names={frame.processes.map(({ name }) => name)} parts={frame.parts} marked={KEY_PARTITION} />
        </>
      )}
      <h2>Events</h2>
      <div class="panel">
        <ol class="told events">
          {events.toReversed().map(({ atMs, text, look }) => (
            <li key={`${atMs} ${text}`} class={look === 'bad' ? 'trouble' : look === 'good' ? 'leader' : ''}>
              <button type="button" class="when" title="Jump to this time" onClick={() => player.seek(atMs + 50)}>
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
