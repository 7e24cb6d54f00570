import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { type Key, textOf, toHex } from '../calls/key.ts';
import { formatBytes } from '../status/sizes.ts';

/** Values are truncated to this many characters (bytes, if binary) until the user expands them. */
const SHOWN_MAX = 4000;

/** Renders a value as plain text or hex, never as markup. */
export function ValueText({ value }: { readonly value: Key }): JSX.Element {
  const isWhole = useSignal(false);
  if (value === '') return <p class="hint">The value is empty.</p>;
  const shownBytes = isWhole.value ? value : value.slice(0, SHOWN_MAX);
  const text = textOf(value);
  const shown = text === undefined ? toHex(shownBytes) : isWhole.value ? text : text.slice(0, SHOWN_MAX);
  const isTruncated = !isWhole.value && (text ?? value).length > SHOWN_MAX;
  return (
    <>
      {text === undefined && <p class="hint">Binary value, shown in hex.</p>}
      <pre class="value">{shown}</pre>
      {isTruncated && (
        <button
          type="button"
          onClick={() => {
            isWhole.value = true;
          }}
        >
          Show all {formatBytes(value.length)}
        </button>
      )}
    </>
  );
}
