import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Excerpt } from '../../views.ts';
import { fetchFullText } from '../requests.ts';
import { Modal } from './modal.tsx';
import { useScope } from './scope.ts';

function indented({ kind, text }: Excerpt): string {
  try {
    return kind === 'code' && /^[[{]/.test(text) ? JSON.stringify(JSON.parse(text), null, 2) : text;
  } catch {
    return text;
  }
}

/** Shows the whole text of an excerpt. */
export function FullValue({ excerpt, onClose }: { readonly excerpt: Excerpt; onClose(): void }): JSX.Element {
  const { route } = useScope();
  const shown = useSignal({ text: indented(excerpt), note: excerpt.digest && 'Loading the rest…' });
  useEffect(() => {
    if (excerpt.digest === undefined) return;
    void fetchFullText(route, excerpt.digest)
      .then(
        (text) => ({ text, note: undefined }),
        (error: Error) => ({ text: excerpt.text, note: error.message }),
      )
      .then((found) => {
        shown.value = found;
      });
  }, []);
  return (
    <Modal title={excerpt.kind === 'error' ? 'The whole error' : 'The whole value'} class="wide" onClose={onClose}>
      {shown.value.note !== undefined && <p class="notice warning">{shown.value.note}</p>}
      <pre class="value" tabindex={0}>
        {shown.value.text}
      </pre>
      <div class="actions">
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    </Modal>
  );
}
