import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';

interface FieldProps {
  readonly label: string;
  readonly text: Signal<string>;
  /** Makes it a text area of this height. */
  readonly rows?: number;
  readonly type?: 'search';
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly isNumber?: boolean;
}

/** A labelled text box that edits a signal. */
export function Field({ label, text, rows, type, isNumber = false, ...others }: FieldProps): JSX.Element {
  const onInput = ({ currentTarget }: { readonly currentTarget: { readonly value: string } }): void => {
    text.value = currentTarget.value;
  };
  const common = { value: text.value, autocomplete: 'off', spellcheck: false, onInput, ...others };
  const digits = isNumber ? { inputMode: 'numeric', pattern: '\\d*' } : {};
  const input = type === 'search' ? <input type="search" {...common} /> : <input {...digits} {...common} />;
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: both branches are controls
    <label class={isNumber ? 'revision' : undefined}>
      <span>{label}</span>
      {rows ? <textarea rows={rows} {...common} /> : input}
    </label>
  );
}

/** Submits a form once at a time. Without a quorum, `send` can take seconds. It must not reject. */
export function useSubmit(send: () => Promise<void>): { readonly isBusy: boolean; onSubmit(event: Event): void } {
  const isBusy = useSignal(false);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (isBusy.value) return;
    isBusy.value = true;
    void send().finally(() => {
      isBusy.value = false;
    });
  };
  return { isBusy: isBusy.value, onSubmit };
}

/** Announces a failure, if there is one. */
export const Alert = ({ text }: { readonly text: string | undefined }): JSX.Element | null =>
  text === undefined ? null : (
    <p class="trouble" role="alert">
      {text}
    </p>
  );
