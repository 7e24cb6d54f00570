import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { useReadAgain } from '../again.ts';
import { Ask } from '../ask.tsx';
import { type Key, readable, textOf } from '../calls/key.ts';
import { formatPlace, type Place } from '../place.ts';
import { BringBack } from './bring-back.tsx';
import { Editor } from './editor.tsx';
import { type Entry, readEntry, remove } from './entry.ts';
import { HistoryView } from './history-view.tsx';
import { useSeen } from './seen.ts';
import { ValueText } from './value-text.tsx';

const EVERY_MS = 2000;

interface Props {
  readonly place: Place;
  readonly open: Key;
  readonly mayWrite: boolean;
  /** It was changed from here. */
  readonly changed: () => void;
}

/** One key: its value, its history, and changes of it. */
export function EntryView({ place, open, mayWrite, changed }: Props): JSX.Element {
  const { revision = 0 } = place;
  const { shown, again } = useReadAgain(`${revision} ${open}`, EVERY_MS, async () => ({
    entry: await readEntry(open, revision),
  }));
  const section = useRef<HTMLElement>(null);
  const editing = useSignal<Entry | undefined>(undefined);
  const { value: found, problem } = shown.value;
  const isRead = found !== undefined;
  // On a phone it is above the list that one has just touched.
  useEffect(() => {
    if (isRead && (section.current?.getBoundingClientRect().top ?? 0) < 0) section.current?.scrollIntoView();
  }, [isRead]);
  const { open: _, ...list } = place;
  const entry = found?.entry;
  const done = (): void => {
    editing.value = undefined;
    again();
    changed();
  };
  const toPresent = (): void => {
    location.hash = formatPlace({ view: 'keys', under: place.under, open });
  };
  return (
    <section ref={section} class="card entry" aria-label="Key">
      <header>
        <h2>{readable(open)}</h2>
        <a class="close" href={formatPlace(list)}>
          Close
        </a>
      </header>
      {problem !== undefined && (
        <p class="trouble" role="alert">
          {problem}
        </p>
      )}
      {found !== undefined && entry === undefined && editing.value === undefined && (
        <p class="hint">
          {revision === 0 ? 'There is no such key any more.' : `It was not there in revision ${revision}.`}
        </p>
      )}
      {editing.value !== undefined ? (
        <Editor entry={editing.value} mayWrite={mayWrite && revision === 0} done={done} />
      ) : (
        entry !== undefined && (
          <>
            <ValueText value={entry.value} />
            {mayWrite && revision > 0 && <BringBack version={entry} present={undefined} done={toPresent} />}
            {mayWrite && revision === 0 && (
              <Actions
                entry={entry}
                edit={() => {
                  editing.value = entry;
                }}
                done={done}
              />
            )}
          </>
        )
      )}
      {entry !== undefined && <Facts entry={entry} />}
      {entry !== undefined && <HistoryView entry={entry} mayWrite={mayWrite && revision === 0} done={done} />}
    </section>
  );
}

function Facts({ entry }: { readonly entry: Entry }): JSX.Element {
  return (
    <dl class="facts">
      <div>
        <dt>changed in revision</dt>
        <dd>
          {entry.modRevision}, for the {ordinal(entry.version)} time
        </dd>
      </div>
      <div>
        <dt>lease</dt>
        <dd>
          {entry.lease === 0 ? (
            'none: it stays until it is deleted'
          ) : (
            <>
              <a href="#leases">{entry.leaseHex}</a>: it goes with it
            </>
          )}
        </dd>
      </div>
      <div>
        <dt>written by</dt>
        <dd>{entry.lease === 0 ? 'not recorded' : 'whoever keeps the lease'}</dd>
      </div>
    </dl>
  );
}

function ordinal(count: number): string {
  const ending = /1[1-3]$/.test(String(count)) ? 'th' : (['th', 'st', 'nd', 'rd'][count % 10] ?? 'th');
  return `${count}${ending}`;
}

function Actions({
  entry,
  edit,
  done,
}: {
  readonly entry: Entry;
  readonly edit: () => void;
  readonly done: () => void;
}) {
  const isAsked = useSignal(false);
  const seen = useSeen(entry, isAsked);
  const isText = textOf(entry.value) !== undefined && !entry.value.includes('\r');
  const confirm = async (): Promise<void> => {
    const outcome = await remove(seen.current);
    done();
    if (outcome.done) return;
    seen.current = outcome.theirs ?? entry;
    throw new Error('somebody has changed it meanwhile. What you see now is what is there');
  };
  return (
    <div class="actions">
      <button type="button" disabled={!isText} onClick={edit}>
        Edit
      </button>
      <Ask
        isAsked={isAsked}
        title="Delete…"
        what="It goes for all clients. Its earlier versions stay readable until they are compacted."
        yes="Delete it"
        act={confirm}
      />
      {!isText && <p class="hint">What is no plain text cannot be edited here: use a client.</p>}
    </div>
  );
}
