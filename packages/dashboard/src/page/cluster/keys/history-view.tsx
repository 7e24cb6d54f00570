import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { Alert } from '../form.tsx';
import type { Entry } from './entry.ts';
import { type History, loadOlderVersions } from './history.ts';
import { RestoreButton } from './restore-button.tsx';
import { ValueText } from './value-text.tsx';

const NONE: History = { versions: [], end: undefined };
/** Limits the list for keys that change constantly. */
const VERSIONS_MAX = 100;

interface Props {
  readonly entry: Entry;
  readonly mayWrite: boolean;
  /** Called after an earlier version has been restored. */
  readonly done: () => void;
}

/** Lists earlier versions of a key, back to its creation or the last compaction. */
export function HistoryView({ entry, mayWrite, done }: Props): JSX.Element {
  const history = useSignal(NONE);
  /** The version where the list starts. It is pinned because the key may change while its history is read. */
  const start = useSignal(entry);
  const problem = useSignal<string | undefined>(undefined);
  const back = async (): Promise<void> => {
    try {
      if (history.value.versions.length === 0) start.value = entry;
      history.value = await loadOlderVersions(start.value, history.value);
      problem.value = undefined;
    } catch (error) {
      problem.value = (error as Error).message;
    }
  };
  const { versions, end } = history.value;
  return (
    <section class="history" aria-label="Earlier versions">
      {versions.length > 0 && <h3>Before revision {start.value.modRevision}</h3>}
      {(versions.length > 0 || end !== undefined) && start.value.modRevision !== entry.modRevision && (
        <p class="hint">
          The key has changed since then.{' '}
          <button
            type="button"
            onClick={() => {
              history.value = NONE;
              void back();
            }}
          >
            Reload history
          </button>
        </p>
      )}
      <ol>
        {versions.map((version) => (
          <li key={version.modRevision}>
            <span class="when">revision {version.modRevision}</span>
            <ValueText value={version.value} />
            {mayWrite && <RestoreButton version={version} present={entry} done={done} />}
          </li>
        ))}
      </ol>
      <Alert text={problem.value} />
      {end !== undefined ? (
        <p class="hint">{end}</p>
      ) : (
        versions.length < VERSIONS_MAX && (
          <button type="button" onClick={() => void back()}>
            {versions.length === 0 ? 'Show earlier versions' : 'Show more'}
          </button>
        )
      )}
    </section>
  );
}
