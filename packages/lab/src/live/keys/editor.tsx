import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { failureOf } from '../calls/calls.ts';
import { bytesOf, textOf } from '../calls/key.ts';
import { type Entry, write } from './entry.ts';
import { ValueText } from './value-text.tsx';

interface Props {
  readonly entry: Entry;
  /** What was typed is kept while it is false. */
  readonly mayWrite: boolean;
  readonly done: () => void;
}

/** Changes a value, unless somebody else has done so since it was opened: then both are shown. */
export function Editor({ entry, mayWrite, done }: Props): JSX.Element {
  const text = useSignal(textOf(entry.value) ?? '');
  /** What the change is to replace. */
  const seen = useSignal<Entry | undefined>(entry);
  const conflict = useSignal(false);
  const problem = useSignal<string | undefined>(undefined);
  const save = async (event: Event): Promise<void> => {
    event.preventDefault();
    try {
      const value = bytesOf(text.value);
      const outcome = await write(entry.key, value, seen.value);
      // Who was faster may be an earlier try, whose answer was lost.
      if (outcome.done || outcome.theirs?.value === value) return done();
      seen.value = outcome.theirs;
      conflict.value = true;
      problem.value = undefined;
    } catch (error) {
      problem.value = failureOf(error as Error);
    }
  };
  return (
    <form class="editor" onSubmit={(event) => void save(event)}>
      {conflict.value && (
        <div class="conflict" role="alert">
          <p>
            <strong>Not saved: somebody else was faster.</strong>{' '}
            {seen.value === undefined
              ? 'The key is gone. Yours would create it again, without a lease.'
              : `In revision ${seen.value.modRevision} it became:`}
          </p>
          {seen.value !== undefined && <ValueText value={seen.value.value} />}
        </div>
      )}
      <label>
        <span>{conflict.value ? 'Your value' : 'Value'}</span>
        <textarea
          rows={8}
          spellcheck={false}
          value={text.value}
          onInput={(event) => {
            text.value = event.currentTarget.value;
          }}
        />
      </label>
      {problem.value !== undefined && (
        <p class="trouble" role="alert">
          {problem.value}
        </p>
      )}
      <div class="actions">
        <button type="submit" class="main" disabled={!mayWrite}>
          {conflict.value ? 'Replace theirs by mine' : 'Save'}
        </button>
        <button type="button" onClick={done}>
          {conflict.value ? 'Keep theirs' : 'Cancel'}
        </button>
      </div>
    </form>
  );
}
