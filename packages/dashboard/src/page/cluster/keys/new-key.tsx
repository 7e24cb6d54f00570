import { useSignal, useSignalEffect } from '@preact/signals';
import type { JSX } from 'preact';
import { describeWriteFailure } from '../calls/calls.ts';
import { bytesOf, type Key, readable, textOf } from '../calls/key.ts';
import { Alert, Field, useSubmit } from '../form.tsx';
import { formatRoute } from '../route.ts';
import { guardUnload, newKey } from './drafts.ts';
import { write } from './entry.ts';

export function NewKey({ under, done }: { readonly under: Key; readonly done: () => void }): JSX.Element {
  const { isOpen, name, value } = newKey;
  useSignalEffect(guardUnload);
  const problem = useSignal<string | undefined>(undefined);
  const create = async (): Promise<void> => {
    const key = bytesOf(name.value);
    try {
      const outcome = await write(key, bytesOf(value.value), undefined);
      if (!outcome.done) {
        problem.value = `${readable(key)} already exists. Open it to change its value.`;
        return;
      }
      isOpen.value = false;
      done();
      location.hash = formatRoute({ view: 'keys', under, open: key });
    } catch (error) {
      problem.value = describeWriteFailure(error as Error);
    }
  };
  const { isBusy, onSubmit } = useSubmit(create);
  if (!isOpen.value) {
    return (
      <button
        type="button"
        class="new-key"
        onClick={() => {
          isOpen.value = true;
          name.value = textOf(under) ?? '';
          value.value = '';
          problem.value = undefined;
        }}
      >
        New key
      </button>
    );
  }
  return (
    <form class="editor" onSubmit={onSubmit}>
      <Field label="Key" text={name} required />
      <Field label="Value" text={value} rows={4} />
      <Alert text={problem.value} />
      <div class="actions">
        <button type="submit" class="main" disabled={isBusy}>
          {isBusy ? 'Creating…' : 'Create'}
        </button>
        <button
          type="button"
          onClick={() => {
            isOpen.value = false;
          }}
        >
          Cancel
        </button>
      </div>
    </form>
  );
}
