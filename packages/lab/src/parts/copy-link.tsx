import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';

const SAID_MS = 2000;

/** A button that copies a link to the current state. `hash` returns the URL fragment for that state. */
export function CopyLink({ hash }: { hash(): string }): JSX.Element {
  const said = useSignal('');
  const copy = async (): Promise<void> => {
    history.replaceState(undefined, '', hash());
    try {
      await navigator.clipboard.writeText(location.href);
      said.value = 'Copied';
    } catch {
      said.value = 'Copy the link from the address bar';
    }
    setTimeout(() => {
      said.value = '';
    }, SAID_MS);
  };
  return (
    <div class="copy">
      <button type="button" onClick={() => void copy()}>
        Copy link
      </button>
      <output>{said.value}</output>
    </div>
  );
}
