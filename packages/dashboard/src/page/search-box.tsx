import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { navigate } from './views/navigate.ts';
import { formatRoute, parseRoute } from './views/route.ts';

const LABEL = 'Find an id, key or tag';

/** The box in the header of every page, which searches all features. */
export function GlobalSearch({ hash }: { readonly hash: string }): JSX.Element {
  const { section, params } = parseRoute(hash);
  const shown = section === 'search' ? (params['search'] ?? '') : '';
  const text = useSignal(shown);
  useLayoutEffect(() => {
    text.value = shown;
  }, [shown]);
  const submit = (event: Event): void => {
    event.preventDefault();
    navigate(formatRoute({ section: 'search', params: { search: text.value.trim() } }));
  };
  return (
    <form class="find" onSubmit={submit}>
      <input
        type="search"
        aria-label={LABEL}
        placeholder={LABEL}
        required
        value={text.value}
        onInput={({ currentTarget }) => {
          text.value = currentTarget.value;
        }}
      />
    </form>
  );
}
