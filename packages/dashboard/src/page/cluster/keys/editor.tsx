import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { describeWriteFailure } from '../calls/calls.ts';
import { bytesOf, textOf } from '../calls/key.ts';
import { Alert, Field, useSubmit } from '../form.tsx';
import { drafts, setDraft } from './drafts.ts';
import { type Entry, write } from './entry.ts';
import { ValueText } from './value-text.tsx';

interface Props {
  readonly entry: Entry;
  /** While false, saving is disabled but the draft is kept. */
  readonly mayWrite: boolean;
  readonly done: () => void;
}

/** Edits a value with compare-and-swap. On a conflict, shows the other client's value next to the draft. */
export function Editor({ entry, mayWrite, done }: Props): JSX.Element {
  const original = textOf(entry.value) ?? '';
  const text = useSignal(drafts.get(entry.key)?.text ?? original);
  useLayoutEffect(() => {
    setDraft(entry.key, text.value === original ? undefined : { entry, text: text.value });
  }, [text.value]);
  const close = (): void => {
    setDraft(entry.key, undefined);
    done();
  };
  /** The version that the write expects to replace. */
  const seen = useSignal<Entry | undefined>(entry);
  const conflict = useSignal(false);
  const problem = useSignal<string | undefined>(undefined);
  const save = async (): Promise<void> => {
    try {
      const value = bytesOf(text.value);
      const outcome = await write(entry.key, value, seen.value);
      // The conflicting write may be our own earlier attempt, whose response was lost.
      if (outcome.done || outcome.theirs?.value === value) return close();
      seen.value = outcome.theirs;
      conflict.value = true;
      problem.value = undefined;
    } catch (error) {
      problem.value = describeWriteFailure(error as Error);
    }
  };
  const { isBusy, onSubmit } = useSubmit(save);
  return (
    <form class="editor" onSubmit={onSubmit}>
      {conflict.value && (
        <div class="notice bad stacked" role="alert">
          <p>
            <strong>Not saved: another client changed this key.</strong>{' '}
            {seen.value === undefined
              ? 'It was deleted. Saving recreates it without a lease.'
              : `Its value as of revision ${seen.value.modRevision}:`}
          </p>
          {seen.value !== undefined && <ValueText value={seen.value.value} />}
        </div>
      )}
      <Field label={conflict.value ? 'Your value' : 'Value'} text={text} rows={8} />
      <Alert text={problem.value} />
      <div class="actions">
        <button type="submit" class="main" disabled={!mayWrite || isBusy}>
          {isBusy ? 'Saving…' : conflict.value ? 'Overwrite with my value' : 'Save'}
        </button>
        <button type="button" onClick={close}>
          {conflict.value ? 'Discard my value' : 'Cancel'}
        </button>
      </div>
    </form>
  );
}
