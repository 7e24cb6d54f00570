import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { type Fact, Facts } from '../../facts.tsx';
import { usePolling } from '../../use-polling.ts';
import { type Key, readable, textOf } from '../calls/key.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { Alert } from '../form.tsx';
import { formatRoute, hrefOfLease, type Route } from '../route.ts';
import { DeletedKeys } from './deleted-keys.tsx';
import { drafts } from './drafts.ts';
import { Editor } from './editor.tsx';
import { type Entry, readEntry, remove } from './entry.ts';
import { HistoryView } from './history-view.tsx';
import { RestoreButton } from './restore-button.tsx';
import { useSeen } from './seen.ts';
import { ValueText } from './value-text.tsx';

const EVERY_MS = 2000;

interface Props {
  readonly route: Route;
  readonly open: Key;
  readonly mayWrite: boolean;
  /** Called after this view has changed the key. */
  readonly changed: () => void;
}

/** Shows one key with its value, metadata and history, and the actions on it. */
export function EntryView({ route, open, mayWrite, changed }: Props): JSX.Element {
  const { revision = 0 } = route;
  const { shown, refresh } = usePolling(`${revision} ${open}`, EVERY_MS, async () => ({
    entry: await readEntry(open, revision),
    // A restore replaces the current version. It may be stale here, so that the page works without a quorum.
    present: revision > 0 ? await readEntry(open, 0, true) : undefined,
  }));
  const section = useRef<HTMLElement>(null);
  const editing = useSignal(revision === 0 ? drafts.get(open)?.entry : undefined);
  const { value: found, problem } = shown.value;
  const isRead = found !== undefined;
  // On a phone the panel opens above the list, so it may be out of view.
  useEffect(() => {
    if (isRead && (section.current?.getBoundingClientRect().top ?? 0) < 0) section.current?.scrollIntoView();
  }, [isRead]);
  const { open: _, ...list } = route;
  const entry = found?.entry;
  const done = (): void => {
    editing.value = undefined;
    refresh();
    changed();
  };
  const toPresent = (): void => {
    location.hash = formatRoute({ view: 'keys', under: route.under, open });
  };
  return (
    <section ref={section} class="card entry" aria-label="Key">
      <header>
        <h2>{readable(open)}</h2>
        <a class="close" href={formatRoute(list)}>
          Close
        </a>
      </header>
      <Alert text={problem} />
      {found === undefined && problem === undefined && <p class="hint">Loading…</p>}
      {found !== undefined && entry === undefined && editing.value === undefined && (
        <p class="hint">
          {revision === 0 ? 'This key does not exist.' : `This key did not exist at revision ${revision}.`}
        </p>
      )}
      {editing.value !== undefined ? (
        <Editor entry={editing.value} mayWrite={mayWrite && revision === 0} done={done} />
      ) : (
        entry !== undefined && (
          <>
            <ValueText value={entry.value} />
            {mayWrite && revision > 0 && <RestoreButton version={entry} present={found?.present} done={toPresent} />}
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
      {found !== undefined && entry === undefined && <DeletedKeys under={open} isExact />}
      {entry !== undefined && <Metadata entry={entry} />}
      {entry !== undefined && <HistoryView entry={entry} mayWrite={mayWrite && revision === 0} done={done} />}
    </section>
  );
}

function Metadata({ entry }: { readonly entry: Entry }): JSX.Element {
  const lease = [
    <a key="id" href={hrefOfLease(entry.leaseHex ?? '')}>
      {entry.leaseHex}
    </a>,
    ' (the key is deleted when the lease expires)',
  ];
  const facts: Fact[] = [
    ['modified at revision', `${entry.modRevision} (version ${entry.version})`],
    ['lease', entry.lease === 0 ? 'none (the key does not expire)' : lease],
  ];
  return <Facts of={facts} />;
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
  const isConfirming = useSignal(false);
  const seen = useSeen(entry, isConfirming);
  const isText = textOf(entry.value) !== undefined && !entry.value.includes('\r');
  const confirm = async (): Promise<void> => {
    const outcome = await remove(seen.current);
    done();
    if (outcome.done) return;
    seen.current = outcome.theirs ?? entry;
    throw new Error('another client changed the key in the meantime. Its current value is shown above');
  };
  return (
    <div class="actions">
      <button type="button" disabled={!isText} onClick={edit}>
        Edit
      </button>
      <ConfirmButton
        isConfirming={isConfirming}
        title="Delete…"
        what="Deletes the key for all clients. Earlier versions stay readable until they are compacted."
        yes="Delete key"
        act={confirm}
      />
      {!isText && <p class="hint">Only plain text can be edited here. Use a client to change this value.</p>}
    </div>
  );
}
